/** Time limit for a request to a running agent. */
export const controlTimeoutMs = 10_000;
/**
 * Time that `revoke` waits for a running agent to stop. The agent finishes its requests first, which takes longest in
 * an outage.
 */
export const stopTimeoutMs = 90_000;
/** Interval between the attempts of a command that waits for the agent. */
export const controlPollIntervalMs = 100;
/**
 * Maximum connections to the metrics listener, which every local user can reach.
 * They must not use up the file descriptors.
 */
export const metricsConnectionsMax = 16;
/**
 * Time for which the metrics are reused. One read from a socket can hold thousands of requests, which would block
 * renewals.
 */
export const metricsCacheMs = 1_000;
/** Longest interval between an enrolled host's reports while nothing changes. */
export const hostReportIntervalMs = 60_000;
/** Changed reports that are sent at once. Further ones wait for that interval. */
export const hostReportBurst = 8;
/**
 * A further report waits only this long if a service's versions or readiness have changed.
 * The server accepts that rate.
 */
export const urgentHostReportIntervalMs = 30_000;
/**
 * Time after the agent's start for which a service's error is not reported, while other services are still starting.
 */
export const firstErrorReportWaitMsMax = 15_000;
/** Delay between a service's change and the report, so that one report covers the changes that happen together. */
export const hostReportDelayMs = 500;
/**
 * Longest further delay while workloads write their files. A slow host would otherwise report each service by itself.
 */
export const busyReportWaitMsMax = 10_000;
/** Interval between the checks whether those writes have ended. */
export const busyReportCheckIntervalMs = 100;
/** Interval between the checks of a report while it is held back, or while a service is failing or not ready. */
export const hostReportCheckIntervalMs = 5_000;
/** A timer can fire early, so a report counts as due this long before its time. */
export const hostReportToleranceMs = 100;
/** Time for which minor requests wait for a host's first report. It covers the start of a large fleet. */
export const hostStartMsMax = 300_000;
/**
 * Time for which a trust bundle is kept before a service uses it.
 * It ends before the first poll of the default interval.
 */
export const earlyBundleLifetimeMs = 45_000;
/** Length of an error in a host's report. The server keeps no more. */
export const reportedErrorLengthMax = 400;
/** Time limit for the report that the agent has stopped, so that an outage does not delay a shutdown. */
export const lastReportTimeoutMs = 2_000;
