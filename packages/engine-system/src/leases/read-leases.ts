import { readCounter } from '@lockstep/contract/counter';
import type { ReadableState } from '@lockstep/contract/state';
import { type Lease, leaseCodec } from './facts.generated.ts';
import { countKey, heldPrefix, leaseKey, leasePrefix, totalKey } from './keys.ts';

/** The lease, also one that is over or being taken back; undefined once it was. */
export function readLease(state: Pick<ReadableState, 'get'>, id: string): Lease | undefined {
  const stored = state.get(leaseKey(id));
  return stored === undefined ? undefined : leaseCodec.decode(stored);
}

/** Ids that begin with `prefix`, in byte order, after `after`. */
export async function leaseIds(
  state: Pick<ReadableState, 'keys'>,
  { prefix, after = '', limit }: { readonly prefix: string; readonly after?: string; readonly limit: number },
): Promise<readonly string[]> {
  const from = after === '' ? {} : { from: `${leaseKey(after)}\0` };
  const keys = await state.keys({ prefix: leaseKey(prefix), limit, ...from });
  return keys.map((key) => key.slice(leasePrefix.length));
}

/** Ids of the leases that end with a token. */
export async function leasesOfToken(
  state: Pick<ReadableState, 'keys'>,
  tokenId: string,
  limit: number,
): Promise<readonly string[]> {
  const prefix = heldPrefix(tokenId);
  return (await state.keys({ prefix, limit })).map((key) => key.slice(prefix.length));
}

/** How many leases there are, of one mount or of all. */
export function countLeases(state: Pick<ReadableState, 'get'>, mount?: string): number {
  return readCounter(state.get(mount === undefined ? totalKey : countKey(mount)));
}
