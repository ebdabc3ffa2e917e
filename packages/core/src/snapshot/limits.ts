/** Maximum consecutive failed attempts to download a snapshot. The leader's next offer resets the count. */
export const pullAttemptsMax = 5;

/** Idle timeout of a snapshot download: several round trips on a slow link. */
export const pullIdleMs = 5000;

/** Delay before a failed snapshot download is retried. */
export const pullRetryMs = 500;
