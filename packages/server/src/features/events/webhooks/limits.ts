/** Maximum number of webhooks. The leader matches every event against each one, and holds a connection for each. */
export const webhooksMax = 32;
export const nameLengthMax = 64;
export const caLengthMax: number = 64 * 1024;
/** The key sizes that the Standard Webhooks specification allows. */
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

/** How often the leader checks for new events. It bounds the log entries that a webhook causes. */
export const webhookPollIntervalMs = 500;
/**
 * Duration of a delivery round, after which the position is recorded. A new leader resends the events since that
 * position.
 */
export const deliveryRoundMs = 1_000;
