const KiB = 1024;
const MiB = 1024 * KiB;

/** Maximum size of a snapshot file received from an operator or a peer. Far above any practical state size. */
export const restoreFileBytesMax: number = 1024 * 1024 * MiB;

/** Disk space that a restore must leave free, because a full disk stops the node. */
export const restoreDiskReserveBytes: number = 256 * MiB;

/** Number of copies of a snapshot on disk during a restore: encrypted, decrypted, and as a database. */
export const snapshotCopiesDuringRestore = 3;

/** Bytes received between checks of the free disk space. */
export const freeSpaceCheckIntervalBytes: number = 64 * MiB;

/** Timeout for replicating a restore file to a quorum. A gigabyte takes minutes over a slow link. */
export const restoreReplicationTimeoutMs: number = 20 * 60_000;

/** Delay before retrying a peer that failed to confirm that it stored a restore file. */
export const restoreReplicationRetryMs = 1_000;

/** Timeout for replacing the state, which verifies, copies and syncs several gigabytes. */
export const restoreInstallTimeoutMs: number = 20 * 60_000;

/** Time for which a node retains a restore file: until the restore has either completed or timed out. */
export const restoreFileRetentionMs: number = restoreReplicationTimeoutMs + restoreInstallTimeoutMs;

/** Delay before retrying a restore after a disk error or when no peer has the file. */
export const restoreRetryMs = 1_000;
