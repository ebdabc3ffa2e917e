import { readCounter } from '@lockstep/contract/counter';
import type { ReadableState } from '@lockstep/contract/state';
import { type Lease, leaseCodec } from './facts.generated.ts';
import { leaseCountKey, tokenLeasesPrefix, leaseKey, leasePrefix, totalLeaseCountKey } from './keys.ts';
import { readTimedRecord } from '@lockstep/contract/cluster-time';

/** Returns a lease, even if it has expired or is being revoked. Returns undefined once revocation is complete. */
export function readLease(state: Pick<ReadableState, 'get' | 'rewoundMs'>, id: string): Lease | undefined {
  return readTimedRecord(state, leaseKey(id), leaseCodec.decode, [
    'issuedMs',
    'renewedMs',
    'expiresMs',
    'maxExpiresMs',
  ]);
}

/** Lists up to `limit` lease ids with `prefix` in byte order, starting after the id `after`. */
export async function listLeaseIds(
  state: Pick<ReadableState, 'keys'>,
  { prefix, after = '', limit }: { readonly prefix: string; readonly after?: string; readonly limit: number },
): Promise<readonly string[]> {
  const from = after === '' ? {} : { from: `${leaseKey(after)}\0` };
  const keys = await state.keys({ prefix: leaseKey(prefix), limit, ...from });
  return keys.map((key) => key.slice(leasePrefix.length));
}

/** Lists the ids of up to `limit` leases that a token owns, in byte order, starting after the id `after`. */
export async function listTokenLeaseIds(
  state: Pick<ReadableState, 'keys'>,
  { tokenId, after, limit }: { readonly tokenId: string; readonly after: string; readonly limit: number },
): Promise<readonly string[]> {
  const prefix = tokenLeasesPrefix(tokenId);
  const from = after === '' ? prefix : `${prefix}${after}\0`;
  return (await state.keys({ prefix, from, limit })).map((key) => key.slice(prefix.length));
}

/** Returns the number of leases of a mount, or of all mounts if `mount` is omitted. */
export function countLeases(state: Pick<ReadableState, 'get'>, mount?: string): number {
  return readCounter(state.get(mount === undefined ? totalLeaseCountKey : leaseCountKey(mount)));
}
