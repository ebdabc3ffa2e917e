import type { ReadableState } from './state.ts';

/**
 * The last point at which the cluster may have lost acknowledged writes: a snapshot restore or a forced recovery. Any use of a limited-use
 * credential may be among those writes, so credentials from before that point count as spent.
 */
export interface Rollback {
  /** Index of the log entry. */
  readonly index: number;
  /** Log time, in milliseconds since the Unix epoch. No later request has an earlier time. */
  readonly timeMs: number;
  /** Values written before the rollback have at most this version, and later values a higher one. */
  readonly version: number;
}

/** The value for a cluster that was never restored or recovered. */
export const noRollback: Rollback = { index: 0, timeMs: 0, version: 0 };

/** Reports whether the value at `key` exists and was last written before the last rollback. Check this before spending a single-use record. */
export function predatesRollback(
  call: { readonly state: ReadableState; readonly cluster: { readonly rollback: () => Rollback } },
  key: string,
): boolean {
  const version = call.state.version(key);
  return version > 0 && version <= call.cluster.rollback().version;
}
