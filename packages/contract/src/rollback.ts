import type { Epoch } from './log.generated.ts';
import type { ReadableState } from './state.ts';

/**
 * Describes the most recent snapshot restore or disaster recovery. Such a rollback can erase the record that a
 * limited-use credential was used. Limited-use credentials created before the rollback are therefore treated as used
 * up.
 */
export interface StateRollback {
  /** Index of the Raft log entry that recorded the rollback. */
  readonly index: number;
  /**
   * Time of the rollback, in milliseconds since the Unix epoch. Every later request has this timestamp or a later one.
   * A rewind of the cluster time moves it back by the same amount.
   */
  readonly timeMs: number;
  /**
   * The highest value version (see `ReadableState.version`) that predates the rollback. A value with a higher version
   * was written afterwards.
   */
  readonly version: number;
  /** Whether the rollback was the forced promotion of a standby region. */
  readonly isPromotion: boolean;
  /** The most recent epochs that forced recoveries began, oldest first. The last one is the current epoch. */
  readonly epochs: readonly Epoch[];
}

/** The value for a cluster that was never restored or recovered. */
export const neverRolledBack: StateRollback = { index: 0, timeMs: 0, version: 0, isPromotion: false, epochs: [] };

/**
 * Returns whether the value at `key` exists and was written before the last snapshot restore or recovery. Use this to
 * reject single-use credentials, because the restore may have erased the record of their use.
 */
export function wasWrittenBeforeRollback(
  call: { readonly state: ReadableState; readonly cluster: { readonly rollback: () => StateRollback } },
  key: string,
): boolean {
  const version = call.state.version(key);
  return version > 0 && version <= call.cluster.rollback().version;
}
