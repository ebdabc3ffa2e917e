/** Size of the secret salt. It is an HMAC-SHA256 key, so it matches the hash output size. */
export const saltBytes = 32;
/** Random bytes in a generated role ID or secret ID: 128 bits, as in Vault. */
export const generatedIdBytes = 16;
/** Maximum length of a custom ID, enough for a 4096-bit key in hex. */
export const roleOrSecretIdLengthMax = 1024;
/** Maximum use limit of a secret ID, as in Vault. */
export const secretIdUsesMax: number = 2 ** 31 - 1;
/** Maximum metadata entries per secret ID. Matches the limit for tokens, which inherit the metadata. */
export const metadataPairsMax = 64;
/** Maximum length of a metadata key, in characters. */
export const metadataKeyLengthMax = 128;
/** Maximum length of a metadata value, in characters. */
export const metadataValueLengthMax = 512;
/** Maximum secret IDs of a deleted role purged per transaction, which keeps the log entry to a few kilobytes. */
export const secretIdPurgeBatchSizeMax = 100;
/**
 * How long a client can keep retrying a login that consumed the last use of a secret ID, counted from the first retry.
 * Equals the lifetime of an idempotency key.
 */
export const usedSecretIdRetryWindowMs = 600_000;
/** Maximum secret IDs imported or removed per request, which keeps the log entry small. */
export const secretIdsPerImportMax = 100;
