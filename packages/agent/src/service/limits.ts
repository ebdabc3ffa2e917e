/** Time for a revision's files and reload command. With the health check, it stays below the five minutes of a slot. */
export const trialDeliveryTimeoutMs = 110_000;
/** The default and the maximum of `health_timeout`. The minimum leaves time for the required successes. */
export const healthTimeoutSeconds = { min: 4, default: 30, max: 180 } as const;
/** Pause before each run of a health command, in a trial and while the service starts. */
export const healthIntervalMs = 1_000;
/**
 * Time for which calls are collected for one delivery request.
 * It is below `batchDelayMs`, so that a poll joins the revalidation's batch.
 */
export const deliveryCollectionMs = 4;
