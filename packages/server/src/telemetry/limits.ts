/** Maximum characters of recent log lines that a node keeps in memory for support bundles: several thousand lines. */
export const recentLogCharactersMax: number = 1024 * 1024;

/**
 * Interval of the timer behind the `nodejs_eventloop_lag_*_seconds` statistics, whose values include it.
 * With prom-client's default of 10 ms, this timer causes most wakeups of an idle node.
 */
export const eventLoopSampleIntervalMs = 50;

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

/** Maximum number of requests logged per second at debug level, so that clients cannot flood the log. */
export const requestsLoggedPerSecondMax = 100;

/**
 * Maximum number of failed logins logged per minute, so that clients cannot flood the log. Logins with a known role or
 * user are counted separately from the rest.
 */
export const loginFailuresLoggedPerMinuteMax = 60;
/**
 * Maximum number of failed logins kept in memory. Logins with a known role or user are counted separately from the
 * rest.
 */
export const loginFailuresKeptMax = 500;
/** Maximum length of the role, user and reason of a failed login. */
export const loginFailureTextLengthMax = 256;

/** Maximum number of open `sys/monitor` log streams per node. Each stream formats every line and has its own queue. */
export const logMonitorsMax = 16;
/**
 * Maximum characters queued for a `sys/monitor` client that reads too slowly. Further lines are dropped and counted.
 */
export const logMonitorQueueCharactersMax: number = 256 * 1024;
/** Interval at which the token of a `sys/monitor` client is checked again. */
export const logMonitorTokenRecheckIntervalMs = 1_000;
/**
 * How long a `sys/monitor` log stream stays open while the node cannot reach a quorum to check the client's token. This
 * is long enough to deliver the `quorum-lost` log line, and limits the use of a revoked token on a partitioned node.
 */
export const logMonitorQuorumLossTimeoutMs = 30_000;
/**
 * Idle time after which a `sys/monitor` client is sent an empty line. It is below the usual idle timeouts of load
 * balancers.
 */
export const logMonitorKeepAliveMs = 30_000;
/** Time after which a `sys/monitor` log stream is closed if its client has stopped reading. */
export const logMonitorSlowClientTimeoutMs = 30_000;
/** Maximum number and total length of the request values that are redacted from a plugin's error. */
export const redactedInputsMax = 32;
export const redactedInputsLengthMax = 16_384;

/** Consecutive failures after which a background job is reported. It is logged again whenever their number doubles. */
export const reportedJobAttemptsMin = 3;
/** Maximum failing jobs that a node remembers, and that its diagnostics list. */
export const failingJobsMax = 1_000;
export const failingJobsListedMax = 20;
/** Time after which a job that has not run again is forgotten, because its subject or the leadership is gone. */
export const jobFailureRetentionMs: number = 15 * 60_000;
