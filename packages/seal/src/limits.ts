const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * Maximum records per derived key. Exceeds any log entry or database batch, and is far below the 32-bit counter's
 * range.
 */
export const recordsPerDerivedKeyMax: number = 2 ** 20;

/** Maximum plaintext size of a record: twice the largest log entry. */
export const recordBytesMax: number = 8 * MiB;

/**
 * Maximum size of a record's storage key or log position, which is part of its additional authenticated data. It sets
 * the size of a reused buffer.
 */
export const recordStorageLocationBytesMax: number = 4 * KiB;

/** Maximum size of a cluster ID or record purpose. Each has a one-byte length prefix in the AAD. */
export const encryptionContextFieldBytesMax = 64;

/**
 * Number of derived keys that a `RecordDecryptor` caches. Records of one batch are often read together. A larger cache
 * slows a scan of the state, because more keys survive each garbage collection.
 */
export const derivedKeyCacheSize = 128;

/**
 * Maximum node-to-node messages encrypted with one derived key. After a key rotation, a node also keeps using the old
 * key for this many messages. That gives its peers time to receive the new key.
 */
export const peerMessagesPerDerivedKeyMax = 4096;

/** Size of the random byte pool. One refill provides 170 salts. */
export const randomPoolBytes: number = 4 * KiB;

/** Maximum key versions in the keyring, which must fit in one Raft log entry. Allows 11 years of daily rotation. */
export const keyringVersionsMax = 4096;

/** Maximum size of a root key wrapped by an external seal. KMS responses are under 7 KiB. */
export const wrappedRootKeyBytesMax: number = 16 * KiB;

/** Maximum key versions with which one seal wraps the root key during a rewrap. Each costs a call at every unseal. */
export const wrappingsPerSealMax = 4;

/** Maximum number of Shamir shares. The x coordinate is one byte, and x = 0 is the secret itself. */
export const shamirSharesMax = 255;

/** Maximum length of an encoded share. Longer input is rejected without being decoded. */
export const encodedShareLengthMax = 128;

/** Maximum transactions per encrypted log entry. The leader's group commit limit is much lower. */
export const transactionsPerEntryMax: number = 64 * KiB;

/** Required size of a static seal's key file. */
export const staticKeyBytes = 32;

/**
 * Maximum seals per cluster. Auto-unseal calls all of them, and replacing the root key requires all to be reachable.
 */
export const sealsPerClusterMax = 8;

/**
 * Timeout for one wrap or unwrap attempt. A KMS normally responds in tens of milliseconds, so a slower call is retried.
 */
export const autoSealCallTimeoutMs = 5_000;

/** Retry settings for calls to an auto seal. The backoff doubles after each attempt and totals about 1.5 seconds. */
export const autoSealCallAttemptsMax = 4;
export const autoSealRetryBackoffMs = 250;

/** Maximum size of a key service response, which contains only a key or token and some metadata. */
export const kmsResponseBytesMax: number = 64 * KiB;

/** Time before expiry at which a cloud access token is refreshed. */
export const cloudTokenRefreshMarginMs = 60_000;
/** Maximum length of a base64 PGP public key. A key with many signatures has tens of kilobytes. */
export const pgpKeyCharsMax: number = 64 * 1024;

/** Timeout for renewing the transit seal's token. It is short so that renewal does not delay unsealing. */
export const transitTokenRenewalTimeoutMs = 1_000;
