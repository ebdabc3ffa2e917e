// Reads `Restore.containments`: the containments and retirements that a restore keeps.
import { emptyValue, memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  blocksCodec,
  type CarriedContainments,
  type Containment,
  carriedContainmentsCodec,
} from '../facts.generated.ts';
import { blocksPrefix, hasBlocksKey, readBlocks, toBlock } from './blocks.ts';
import { isRetirement, retirementsRestoredKey, toRetirementBlock } from './retirements.ts';

/**
 * Returns a view of the token store that includes the blocks from a restore's log entry. The blocks therefore apply
 * from the first request after the restore, before the leader has written them to the state.
 */
export function withCarriedBlocks(state: ReadableState, carried: Uint8Array): ReadableState {
  const get: ReadableState['get'] = (key) => {
    if (key === hasBlocksKey) return emptyValue;
    const added = key.startsWith(blocksPrefix) ? indexCarriedBlocks(carried).get(key) : undefined;
    if (added === undefined) return state.get(key);
    const stored = readBlocks(state, key.slice(blocksPrefix.length));
    const missing = added.filter(
      (one) =>
        (!isRetirement(one) || hasUnwrittenRetirements(state, decodeCarried(carried))) &&
        !stored.some((block) => block.key === one.key && block.blockedMs >= one.blockedMs),
    );
    return missing.length === 0 ? state.get(key) : blocksCodec.encode({ blocks: [...stored, ...missing] });
  };
  return { ...state, get };
}

export const decodeCarried: (carried: Uint8Array) => CarriedContainments = memoizeParser(
  carriedContainmentsCodec.decode,
);

/** Reports whether the state may lack some of a restore's retirements. Otherwise, a missing one has expired. */
export function hasUnwrittenRetirements(
  state: Pick<ReadableState, 'get'>,
  { id, retirements }: CarriedContainments,
): boolean {
  return retirements.length > 0 && Buffer.from(state.get(retirementsRestoredKey) ?? []).toString() !== id;
}

/** Returns the containments of a restore, including those of deleted namespaces. */
export function listCarriedContainments({ containments, retirements }: CarriedContainments): readonly Containment[] {
  return [...containments, ...retirements.flatMap(({ containment }) => containment ?? [])];
}

const indexCarriedBlocks = memoizeParser((bytes) => {
  const carried = decodeCarried(bytes);
  const blocks = [
    ...listCarriedContainments(carried).flatMap((one) =>
      one.principals.map((principal) => ({ ...toBlock(one), principal })),
    ),
    ...carried.retirements.map((one) => ({ ...toRetirementBlock(one), principal: one.principal })),
  ];
  return Map.groupBy(blocks, ({ principal }) => blocksPrefix + principal);
});
