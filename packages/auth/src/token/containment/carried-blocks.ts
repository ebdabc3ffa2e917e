// Reads `Restore.containments`: the containments and retirements that a restore keeps.
import { emptyValue, memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { blocksCodec, type CarriedContainments, carriedContainmentsCodec } from '../facts.generated.ts';
import { blocksPrefix, hasBlocksKey, readBlocks, toBlock } from './blocks.ts';
import { isRetirement, retirementsRestoredKey, toRetirementBlock } from './retirements.ts';

/**
 * Returns a view of the token store that includes the blocks from a restore's log entry. The blocks therefore apply
 * from the first request after the restore, before the leader has written them to the state.
 */
export function withCarriedBlocks(state: ReadableState, carried: Uint8Array): ReadableState {
  const get: ReadableState['get'] = (key) => {
    if (key === hasBlocksKey) return emptyValue;
    if (!key.startsWith(blocksPrefix)) return state.get(key);
    const added = indexCarriedBlocks(carried).get(key) ?? [];
    if (added.length === 0) return state.get(key);
    const stored = readBlocks(state, key.slice(blocksPrefix.length));
    const missing = added
      .filter((one) => !isRetirement(one) || hasUnwrittenRetirements(state, decodeCarried(carried)))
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

const indexCarriedBlocks = memoizeParser((bytes) => {
  const carried = decodeCarried(bytes);
  const blocks = [
    ...carried.containments.flatMap((one) => one.principals.map((principal) => ({ ...toBlock(one), principal }))),
    ...carried.retirements.map((one) => ({ ...toRetirementBlock(one), principal: one.principal })),
  ];
  return Map.groupBy(blocks, ({ principal }) => blocksPrefix + principal);
});
