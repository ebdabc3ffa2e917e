/** Time until the space of a deleted file shows in the disk budget, which is measured every second. */
export const freedSpaceDelayMs = 2_000;

/** Timeout for replicating a restore file to a quorum. A gigabyte takes minutes over a slow link. */
export const restoreReplicationTimeoutMs: number = 20 * 60_000;

/** Timeout for replacing the state, which verifies, copies and syncs several gigabytes. */
export const restoreInstallTimeoutMs: number = 20 * 60_000;

/** Time for which a node retains a restore file: until the restore has either completed or timed out. */
export const restoreFileRetentionMs: number = restoreReplicationTimeoutMs + restoreInstallTimeoutMs;
