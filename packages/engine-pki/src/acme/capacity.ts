// Evicts ACME orders and accounts when a mount is full.
//
// Per-account limits are not enough, because one client can create many accounts. Eviction therefore picks the client
// network with the most records, and then that network's largest account.
import { createHmac } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { parseIpAddress, unmapIpv4 } from '@lockstep/x509/general-names';
import { generateUuid } from '@lockstep/contract/uuid';
import type { AcmeFact } from './facts.ts';
import { accountStorageKey, accountOrdersPrefix, accountPrefix, accountLastUsedStorageKey, orderKey } from './keys.ts';
import { AcmeProblem } from './problem.ts';
import { acmeAccountCodec, type AcmeConfig } from '../facts.generated.ts';

/** Maximum stored orders per mount. Anonymous clients can create them, and each identifier takes about 1 KB. */
export const ordersPerMountMax = 10_000;
/**
 * Maximum ACME accounts per mount. At this limit, a registration without an external account binding must evict an
 * unused account.
 */
export const accountsPerMountMax = 10_000;
/** Maximum orders per account. A cluster's certificate manager may order thousands at once. */
export const ordersPerAccountMax = 5_000;
/** Maximum accounts that one registration inspects to find an unused account to evict. */
const accountEvictionCandidatesMax = 64;

const networkTagLength = 8;
const networkTag = (id: string): string => id.slice(0, networkTagLength);

/**
 * Generates an account UUID whose first eight characters are an HMAC of the client's IPv4 address or IPv6 /64. Accounts
 * can then be counted per network from their IDs alone.
 */
export function generateAccountIdWithSubnetHash(call: Call, { nonceKey }: AcmeConfig): string {
  const network = unmapIpv4(parseIpAddress(call.from?.address ?? '') ?? new Uint8Array(0)).subarray(0, 8);
  const tag = networkTag(createHmac('sha256', nonceKey).update('account network').update(network).digest('hex'));
  return `${tag}${generateUuid(call.random).slice(networkTagLength)}`;
}

/**
 * Makes room for a new order, evicting another account's order if the mount is full. Throws `rateLimited` if this
 * account has reached its order limit or would itself be chosen for eviction.
 */
export async function reserveOrderCapacity(call: Call, accountId: string): Promise<readonly AcmeFact[]> {
  // Each entry is `<account id>/<order id>`.
  const entries = await listIds(call, accountOrdersPrefix, ordersPerMountMax);
  const getOwner = (entry: string): string => entry.slice(0, entry.indexOf('/'));
  if (entries.filter((entry) => entry.startsWith(`${accountId}/`)).length >= ordersPerAccountMax)
    throw new AcmeProblem('rateLimited', `there are ${ordersPerAccountMax} orders of this account already`);
  if (entries.length < ordersPerMountMax) return [];
  const network = findLargestGroup(rotateRandomly(call, entries), networkTag, networkTag(accountId));
  const [evicted] = rotateRandomly(call, findLargestGroup(network, getOwner, accountId));
  if (evicted === undefined || getOwner(evicted) === accountId)
    throw new AcmeProblem('rateLimited', `there are ${ordersPerMountMax} orders already`);
  const id = evicted.slice(evicted.indexOf('/') + 1);
  // Two requests must not both make room by evicting the same order.
  call.state.version(orderKey(id));
  return [{ type: 'acmeOrderDeleted', id }];
}

/**
 * Makes room for a new anonymous ACME account. If the mount is full, evicts an anonymous account that never obtained a
 * certificate. Throws `rateLimited` if none is found.
 */
export async function reserveAccountCapacity(call: Call, accountId: string): Promise<readonly AcmeFact[]> {
  const { state } = call;
  const ids = await listIds(call, accountPrefix, accountsPerMountMax);
  if (ids.length < accountsPerMountMax) return [];
  const candidates = rotateRandomly(call, findLargestGroup(ids, networkTag, networkTag(accountId)));
  const evicted = candidates.slice(0, accountEvictionCandidatesMax).find((id) => {
    const stored = state.get(accountStorageKey(id));
    return (
      stored !== undefined &&
      acmeAccountCodec.decode(stored).binding === '' &&
      state.get(accountLastUsedStorageKey(id)) === undefined
    );
  });
  if (evicted === undefined) throw new AcmeProblem('rateLimited', `there are ${accountsPerMountMax} accounts already`);
  return [{ type: 'acmeAccountsDeleted', ids: [evicted] }];
}

async function listIds({ state }: Call, prefix: string, limit: number): Promise<readonly string[]> {
  return (await state.keys({ prefix, limit })).map((key) => key.slice(prefix.length));
}

/** Groups the IDs with `getGroup` and returns the largest group. The requester's group, `own`, wins ties. */
function findLargestGroup(ids: readonly string[], getGroup: (id: string) => string, own: string): readonly string[] {
  const groups = Map.groupBy(ids, getGroup);
  return [...groups.values()].reduce(
    (largest, group) => (group.length > largest.length ? group : largest),
    groups.get(own) ?? [],
  );
}

/**
 * Rotates the list of eviction candidates by a random offset, so that concurrent requests rarely evict the same record.
 */
function rotateRandomly({ random }: Call, ids: readonly string[]): readonly string[] {
  const start = random(4).readUInt32BE() % ids.length;
  return [...ids.slice(start), ...ids.slice(0, start)];
}
