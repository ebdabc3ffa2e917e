import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Lease } from '@lockstep/engine-system/leases/facts.generated';
import { listLeaseIds, readLease } from '@lockstep/engine-system/leases/read-leases';
import { getTokenNamespace, readTokenRecord } from '@lockstep/auth/token/lookup';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { listTokenLeasesInFolder, findTokenByLeaseId, type LeaseCall } from './token-leases.ts';
import { getCallScope } from '../../../request/scope.ts';
import { findLeasedName } from '../../../background/credential-scans.ts';
import { findHolder } from '../../../background/credential-holder.ts';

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
    ...('payload' in lease
      ? { credential_name: findLeasedName(runtime, lease), holder: describeHolder(runtime, call, lease) }
      : {}),
  };
}

/** Omits the accessor, because the `default` policy allows a lookup, and a holder from another namespace. */
function describeHolder(runtime: StateReader, call: LeaseCall, lease: Lease): JsonObject {
  const holder = findHolder(runtime, getCallScope(call), lease.links);
  const token = readTokenRecord(runtime.state(clusterMounts.token), lease.tokenId);
  return {
    display_name: token !== undefined && getTokenNamespace(token) === call.namespace.id ? token.displayName : '',
    entity_id: holder.entity?.id ?? '',
    entity_name: holder.entity?.name ?? '',
    host_entity_id: holder.host?.id ?? '',
    host_entity_name: holder.host?.name ?? '',
  };
}

/** Lists the direct children of `prefix`: lease ids, and folders with a trailing slash. */
export async function listLeases(
  runtime: StateReader,
  call: LeaseCall,
  { prefix, after, limit }: { readonly prefix: string; readonly after: string; readonly limit: number },
): Promise<readonly string[]> {
  const folder = prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
  const names: string[] = [];
  // Skip the whole subfolder: U+FFFF sorts after every character in an id.
  const cursorAfter = (name: string): string => folder + name.replace(/\/.*/s, '/\uffff');
  let cursor = after === '' ? '' : cursorAfter(after);
  while (names.length < limit) {
    const [id] = await listLeaseIds(runtime.state(getCallScope(call).mounts.lease), {
      prefix: folder,
      after: cursor,
      limit: 1,
    });
    if (id === undefined) break;
    const rest = id.slice(folder.length);
    const slash = rest.indexOf('/');
    names.push(slash < 0 ? rest : rest.slice(0, slash + 1));
    cursor = cursorAfter(rest);
  }
  const tokens = [...(await listTokenLeasesInFolder(runtime, folder, call))].filter((name) => name > after);
  const all = [...new Set([...names, ...tokens])].sort().slice(0, limit);
  if (all.length === 0) throw new LockstepError('not-found', '');
  return all;
}
