import { neverRolledBack, type StateRollback } from '@lockstep/contract/rollback';
import { memoizeParser, type ReadableState, type WritableState } from '@lockstep/contract/state';
import { lastRecoveryCodec, type Recovery } from '@lockstep/contract/log.generated';
import { retainedEpochsMax } from '../limits.ts';

interface LastRestore {
  readonly index: number;
  readonly timeMs: number;
  readonly versionOffset: number;
}

const lastRecoveryKey = 'last-recovery';
const noRestore: LastRestore = { index: 0, timeMs: 0, versionOffset: 0 };

const parseLastRecovery = memoizeParser((bytes) => lastRecoveryCodec.decode(bytes));

/**
 * Returns the most recent rollback of the state: the last snapshot restore or the last forced recovery, whichever is
 * later.
 */
export function readLastRestoreOrRecovery(
  internal: Pick<ReadableState, 'get'>,
  restored: LastRestore = noRestore,
): StateRollback {
  const stored = internal.get(lastRecoveryKey);
  const recovery = stored === undefined ? undefined : parseLastRecovery(stored);
  // Ignore a forced recovery that is older than the last snapshot restore. Its record came from the snapshot, so its
  // log index may belong to another cluster.
  const isAfterRestore = recovery?.restoredIndex === restored.index && recovery.restoredMs === restored.timeMs;
  const { index, timeMs } = isAfterRestore ? recovery : restored;
  if (index === 0) return neverRolledBack;
  const isPromotion = isAfterRestore && recovery.isPromotion;
  return { index, timeMs, version: index + restored.versionOffset, isPromotion, epochs: recovery?.epochs ?? [] };
}

/** Stores the log index and time of a forced recovery, which `readLastRestoreOrRecovery` then returns. */
export function writeLastRecovery(
  internal: Pick<WritableState, 'get' | 'put'>,
  { index, timeMs, epochId, region }: Pick<StateRollback, 'index' | 'timeMs'> & Pick<Recovery, 'epochId' | 'region'>,
  { index: restoredIndex, timeMs: restoredMs }: LastRestore = noRestore,
): void {
  const stored = internal.get(lastRecoveryKey);
  const earlier = stored === undefined ? [] : parseLastRecovery(stored).epochs;
  const epochs = epochId === '' ? earlier : [...earlier, { id: epochId, firstIndex: index }].slice(-retainedEpochsMax);
  const record = { index, timeMs, restoredIndex, restoredMs, isPromotion: region !== '', epochs };
  internal.put(lastRecoveryKey, lastRecoveryCodec.encode(record));
}
