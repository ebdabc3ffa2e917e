import { neverRolledBack, type StateRollback } from '@lockstep/contract/rollback';
import { memoizeParser, type ReadableState, type WritableState } from '@lockstep/contract/state';
import {
  type Epoch,
  type LastRecovery,
  lastRecoveryCodec,
  recoveriesCodec,
  type Recovery,
} from '@lockstep/contract/log.generated';

/** Maximum number of epoch IDs in the state. The scan for orphaned database accounts tries one key for each. */
const retainedEpochsMax = 8;

interface LastRestore {
  readonly index: number;
  readonly timeMs: number;
  readonly versionOffset: number;
  /** The encoded recovery history of the replaced state. */
  readonly recoveries?: Uint8Array | undefined;
}

const lastRecoveryKey = 'last-recovery';
const noRestore: LastRestore = { index: 0, timeMs: 0, versionOffset: 0 };

const parseLastRecovery = memoizeParser((bytes) => lastRecoveryCodec.decode(bytes));
const parseCarriedEpochs = memoizeParser((bytes): readonly Epoch[] =>
  recoveriesCodec
    .decode(bytes)
    .recoveries.flatMap(({ epochId: id, lastIndex }) => (id === '' ? [] : [{ id, firstIndex: lastIndex + 1 }])),
);

/**
 * Returns the most recent rollback of the state: the last snapshot restore or the last forced recovery, whichever is
 * later.
 */
export function readLastRestoreOrRecovery(
  internal: Pick<ReadableState, 'get'>,
  restored: LastRestore = noRestore,
): StateRollback {
  const recovery = findLastRecovery(internal);
  // Ignore a forced recovery that is older than the last snapshot restore. Its record came from the snapshot, so its
  // log index may belong to another cluster.
  const isAfterRestore = recovery?.restoredIndex === restored.index && recovery.restoredMs === restored.timeMs;
  const { index, timeMs } = isAfterRestore ? recovery : restored;
  if (index === 0) return neverRolledBack;
  const isPromotion = isAfterRestore && recovery.isPromotion;
  // A request can run before the entry that calls `writeCarriedEpochs`.
  const epochs = isAfterRestore ? recovery.epochs : addCarriedEpochs(recovery?.epochs ?? [], restored.recoveries);
  return { index, timeMs, version: index + restored.versionOffset, isPromotion, epochs };
}

/** Stores the log index and time of a forced recovery, which `readLastRestoreOrRecovery` then returns. */
export function writeLastRecovery(
  internal: Pick<WritableState, 'get' | 'put'>,
  { index, timeMs, epochId, region }: Pick<StateRollback, 'index' | 'timeMs'> & Pick<Recovery, 'epochId' | 'region'>,
  { index: restoredIndex, timeMs: restoredMs }: LastRestore = noRestore,
): void {
  const earlier = findLastRecovery(internal)?.epochs ?? [];
  const epochs = epochId === '' ? earlier : [...earlier, { id: epochId, firstIndex: index }].slice(-retainedEpochsMax);
  const record = { index, timeMs, restoredIndex, restoredMs, isPromotion: region !== '', epochs };
  internal.put(lastRecoveryKey, lastRecoveryCodec.encode(record));
}

/**
 * Adds the cluster's epochs to those of a restored snapshot. Without them, no scan would recognize the external
 * accounts whose leases the restore has lost, and a former primary would take new accounts for its own orphans.
 */
export function writeCarriedEpochs(internal: Pick<WritableState, 'get' | 'put'>, recoveries: Uint8Array): void {
  const before = findLastRecovery(internal) ?? lastRecoveryCodec.initial;
  const epochs = addCarriedEpochs(before.epochs, recoveries);
  internal.put(lastRecoveryKey, lastRecoveryCodec.encode({ ...before, epochs }));
}

function addCarriedEpochs(epochs: readonly Epoch[], recoveries: Uint8Array | undefined): readonly Epoch[] {
  if (recoveries === undefined) return epochs;
  const carried = parseCarriedEpochs(recoveries);
  return [...epochs.filter(({ id }) => !carried.some((one) => one.id === id)), ...carried].slice(-retainedEpochsMax);
}

function findLastRecovery(internal: Pick<ReadableState, 'get'>): LastRecovery | undefined {
  const stored = internal.get(lastRecoveryKey);
  return stored === undefined ? undefined : parseLastRecovery(stored);
}

/** Returns a text that identifies the last rollback, or an empty string if there was none. */
export function getRollbackId(runtime: { readonly rollback: StateRollback; readonly restoredMs: number }): string {
  return runtime.rollback.index === 0 ? '' : `${runtime.rollback.index}/${runtime.restoredMs}`;
}
