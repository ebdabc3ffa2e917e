/** Interval at which a node checks whether it knows a leader, in order to log a loss of quorum. */
export const quorumCheckIntervalMs = 1_000;
/**
 * Number of consecutive checks that must find no leader before a loss of quorum is logged. An election takes a few
 * seconds at most.
 */
export const leaderlessChecksBeforeWarning = 10;
/**
 * Number of consecutive checks that must find no leader before a warning is logged, on a node that has not seen a
 * leader yet. It exceeds `leaderlessChecksBeforeWarning`, because the node's peers may still be starting.
 */
export const startupLeaderlessChecksBeforeWarning = 300;
/**
 * While the cluster has no leader, the warning is logged again after this many checks (see `quorumCheckIntervalMs`).
 */
export const leaderlessChecksBetweenWarnings = 60;

/** Consecutive failures after which a background job is reported. It is logged again whenever their number doubles. */
export const reportedJobAttemptsMin = 3;
