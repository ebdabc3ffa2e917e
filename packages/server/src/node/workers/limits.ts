/** Fewest CPUs with which a node starts workers by default. Workers add CPU time to each request. */
export const workersCpusMin = 4;
/** CPUs that the default leaves to the main thread, the databases and the task pool. */
export const mainThreadCpus = 2;
/** Memory that the default leaves to the rest of the node, as docs/operations/sizing.md recommends. */
export const mainThreadMemoryBytes: number = 1024 * 1024 * 1024;
/** Memory that the default requires for each worker. A busy worker uses about 150 MiB. */
export const workerMemoryBytes: number = 256 * 1024 * 1024;
/** Timeout for a worker to load its modules and listen. It takes about a second on an idle machine. */
export const workerStartTimeoutMs = 120_000;
/** Delay before an exited worker is restarted, so that a worker that cannot start does not occupy a core. */
export const workerRestartDelayMs = 500;
/**
 * Time for a worker to drop its keys, switch databases or, beyond the listeners' grace period, stop. The node waits for
 * these steps, so a slower worker is terminated.
 */
export const workerStepTimeoutMs = 5_000;
/** Interval at which the main thread checks each worker and sends it the node's status. */
export const workerCheckIntervalMs = 100;
/**
 * Number of consecutive checks (30 s) after which an unresponsive worker is terminated. Checks are counted instead of
 * time, so that a paused process keeps its workers.
 */
export const workerMissedChecksMax = 300;
/** Maximum size of the state changes that a worker has not processed. Beyond it, the worker is terminated. */
export const workerBacklogBytesMax: number = 256 * 1024 * 1024;
/**
 * Interval at which a worker moves to a newer database snapshot. It holds the writes of about two intervals in memory.
 */
export const replicaRefreshIntervalMs = 100;
/**
 * Interval at which the positions of event subscriptions are sent to a worker. Listeners report them far less often.
 */
export const subscriptionPositionIntervalMs = 1_000;
/**
 * Audit lines that a worker sends at once, and from its backlog for each turn of the main thread.
 * A full batch of KV moves has about 100,000.
 */
export const auditLinesPerTurnMax = 1_024;
