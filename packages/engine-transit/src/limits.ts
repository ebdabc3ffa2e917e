const KiB = 1024;

/** Maximum length of a key name, in characters. */
export const nameLengthMax = 128;
/** Maximum length of a base64 input. Matches the request body limit. */
export const inputLengthMax: number = 1024 * KiB;
/** Maximum items per batch. The body limit alone would allow more small items, and all results go into one response. */
export const batchItemsMax = 10_000;
/** Maximum processing time for a batch. Matches the usual client timeout. */
export const batchMsMax = 60_000;
/**
 * Maximum estimated signing time for an SLH-DSA batch. A third of the request deadline leaves headroom for a busy node.
 */
export const batchSigningMicrosecondsMax = 10_000_000;
/** Maximum total size of post-quantum signatures in a batch. In base64 they fit gRPC's default 4 MiB message limit. */
export const batchSignatureBytesMax: number = 2048 * KiB;
/** Maximum version number in a backup. Ciphertexts allow nine digits, so this leaves room for further rotations. */
export const restoredVersionMax = 100_000_000;
/** Maximum length of a PEM certificate chain. Reading a key returns the chain of every version. */
export const chainLengthMax: number = 32 * KiB;
/**
 * Maximum stored versions per key, since one operation deletes, trims or lists them all. Allows a year of hourly
 * rotation.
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
export const inlineWorkMicrosecondsMax = 2_000;
/** Maximum keys in a listing. Larger listings must be paginated, because a truncated list would look complete. */
export const listedKeysMax = 20_000;
