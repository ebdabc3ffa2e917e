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
