// Reads `Restore.containments`: the containments and retirements that a restore keeps.
import { emptyValue, memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  blocksCodec,
  type CarriedContainments,
  carriedContainmentsCodec,
  type RetirementFilter,
} from '../facts.generated.ts';
import { blocksPrefix, hasBlocksKey, readBlocks, toBlock } from './blocks.ts';
import { findInFilter } from './retirement-filter.ts';
import { isRetirement, readRetirement, retirementsRestoredKey, toRetirementBlock } from './retirements.ts';

/**
 * Returns a view of the token store that includes the blocks from a restore's log entry. The blocks therefore apply
 * from the first request after the restore, before the leader has written them to the state.
 */
export function withCarriedBlocks(state: ReadableState, carried: Uint8Array): ReadableState {
  const get: ReadableState['get'] = (key) => {
    if (key === hasBlocksKey) return emptyValue;
    if (!key.startsWith(blocksPrefix)) return state.get(key);
    const principal = key.slice(blocksPrefix.length);
    const added = indexCarriedBlocks(carried).get(key) ?? [];
    const filter = findActiveFilter(state, decodeCarried(carried));
    const filtered = filter && findInFilter(filter, principal);
    if (added.length === 0 && filtered === undefined) return state.get(key);
    const stored = readBlocks(state, principal);
    const missing = [
      ...added.filter((one) => !isRetirement(one) || hasUnwrittenRetirements(state, decodeCarried(carried))),
      ...(filtered === undefined ? [] : [toRetirementBlock(filtered)]),
    ]
      .filter((one) => !stored.some((block) => block.key === one.key && block.blockedMs >= one.blockedMs))
      .sort((a, b) => a.blockedMs - b.blockedMs);
    return missing.length === 0 ? state.get(key) : blocksCodec.encode({ blocks: [...stored, ...missing] });
  };
  return { ...state, get };
}

export const decodeCarried: (carried: Uint8Array) => CarriedContainments = memoizeParser(
  carriedContainmentsCodec.decode,
);

/** Reports whether the state may lack some of a restore's retirements. Otherwise, a missing one has expired. */
export function hasUnwrittenRetirements(state: Pick<ReadableState, 'get'>, { id }: CarriedContainments): boolean {
  return Buffer.from(state.get(retirementsRestoredKey) ?? []).toString() !== id;
}

/** Returns a restore's filter, unless the state has all of its retirements or they have expired. */
export function findActiveFilter(
  state: Pick<ReadableState, 'get'>,
  carried: CarriedContainments,
): RetirementFilter | undefined {
  const { filter } = carried;
  if (filter?.retirement === undefined) return undefined;
  return hasUnwrittenRetirements(state, carried) || readRetirement(state, filter.retirement.principal) !== undefined
    ? filter
    : undefined;
}

const indexCarriedBlocks = memoizeParser((bytes) => {
  const carried = decodeCarried(bytes);
  const blocks = [
    ...carried.containments.flatMap((one) => one.principals.map((principal) => ({ ...toBlock(one), principal }))),
    ...carried.retirements.map((one) => ({ ...toRetirementBlock(one), principal: one.principal })),
  ];
  return Map.groupBy(blocks, ({ principal }) => blocksPrefix + principal);
});
