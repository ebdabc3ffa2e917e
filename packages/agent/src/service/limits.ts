/** Maximum size of a definition's `delivery`, as JSON. Parsing it blocks the renewals of other workloads. */
export const deliveryBytesMax: number = 256 * 1024;
/** Time for a revision's files and reload command. With the health check, it stays below the five minutes of a slot. */
export const trialDeliveryTimeoutMs = 110_000;
/** Interval between the tests whether that delivery has finished. */
export const deliveryPollIntervalMs = 50;
/** The default and the maximum of `health_timeout`. The minimum leaves time for the required successes. */
export const healthTimeoutSeconds = { min: 4, default: 30, max: 180 } as const;
/** Pause before each run of a health command, in a trial and while the service starts. */
export const healthIntervalMs = 1_000;
/** Consecutive successes after which a trial has passed. */
export const healthSuccessesMin = 3;
/**
 * Pause between later runs. It is shorter than `RestartSec` in the unit of `add-service`, so that each crash is
 * noticed.
 */
export const monitorIntervalMs = 4_000;
/** Time for which a health command must pass before the service is healthy. */
export const healthyAfterMs = 10_000;
/**
 * A service that fails after passing for less than this time must then pass for all of it.
 * That also limits its reports.
 */
export const crashLoopPeriodMs = 60_000;
/** Length of the error that a failed trial reports. The server keeps no more. */
export const trialErrorLengthMax = 400;
/** Interval between the tests whether a host can still run an earlier definition. They send no request. */
export const lostSourceCheckIntervalMs = 1_000;
/**
 * Time for which calls are collected for one delivery request.
 * It is below `batchDelayMs`, so that a poll joins the revalidation's batch.
 */
export const deliveryCollectionMs = 4;
/** Maximum `Retry-After` that the agent obeys. An overloaded node asks for no more. */
export const retryAfterMsMax = 180_000;
/** `Retry-After` has whole seconds, so the hosts that get the same value spread over one second. */
export const retryAfterJitterMs = 1_000;
/**
 * Largest report, as JSON, that a delivery carries. An audit device can refuse a long line, which must not stop the
 * services.
 */
export const carriedReportLengthMax: number = 8 * 1024;
