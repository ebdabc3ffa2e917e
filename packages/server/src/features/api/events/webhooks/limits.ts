/** Maximum number of webhooks. The leader matches every event against each one, and holds a connection for each. */
export const webhooksMax = 32;
export const webhookNameLengthMax = 64;
/** Minimum and maximum size of a signing key, from the Standard Webhooks specification. */
export const webhookSigningKeyBytesMin = 24;
export const webhookSigningKeyBytesMax = 64;

/** Default timeout of one request, from connecting to the end of the response. */
export const webhookTimeoutSecondsDefault = 15;
export const webhookTimeoutSecondsMax = 60;
/** Maximum response size. Only the status is used, but a proxy's error page should fit. */
export const webhookResponseBytesMax: number = 64 * 1024;

/** Delivery attempts per event. Retries last about a day by default, and about a week at most. */
export const webhookDeliveryAttemptsDefault = 300;
export const webhookDeliveryAttemptsMax = 2_000;
/** Initial retry delay. It doubles with each failed attempt. */
export const webhookRetryDelayMsMin = 1_000;
export const webhookRetryDelayMsMax: number = 5 * 60_000;

/**
 * Interval at which the leader checks for new events. It also limits how often delivery progress is written to the Raft
 * log.
 */
export const webhookPollIntervalMs = 500;
/**
 * Time spent delivering events before the progress is saved. A new leader resends the events delivered since the last
 * save.
 */
export const webhookProgressSaveIntervalMs = 1_000;
