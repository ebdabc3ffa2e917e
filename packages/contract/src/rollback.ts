import type { ReadableState } from './state.ts';

/**
 * The most recent snapshot restore or forced recovery. Either may discard acknowledged writes, including recorded uses
 * of a limited-use credential, so older limited-use credentials are treated as used up.
 */
export interface StateRollback {
  /** Index of the Raft log entry that recorded the rollback. */
  readonly index: number;
  /**
   * Time of the rollback, in milliseconds since the Unix epoch. Every later request has this timestamp or a later one.
   */
  readonly timeMs: number;
  /** Values written before the rollback have at most this version, and later values a higher one. */
  readonly version: number;
}

/** The value for a cluster that was never restored or recovered. */
export const noRollback: StateRollback = { index: 0, timeMs: 0, version: 0 };

/**
 * Reports whether the value at `key` exists and was written before the last snapshot restore or recovery. A single-use
 * record that old may already have been used.
 */
export function predatesRollback(
  call: { readonly state: ReadableState; readonly cluster: { readonly rollback: () => StateRollback } },
  key: string,
): boolean {
  const version = call.state.version(key);
  return version > 0 && version <= call.cluster.rollback().version;
}
