import { decodeCarried } from '@lockstep/auth/token/containment/carried-blocks';
import { memoizeParser } from '@lockstep/contract/state';
import type { Runtime } from '../../request/runtime.ts';

/** Returns how many items a containment listed before the last restore. If it has fewer now, the restore has lost some. */
export function readCarriedItemCount(
  { carriedContainments }: Pick<Runtime, 'carriedContainments'>,
  key: string,
): number {
  return (carriedContainments && indexItemCounts(carriedContainments).get(key)) ?? 0;
}

const indexItemCounts = memoizeParser((bytes) => {
  const { containments, itemCounts } = decodeCarried(bytes);
  const counts = Buffer.alloc(4 * containments.length);
  counts.set(itemCounts);
  return new Map(containments.map(({ key }, at) => [key, counts.readUInt32BE(4 * at)]));
});
