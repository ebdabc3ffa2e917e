import { setTimeout } from 'node:timers/promises';
import type { Reply } from '@lockstep/contract/engine';
import { isReading } from '@lockstep/contract/operation';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import type { OutsideRequest } from '@lockstep/contract/outside-request';
import { readOldVault } from '@lockstep/engine-system/forwarding/records';
import { outsideCallsRefused } from '../../apply/outside-calls.ts';
import type { DoorReply, DoorRequest } from '../../request/door.ts';
import type { AuditedRequestLines } from '../../request/audited-requests.ts';
import type { Host } from '../../request/host.ts';
import { resolveMount } from '../../request/resolve-mount.ts';
import { askVault, forwardedHeader } from './ask-vault.ts';
import { type Destination, destinationOf } from './destination.ts';
import { noteWrite } from './journal.ts';
import type { Asking } from './line.ts';
import { heldAskEveryMs, heldWritesWaitMs } from './limits.ts';
import { completeRevocation, rejectForwardedUnmount } from './revocation.ts';
import { authorise, isLogin, requireOperator } from './rights.ts';
import type { Forwarding } from './forwarding.ts';

/** Header that the importer sends to write to the local copy of a forwarded mount. */
const staysHeader = 'x-vault-no-request-forwarding';
const revocationPaths = /^(?:auth\/token|sys|sys\/leases)\/revoke/;

/**
 * Forwards a request to the old Vault if its target has not been migrated, and audits both request and response.
 *
 * @returns The old Vault's response, or undefined if this cluster serves the request. In that case, a token issued by
 * the old Vault has been resolved for it.
 */
export async function forwardRequest(
  forwarding: Forwarding,
  request: DoorRequest,
  {
    now,
    deadline,
    audited,
  }: { readonly now: TimeMs; readonly deadline: number; readonly audited: AuditedRequestLines },
): Promise<DoorReply | undefined> {
  const { host } = forwarding;
  if (readOldVault(host.state(host.mounts.forwarding)) === undefined) return undefined;
  let to = destinationOf(host, request, now);
  const isLocalOnly = request.headerValues?.(staysHeader).includes('true') === true;
  if (to?.mount !== undefined && isLocalOnly) {
    await forwarding.recognise(request, now);
    requireOperator(host, request, now);
    return undefined;
  }
  if (to?.mount?.isHeld === true && changesMount(host, request, to))
    to = await whenMoved(forwarding, request, { deadline, held: to });
  if (to === undefined) {
    // A login may carry an old token. Skip the lookup so that an unreachable Vault cannot block logins.
    if (!isPublic(host, request)) await forwarding.recognise(request, now);
    if (!isLocalOnly) rejectForwardedUnmount(host, request, now);
    return undefined;
  }
  requireForwardable(request);
  if (!host.mayCallOutside()) throw outsideCallsRefused();
  const { asker, token } = to.as === 'cluster' ? authorise(host, request, { to, now }) : { ...to, asker: undefined };
  const caller = asker?.token ?? oldCaller;
  await audited.request({ caller, mount: { engine: { kind: 'old-vault' }, view: { path: to.mount?.path ?? '' } } });
  if (token !== undefined) await host.recordFacts(host.tokenUse(asker?.token), deadline);
  host.chargedRequests.add(request);
  const asking = askingOf(forwarding, request, to);
  const reply = await forwarding.underWay.run(asking, () => send(forwarding, request, { ...to, token }));
  if (to.as === 'caller' && token !== undefined && isProof(request, reply)) forwarding.tokens.greet(token);
  const status = reply.http?.status ?? 0;
  // A client that follows a redirect takes its token along, and its write bypasses the journal.
  if (status >= 300 && status < 400)
    throw new LockstepError(
      'unavailable',
      'the old Vault returned a redirect; configure its active node in sys/forwarding',
    );
  if (status < 300 && revocationPaths.test(request.path)) await completeRevocation(forwarding, request);
  if (to.mount !== undefined && changesMount(host, request, to) && isJournaled(status, asking))
    await noteWrite(host, to.mount.path, request.path.slice(to.mount.path.length));
  await audited.response(reply);
  return { kind: 'reply', reply, requestId: request.requestId };
}

async function send(forwarding: Forwarding, request: DoorRequest, to: Destination): Promise<Reply> {
  const { vault } = to;
  const usesOldToken = to.as === 'caller' && to.token === request.token && !isLogin(request, to);
  const token = usesOldToken ? await forwarding.bindings.enforce(vault, request) : to.token;
  try {
    return replyOf(await askVault(vault, targetOf(request), outsideRequest(request, token), request.signal));
  } catch (fault) {
    throw isWrite(request) ? unknownUnlessUnsent(fault) : fault;
  }
}

function askingOf(
  forwarding: Forwarding,
  { token, remoteAddress, signal }: DoorRequest,
  { as }: Pick<Destination, 'as'>,
): Asking {
  const isKnown = as === 'cluster' || (token !== undefined && forwarding.tokens.isFamiliar(token));
  return { isKnown, address: remoteAddress, signal };
}

/** Paths that Vault may serve without authentication: logins, CA certificates, CRLs and SSH public keys. */
const publicPaths =
  /^(?:auth|sys\/wrapping)\/|\/(?:acme|ca|ca_chain|cert|crl|est|issuers?|ocsp|public_key|unified-crl|unified-ocsp|verify)(?:\/|$)/;

/** Returns true if the response shows that the old Vault accepts the request's token. */
function isProof({ path }: DoorRequest, { http }: Reply): boolean {
  return http?.status !== undefined && http.status < 300 && !publicPaths.test(path);
}

/** Throws `failed-precondition` if forwarding would loop or could not preserve the request's semantics. */
function requireForwardable(request: DoorRequest): void {
  const refuse = (why: string): never => {
    throw new LockstepError('failed-precondition', `cannot forward this request to the old Vault: ${why}`);
  };
  if (request.door === 'grpc') refuse('forwarding works over HTTP only');
  if ((request.headerValues?.(forwardedHeader) ?? []).length > 0) refuse('forwarding loop detected');
  if (request.idempotencyKey !== undefined && isWrite(request))
    refuse('it does not support idempotency keys; omit the key');
}

/** Audit placeholder for a caller that only the old Vault can identify. The audit line still has the token's HMAC. */
const oldCaller = { accessor: '', displayName: 'known to the old Vault', policies: [] };

function isPublic(host: Host, { operation, path }: DoorRequest): boolean {
  const mount = resolveMount(host, operation, path);
  const found = mount?.routes.find(operation, mount.relativePath);
  return found?.kind === 'found' && found.match.route.isPublic;
}

function isWrite({ operation }: DoorRequest): boolean {
  return !isReading(operation);
}

/** Logins, OCSP and other unauthenticated requests change nothing that a switch copies. An ACME revocation does. */
function changesMount(host: Host, request: DoorRequest, to: Destination): boolean {
  if (!isWrite(request) || isLogin(request, to)) return false;
  return request.path.endsWith('/revoke-cert') || !isPublic(host, request);
}

/** A write that failed with 5xx may have been applied. It is not acknowledged, and unauthenticated clients must not fill the journal. */
function isJournaled(status: number, { isKnown }: Asking): boolean {
  return status < 300 || (status >= 500 && isKnown);
}

/** Holds a write until its mount's migration finishes, then resolves the destination again. */
async function whenMoved(
  forwarding: Forwarding,
  request: DoorRequest,
  { deadline, held }: { readonly deadline: number; readonly held: Destination },
): Promise<Destination | undefined> {
  const { host } = forwarding;
  const until = Math.min(deadline, performance.now() + heldWritesWaitMs);
  return await forwarding.held.run(askingOf(forwarding, request, held), async () => {
    while (performance.now() < until && !request.signal.aborted) {
      await setTimeout(heldAskEveryMs);
      const to = destinationOf(host, request, await host.confirmRead(deadline));
      if (to?.mount?.isHeld !== true) return to;
    }
    throw new LockstepError('unavailable', 'the mount is being moved; nothing was changed, try again shortly');
  });
}

/** Rebuilds the client's request for the old Vault, without Lockstep-specific headers. */
function outsideRequest(request: DoorRequest, token: Secret | undefined): OutsideRequest {
  const { operation, data, rawBody, wrapTtl } = request;
  const hasBody = operation === 'write' || operation === 'patch';
  const type = rawBody === undefined ? 'application/json' : 'application/ocsp-request';
  // Vault would treat `?scan=true` as a read, which needs a different capability. It safely rejects the SCAN method.
  const method = { read: 'GET', list: 'GET', scan: 'SCAN', write: 'PUT', patch: 'PATCH', delete: 'DELETE' } as const;
  return {
    method: method[operation],
    headers: {
      ...(token === undefined ? {} : { 'x-vault-token': token.reveal().toString() }),
      ...(wrapTtl === undefined ? {} : { 'x-vault-wrap-ttl': wrapTtl }),
      ...(hasBody ? { 'content-type': operation === 'patch' ? 'application/merge-patch+json' : type } : {}),
      'x-forwarded-for': request.remoteAddress,
    },
    ...(hasBody ? { body: rawBody ?? JSON.stringify(data) } : {}),
  };
}

function targetOf({ operation, path, data }: DoorRequest): string {
  const encoded = path.split('/').map(encodeURIComponent).join('/');
  if (operation === 'write' || operation === 'patch') return encoded;
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(data))
    for (const one of Array.isArray(value) ? value : [value]) query.append(name, String(one));
  if (operation === 'list') query.set('list', 'true');
  return query.size === 0 ? encoded : `${encoded}?${query.toString()}`;
}

/** Response headers that protocols such as ACME need. */
const passedHeaders = ['retry-after', 'location', 'link', 'replay-nonce', 'www-authenticate'];

/** The console has the same origin: a browser must run nothing that the old Vault sends. */
const inertHeaders = { 'content-security-policy': "sandbox; default-src 'none'", 'x-content-type-options': 'nosniff' };

async function replyOf(answer: Response): Promise<Reply> {
  const headers = passedHeaders.flatMap((name) => {
    const value = answer.headers.get(name);
    return value === null ? [] : [[name, value]];
  });
  return {
    raw: {
      contentType: answer.headers.get('content-type') ?? 'application/json',
      body: new Uint8Array(await answer.arrayBuffer()),
    },
    http: { status: answer.status, headers: { ...Object.fromEntries(headers), ...inertHeaders } },
  };
}

/** Maps a failed write to `outcome-unknown`, unless the connection was never established. */
function unknownUnlessUnsent(fault: unknown): unknown {
  if (!(fault instanceof LockstepError) || /ECONNREFUSED|ENOTFOUND/.test(fault.message)) return fault;
  return new LockstepError(
    'outcome-unknown',
    `${fault.message}: the outcome is unknown; read before writing again`,
  );
}
