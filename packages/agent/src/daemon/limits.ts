/** Time limit for a request to a running agent. */
export const controlTimeoutMs = 10_000;
/** Interval between the attempts of a command that waits for the agent. */
export const controlPollIntervalMs = 100;
/**
 * Maximum connections to the metrics listener, which every local user can reach.
 * They must not use up the file descriptors.
 */
export const metricsConnectionsMax = 16;
