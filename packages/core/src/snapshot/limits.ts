/**
 * Maximum consecutive failed attempts to download a snapshot. The count resets when the leader announces a snapshot
 * again.
 */
export const snapshotPullAttemptsMax = 5;

/** Idle timeout of a snapshot download: several round trips on a slow link. */
export const snapshotPullIdleTimeoutMs = 5000;

/** Delay before a failed snapshot download is retried. */
export const snapshotPullRetryMs = 500;
