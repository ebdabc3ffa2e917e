/** Maximum number of webhooks. The leader matches every event against each one, and holds a connection for each. */
export const webhooksMax = 32;
export const nameLengthMax = 64;
export const caLengthMax: number = 64 * 1024;
/** Minimum and maximum size of a signing key, from the Standard Webhooks specification. */
export const keyBytesMin = 24;
export const keyBytesMax = 64;

/** Default timeout of one request, from connecting to the end of the response. */
export const timeoutSecondsDefault = 15;
export const timeoutSecondsMax = 60;
/** Maximum response size. Only the status is used, but a proxy's error page should fit. */
export const responseBytesMax: number = 64 * 1024;

/** Delivery attempts per event. Retries last about a day by default, and about a week at most. */
export const attemptsDefault = 300;
export const attemptsMax = 2_000;
/** Initial retry delay. It doubles with each failed attempt. */
export const retryMsMin = 1_000;
export const retryMsMax: number = 5 * 60_000;

/**
 * Interval at which the leader checks for new events. It also limits how often delivery progress is written to the Raft
 * log.
 */
export const webhookPollIntervalMs = 500;
/**
 * Time spent delivering events before the progress is saved. A new leader resends the events delivered since the last
 * save.
 */
export const deliveryRoundMs = 1_000;
