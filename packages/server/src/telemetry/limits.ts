/** Characters of recent log lines that a node keeps in memory for support bundles: several thousand lines. */
export const recentLogCharactersMax: number = 1024 * 1024;

/** Interval between checks for a leader. */
export const quorumCheckIntervalMs = 1_000;
/** Consecutive checks without a leader before quorum counts as lost. An election takes a few seconds at most. */
export const quorumLossChecks = 10;
/** The same for a node that has not seen a leader since it started, because its peers may not be started yet. */
export const quorumLossChecksAtStart = 300;
/** Checks between reminders that there is still no leader. */
export const quorumReminderChecks = 60;

/** Requests logged per second at debug level. Any client can send requests, so their log lines need a limit. */
export const requestsLoggedPerSecondMax = 100;

/** Failed logins logged per minute, once for known roles and users and once for the rest. Any client can cause them. */
export const loginFailuresLoggedPerMinuteMax = 60;
/** Failed logins kept in memory, for each of the same two groups. */
export const loginFailuresKeptMax = 500;
/** Maximum length of the role, user and reason of a failed login. */
export const loginFailureTextLengthMax = 256;

/** Open `sys/monitor` streams per node. Each formats every line and has its own queue. */
export const logMonitorsMax = 16;
/** Characters queued for a monitor that reads too slowly. Further lines are dropped and counted. */
export const logMonitorQueueCharactersMax: number = 256 * 1024;
/** Interval between checks of a monitor's token. */
export const logMonitorCheckIntervalMs = 1_000;
/**
 * Time that a monitor continues while no quorum confirms its token. It is long enough to show `quorum-lost`, and bounds
 * the use of a revoked token on a partitioned node.
 */
export const logMonitorUnconfirmedMsMax = 30_000;
/** Silence after which a monitor receives an empty line. It is below the usual idle timeouts of load balancers. */
export const logMonitorKeepAliveMs = 30_000;
/** Time after which a monitor that does not read is closed. */
export const logMonitorStallMsMax = 30_000;
