// Limits of the PKI engine and the reasons for them.

/**
 * Maximum length of a URI. The longest in practice are SPIFFE IDs, which are limited to 2048 bytes (SPIFFE-ID §2.3).
 */
export const uriLengthMax = 2048;

/** Maximum length of a role or issuer name, which appears in paths and state keys. */
export const resourceNameLengthMax = 128;

/** Maximum issuers per mount. Bounds the search for the issuer that signed a certificate submitted for revocation. */
export const issuersPerMountMax = 1_000;

/** Maximum entries per CRL, about 40 MB of DER. Beyond it, reads fail rather than omit a revoked certificate. */
export const crlEntriesMax = 1_000_000;
/**
 * Number of CRL shards per issuer. It must never change, because certificates embed their shard's URL. With a million
 * revocations, each shard is 300 KB and takes 1 ms to rebuild.
 */
export const crlShardCount = 128;
/**
 * Number of revocations loaded per event loop turn, about 5 ms of work. Loading a million after a restart takes seconds
 * but does not block requests.
 */
export const crlPageSize = 1_000;
/**
 * CRL timestamps are rounded down to a multiple of this interval. All nodes therefore build the same CRL, and an
 * unchanged CRL is re-signed only once a minute.
 */
export const crlTimeGranularitySeconds = 60;
/**
 * Minimum CRL lifetime. CRL timestamps are rounded down to the minute, so a much shorter CRL could be stale when it is
 * built.
 */
export const crlExpirySecondsMin: number = 5 * crlTimeGranularitySeconds;

/** Default CRL lifetime: three days, as in Vault. */
export const crlExpirySecondsDefault: number = 72 * 3600;
/** Default backdating of notBefore to allow for clock skew, as in Vault. */
export const notBeforeBackdateSecondsDefault = 30;

/** Maximum length of an imported PEM bundle, enough for about 100 CAs with their keys. */
export const pemBundleLengthMax: number = 512 * 1024;
/** Maximum certificates per chain. Real chains have up to five, and TLS clients accept ten or more. */
export const caChainLengthMax = 16;

/** Vault's default interval between automatic tidy runs. */
export const tidyIntervalSecondsDefault: number = 12 * 3600;
export const tidyPageSizeMax = 5_000;

/** Maximum length of a certificate's name in an event, so that a batch of the expiry scan fits in a transaction. */
export const eventNameLengthMax = 1_024;
export const pauseBetweenExpiryScanBatchesMs = 500;

/** Shortest lifetime of a rotating CA. The leader looks for due steps once a second. */
export const rotationTtlSecondsMin = 12;
/** Shortest and longest interval at which rotation polls the parent mount, or repeats a failed step. */
export const rotationIntervalMsMin = 1_000;
export const rotationIntervalMsMax = 60_000;
/** Maximum number of delegations. Each request of a child scans them. */
export const delegationsPerMountMax = 1_000;

/** Maximum length of `CONFIG:KEY`. */
export const externalKeyRefLengthMax = 512;
