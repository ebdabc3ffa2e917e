// Some plugins fail to revoke a credential that is already gone. Concurrent revocations of a lease therefore share one
// call, and the instance remembers a success. If the instance stops before the lease's deletion is recorded, the next
// instance calls the plugin again.
import { randomUUID } from 'node:crypto';
import { generateBatchTokenId } from '@lockstep/auth/token/batch-token';
import { assert, errorTable, LockstepError } from '@lockstep/contract/errors';
import { TimeMs } from '@lockstep/contract/ids';
import type { LruCache } from '@lockstep/net/lru-cache';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import type { Backend, PluginRequest, PluginResponse, PluginResult } from '@lockstep/plugin-host/backend';
import { pluginCallTimeoutMs } from '@lockstep/plugin-host/limits';
import { getPathAccess } from '../../../apply/plugins/engine.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { revokeUndeliveredLease } from '../../../request/runtime/revoke-undelivered-lease.ts';
import type { InstanceAnswer, InstanceRequest, CallerTerms } from './instance-calls.ts';
import type { InstanceStorage } from './instance-storage.ts';
import { buildLeaseRequest, buildPluginLease, recordPluginLease, requireValidCaller } from './leases.ts';
import type { PluginMount } from './plugin-mount.ts';
import type { HeldRequest } from './wal-hold.ts';

/** A mount's running backend. */
export interface PluginInstance {
  readonly runtime: Runtime;
  readonly backend: Backend;
  readonly storage: InstanceStorage;
  /** The revocations that are in flight or have succeeded recently, by lease ID. */
  readonly revocations: LruCache<Promise<PluginResult>>;
  /** The mount's settings at the start of the request. */
  readonly mount: PluginMount;
}

/** Asks whether a write would create or update. */
export function checkExistence(instance: PluginInstance, request: InstanceRequest): Promise<InstanceAnswer> {
  return instance.backend.checkExistence(toPluginRequest(instance, request), AbortSignal.timeout(pluginCallTimeoutMs));
}

/**
 * Sends a request to the plugin, and records the lease of a credential that it returns.
 * The call is not canceled with its client, because the answer is the only record of that credential.
 *
 * @param deadline - When the client stops waiting, on the `performance.now()` clock.
 */
export async function handleOnInstance(
  instance: PluginInstance,
  request: InstanceRequest,
  deadline: number,
): Promise<InstanceAnswer> {
  const { runtime } = instance;
  const { operation, callerTerms } = request;
  if (operation === 'revoke') return toAnswer(await sendRevocation(instance, request));
  if (request.access === undefined || operation === 'alias-lookahead') return toAnswer(await send(instance, request));
  // The request may have waited in a queue, or for the instance to start.
  if (callerTerms?.hasSpentUse === false)
    requireValidCaller(runtime, callerTerms, TimeMs(Math.floor(runtime.estimateNowMs(0))));
  const held = instance.storage.wal.begin();
  const result = await send(instance, request).catch((error: unknown) => {
    if (error instanceof LockstepError && errorTable[error.code].refused) held.release().catch(() => undefined);
    else held.abandon();
    throw error;
  });
  held.markAnswered();
  if (result.kind === 'response' && result.secret !== undefined) {
    const leaseId = await leaseCredential(instance, { request, response: result, held, deadline });
    return { ...toResponse(result), secret: undefined, leaseId };
  }
  await held.release().catch((cause: unknown) => {
    throw new LockstepError('outcome-unknown', 'the plugin handled the request, but may roll it back', { cause });
  });
  return toAnswer(result);
}

interface IssuedCredential {
  readonly request: InstanceRequest;
  readonly response: PluginResponse;
  readonly held: HeldRequest;
  readonly deadline: number;
}

/** Returns the ID of the credential's lease. If there can be none, revokes the credential and throws. */
async function leaseCredential(instance: PluginInstance, issued: IssuedCredential): Promise<string> {
  const { runtime, mount } = instance;
  const { request, held, deadline } = issued;
  const lease = toLease(instance, issued);
  try {
    if (request.callerTerms === undefined || mount.class === 'auth')
      throw new LockstepError(
        'failed-precondition',
        'the plugin returned a leased credential on a path that cannot have one',
      );
    if (performance.now() > deadline) throw new LockstepError('deadline-exceeded', 'the plugin answered too late');
    await recordPluginLease(runtime, mount, lease, request.callerTerms);
  } catch (error) {
    if (await revokeAtOnce(instance, lease, error)) await held.release().catch(() => undefined);
    else held.abandon();
    throw error;
  }
  await held.release().catch((cause: unknown) => {
    // The plugin's rollback would remove the credential while the client uses it.
    runtime.revokeInBackground(lease);
    throw new LockstepError('outcome-unknown', 'the request was interrupted; its credential is being revoked', {
      cause,
    });
  });
  return lease.id;
}

function toLease({ runtime, mount: { view } }: PluginInstance, { request, response }: IssuedCredential): Lease {
  const { path, callerTerms } = request;
  const { data = {}, secret } = response;
  assert(secret !== undefined, 'only a response with a secret is leased');
  const now = TimeMs(Math.floor(runtime.estimateNowMs(0)));
  const terms: Pick<CallerTerms, 'owner'> = callerTerms ?? {
    owner: {
      path: view.path + path,
      tokenId: generateBatchTokenId(runtime.random),
      maxExpiresMs: 0,
      links: [],
      batchToken: '',
    },
  };
  return buildPluginLease({ mount: view, now, random: runtime.random }, terms, { path, data, secret });
}

/** Returns true if the credential is revoked, or has a lease whose revocation the leader repeats. */
async function revokeAtOnce(instance: PluginInstance, lease: Lease, cause: unknown): Promise<boolean> {
  const isRevoked = await sendRevocation(instance, buildLeaseRequest('revoke', lease)).then(
    ({ kind }) => kind !== 'error',
    () => false,
  );
  const mayBeRecorded = !(cause instanceof LockstepError && errorTable[cause.code].refused);
  if (isRevoked && mayBeRecorded) instance.runtime.revokeInBackground(lease);
  // The leases of an auth mount are never revoked through its plugin.
  if (isRevoked || instance.mount.class === 'auth') return isRevoked;
  return await revokeUndeliveredLease(instance.runtime, lease).then(
    () => true,
    () => false,
  );
}

/**
 * Revokes a credential once for all callers. Requests and the scheduler can each revoke a lease until its deletion is
 * recorded. Vault locks the lease instead, so a plugin may fail if the credential is already gone.
 */
function sendRevocation(instance: PluginInstance, request: InstanceRequest): Promise<PluginResult> {
  const { revocations } = instance;
  assert(request.secret !== undefined, 'a revocation has a lease');
  const { leaseId } = request.secret;
  const earlier = revocations.get(leaseId);
  if (earlier !== undefined) return earlier;
  const result = send(instance, request).then((one): PluginResult => (one.kind === 'error' ? one : { kind: 'empty' }));
  revocations.set(leaseId, result);
  const forget = (): boolean => revocations.delete(leaseId);
  result.then(({ kind }) => kind === 'error' && forget(), forget);
  return result;
}

async function send(instance: PluginInstance, request: InstanceRequest): Promise<PluginResult> {
  const signal = AbortSignal.timeout(pluginCallTimeoutMs);
  return await instance.backend.handleRequest(toPluginRequest(instance, request), signal);
}

function toPluginRequest(
  { backend, mount: { view, plugin } }: PluginInstance,
  request: InstanceRequest,
): PluginRequest {
  const { access, callerTerms: _terms, remoteAddress, peerCertificates, ...members } = request;
  const { unauthenticated: publicPaths, root: sudoPaths } = backend.specialPaths;
  // An upgrade may have changed the special paths since the sender authorized the request.
  if (access !== undefined && access !== getPathAccess({ publicPaths, sudoPaths }, request.path))
    throw new LockstepError('contended', 'the plugin changed under this request; nothing was changed, try again');
  const certificates = peerCertificates?.map((der) => Buffer.from(der, 'base64'));
  return {
    ...members,
    id: request.id || randomUUID(),
    mount: { path: view.path, type: plugin.name, accessor: view.accessor },
    connection: remoteAddress === undefined ? undefined : { remoteAddress, peerCertificates: certificates },
  };
}

function toAnswer(result: PluginResult): InstanceAnswer {
  return result.kind === 'response' ? toResponse(result) : result;
}

function toResponse({ raw, ...response }: PluginResponse): InstanceAnswer & { readonly kind: 'response' } {
  const base64 = Buffer.from(raw?.body ?? []).toString('base64');
  return { ...response, raw: raw && { status: raw.status, contentType: raw.contentType, base64 } };
}
