const KiB = 1024;

/** Maximum length of a key name, in characters. */
export const keyNameLengthMax = 128;
/** Maximum length of a base64 input. Matches the request body limit. */
export const base64InputLengthMax: number = 1024 * KiB;
/** Maximum items per batch request. It bounds the size of the response, which contains a result for every item. */
export const batchItemsMax = 10_000;
/** Maximum processing time for a batch. Matches the usual client timeout. */
export const batchTimeoutMs = 60_000;
/**
 * Maximum estimated signing time for one SLH-DSA batch. It is a third of the request timeout, so that a busy node still
 * finishes in time.
 */
export const signingTimePerBatchMicrosecondsMax = 10_000_000;
/** Maximum total size of post-quantum signatures in a batch. In base64 they fit gRPC's default 4 MiB message limit. */
export const batchSignatureBytesMax: number = 2048 * KiB;
/**
 * Highest key version number accepted from a backup. A ciphertext's version prefix allows nine digits, so this leaves
 * room for further rotations.
 */
export const keyVersionNumberInBackupMax = 100_000_000;
/** Maximum length of a PEM certificate chain. Reading a key returns the chain of every version. */
export const certificateChainPemLengthMax: number = 32 * KiB;
/**
 * Maximum stored versions per key: enough for a year of hourly rotation. A single request may have to list or delete
 * every version.
 */
export const keyVersionsMax = 10_000;
/** Minimum and maximum sizes of an `hmac` key, as in Vault. */
export const hmacKeyBytesMin = 32;
export const hmacKeyBytesMax = 512;
/** Minimum automatic rotation interval, as in Vault. */
export const autoRotateSecondsMin = 3_600;
/** Maximum random bytes per request, as in Vault. */
export const randomBytesMax: number = 128 * KiB;
/** Maximum time that an operation may block the event loop. Longer operations run in a worker thread. */
export const eventLoopBlockingMicrosecondsMax = 2_000;
/** Maximum keys in a listing. Larger listings must be paginated, because a truncated list would look complete. */
export const keysPerListResponseMax = 20_000;
