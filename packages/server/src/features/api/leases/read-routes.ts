import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { listLeaseIds, readLease } from '@lockstep/engine-system/leases/read-leases';
import { getTokenNamespace, readTokenRecord, type Token } from '@lockstep/auth/token/lookup';
import { getTokenLinks } from '@lockstep/auth/token/links';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { PageRequest } from '@lockstep/contract/list-page';
import type { ReadableState } from '@lockstep/contract/state';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { leasesPerListOrRevokeBatchMax, listedLeasesMax } from '../../../limits.ts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { listTokenLeasesInFolder, findTokenByLeaseId, type LeaseCall } from './token-leases.ts';
import { getCallScope } from '../../../request/scope.ts';
import { findLeasedName, getScanState } from '../../../background/credential-scans.ts';
import { findHolder } from '../../../background/credential-holder.ts';
import { nameEntity, nameTokenHolder } from '../../../request/authorize/holder-names.ts';

/** Returns a lease. Throws `invalid-input`, with the message that Vault clients expect, if it does not exist. */
export function requireLease(runtime: StateReader, call: LeaseCall, id: string): Lease {
  if (id === '') throw new LockstepError('invalid-input', 'lease_id must be specified');
  const lease = readLease(runtime.state(getCallScope(call).mounts.lease), id);
  if (lease === undefined) throw new LockstepError('invalid-input', 'invalid lease');
  return lease;
}

/** Returns the lookup response for a secret's or a token's lease. */
export function describeLease(runtime: StateReader, call: LeaseCall, id: string): JsonObject {
  const token = findTokenByLeaseId(runtime, id, call);
  const lease = token ?? requireLease(runtime, call, id);
  return {
    ...formatLease(call, id, lease),
    ...('payload' in lease
      ? { credential_name: findLeasedName(runtime, lease), holder: describeHolder(runtime, call, lease) }
      : {}),
  };
}

/** Returns the fields of Vault's lookup response. */
export function formatLease(call: LeaseCall, id: string, lease: Lease | Token): JsonObject {
  const issuedMs = 'createdMs' in lease ? lease.createdMs : lease.issuedMs;
  const isEnding = 'isRevoking' in lease && lease.isRevoking;
  const rfc3339 = (ms: number): string => new Date(ms).toISOString();
  return {
    id,
    path: id.slice(0, id.lastIndexOf('/')),
    issue_time: rfc3339(issuedMs),
    expire_time: rfc3339(lease.expiresMs),
    last_renewal: lease.renewedMs === 0 ? null : rfc3339(lease.renewedMs),
    renewable: lease.isRenewable && !isEnding,
    ttl: Math.max(0, Math.floor((lease.expiresMs - call.now) / 1_000)),
  };
}

type LeaseHolder = Readonly<
  Record<
    'name' | 'display_name' | 'entity_id' | 'entity_name' | 'host_name' | 'host_entity_id' | 'host_entity_name',
    string
  >
>;

/** Omits the accessor, because the `default` policy allows a lookup, and a holder from another namespace. */
export function describeHolder(runtime: StateReader, call: LeaseCall, lease: Lease | Token): LeaseHolder {
  const scope = getCallScope(call);
  const isSecret = 'payload' in lease;
  const { entity, host } = findHolder(runtime, scope, isSecret ? lease.links : getTokenLinks(lease));
  const token = isSecret ? readTokenRecord(getScanState(runtime, clusterMounts.token), lease.tokenId) : lease;
  const tokenName = (): string => (token === undefined ? '' : nameTokenHolder(runtime, scope, token));
  return {
    name: entity === undefined ? tokenName() : nameEntity(runtime, scope, entity),
    display_name: token !== undefined && getTokenNamespace(token) === call.namespace.id ? token.displayName : '',
    entity_id: entity?.id ?? '',
    entity_name: entity?.name ?? '',
    host_name: host === undefined ? '' : nameEntity(runtime, scope, host),
    host_entity_id: host?.id ?? '',
    host_entity_name: host?.name ?? '',
  };
}

/**
 * Lists the direct children of `prefix`: lease ids, and folders with a trailing slash.
 *
 * @throws {LockstepError} `failed-precondition` if there is no limit and the list is too long for one response.
 */
export async function listLeases(
  runtime: StateReader,
  call: LeaseCall,
  { prefix, after, limit }: PageRequest & { readonly prefix: string },
): Promise<readonly string[]> {
  const folder = prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
  const wanted = limit === 0 ? listedLeasesMax + 1 : limit;
  const state = runtime.state(getCallScope(call).mounts.lease);
  const names = await listSecretLeases(state, folder, { after, limit: wanted });
  const tokens = [...(await listTokenLeasesInFolder(runtime, folder, call))].filter((name) => name > after);
  const all = tokens.length === 0 ? names : [...new Set([...names, ...tokens])].sort().slice(0, wanted);
  if (all.length === 0) throw new LockstepError('not-found', '');
  if (all.length > listedLeasesMax)
    throw new LockstepError(
      'failed-precondition',
      `there are more than ${listedLeasesMax} leases here; list them in pages with after and limit`,
    );
  return all;
}

async function listSecretLeases(
  state: Pick<ReadableState, 'keys'>,
  folder: string,
  { after, limit }: PageRequest,
): Promise<readonly string[]> {
  // Skip the whole subfolder: U+FFFF sorts after every character in an id.
  const cursorAfter = (name: string): string => (name === '' ? '' : folder + name.replace(/\/.*/s, '/\uffff'));
  const pacer = { yieldedAtMs: performance.now() };
  const names: string[] = [];
  while (names.length < limit) {
    await yieldIfTimeSliceElapsed(pacer);
    const last = names.at(-1) ?? after;
    // A folder's neighbor is usually a folder too, of which one id is enough.
    const count = last.endsWith('/') ? 1 : Math.min(leasesPerListOrRevokeBatchMax, limit - names.length);
    const ids = await listLeaseIds(state, { prefix: folder, after: cursorAfter(last), limit: count });
    names.push(...new Set(ids.map((id) => id.slice(folder.length).replace(/\/.*/s, '/'))));
    if (ids.length < count) break;
  }
  return names;
}
