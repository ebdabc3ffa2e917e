/** The leader matches every event against each webhook, and holds one connection for each. */
export const webhooksMax = 32;
export const nameLengthMax = 64;
export const caLengthMax: number = 64 * 1024;
/** The key sizes that the Standard Webhooks specification allows. */
export const keyBytesMin = 24;
export const keyBytesMax = 64;

/** For one request, from connecting to the end of the response. */
export const timeoutSecondsDefault = 15;
export const timeoutSecondsMax = 60;
/** Only the status is used. This leaves room for a proxy's error page. */
export const responseBytesMax: number = 64 * 1024;

/** Attempts for one event: about a day by default, about a week at most. */
export const attemptsDefault = 300;
export const attemptsMax = 2_000;
/** The wait doubles with each failed attempt. */
export const retryMsMin = 1_000;
export const retryMsMax: number = 5 * 60_000;

/** How often the leader checks for new events. It bounds the log entries that a webhook causes. */
export const checkEveryMs = 500;
/** The position is recorded at least this often. A new leader repeats what was sent since. */
export const roundMs = 1_000;
