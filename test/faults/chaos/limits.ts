/**
 * Number of KV secrets that the linearizability workload uses at a time. Kept small so that concurrent operations hit
 * the same secret.
 */
export const workloadSecretCount = 4;
/**
 * Maximum operations per KV secret. The limit keeps the linearizability check fast, because each operation with an
 * unknown outcome enlarges its search.
 */
export const operationsPerSecretMax = 150;
/**
 * Maximum linearizability search steps per register. A history of 200 operations with few unknown outcomes needs a few
 * hundred.
 */
export const linearizabilityCheckStepsMax = 2_000_000;
/** Number of concurrent KV workers. Sized for a two-core machine that also runs the cluster. */
export const kvWorkerCount = 8;
export const certificateWorkerCount = 3;
/** Pause between a worker's operations. */
export const workerThinkTimeMs = 40;
/** Request deadline for clients that do not retry. */
export const singleAttemptClientDeadlineMs = 3_000;
export const retryingClientDeadlineMs = 15_000;
/** Delay before restarting a node that exited on its own. */
export const nodeRestartDelayMs = 300;
/** Maximum time from the end of a fault until every node accepts a write. */
export const clusterRecoveryTimeoutMs = 30_000;
/** Range of a fault's random duration, from `least` to `least + span`. */
export const faultDurationMs = { least: 1_000, span: 3_000 };
export const faultIntervalMs = { least: 500, span: 1_500 };
/** Probability that a disruptive fault is combined with one that does not affect availability, such as clock skew. */
export const combinedFaultProbability = 0.3;
/**
 * Maximum attempts to inject a fault until its effect is observed. An attempt can have no effect, for example if the
 * cut network link was idle.
 */
export const faultInjectionAttemptsMax = 3;
