/**
 * Maximum consecutive failed attempts to download a snapshot. The count resets when the leader announces a snapshot
 * again.
 */
export const snapshotPullAttemptsMax = 5;

/** Idle timeout of a snapshot download: several round trips on a slow link. */
export const snapshotPullIdleTimeoutMs = 5000;

/** Delay before a failed snapshot download is retried. */
export const snapshotPullRetryMs = 500;

/**
 * Time that the leader allows for downloading and installing a snapshot, as a multiple of the time to take it. Both
 * grow with the state. Installing takes about as long as taking, and the rest is for a slow network.
 */
export const snapshotTransferTimeFactor = 5;
