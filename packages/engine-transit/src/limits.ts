const KiB = 1024;

/** Maximum length of a key name, in characters. */
export const keyNameLengthMax = 128;
/** Maximum length of a base64 input. Matches the request body limit. */
export const base64InputLengthMax: number = 1024 * KiB;
/**
 * Maximum stored versions per key: enough for a year of hourly rotation. A single request may have to list or delete
 * every version.
 */
export const keyVersionsMax = 10_000;
/** Minimum and maximum sizes of an `hmac` key, as in Vault. */
export const hmacKeyBytesMin = 32;
export const hmacKeyBytesMax = 512;
/** Maximum time that an operation may block the event loop. Longer operations run in a worker thread. */
export const eventLoopBlockingMicrosecondsMax = 2_000;
