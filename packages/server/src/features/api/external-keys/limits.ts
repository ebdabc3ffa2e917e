/** Maximum configs in a namespace, and keys in a config. Together they bound the signatures of a health check. */
export const configsMax = 32;
export const keysPerConfigMax = 32;

/** A config is stored as one value, so its other lists are bounded too. */
export const grantsPerKeyMax = 64;
export const regionsPerConfigMax = 8;

/** Timeout for one signature, including the wait for earlier ones. */
export const signTimeoutMs = 10_000;

/** Time within which a node checks all keys of a namespace, or the settings of a write. */
export const checkTimeoutMs = 8_000;
export const checkQueryTimeoutMs: number = checkTimeoutMs + 2_000;

/** A node repeats its last health check for this long, so that requests cannot cause unbounded signatures. */
export const healthCacheMs = 5_000;

/** Maximum length of a key service's own error text in a message. */
export const serviceErrorCharsMax = 200;

/** Minimum interval and timeout for renewing the token of a transit config. */
export const tokenRenewalIntervalMs = 60_000;
export const tokenRenewalTimeoutMs = 1_000;

/** AWS KMS accepts only the digest of a longer message. */
export const awsRawMessageBytesMax = 4096;

export const rsaBitsMin = 2048;
