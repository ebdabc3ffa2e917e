// Limits of the PKI engine and the reasons for them.

/** Maximum characters in a common name that ACME selects from an order (RFC 5280, appendix A, ub-common-name). */
export const commonNameLengthMax = 64;
/**
 * Maximum length of a URI. The longest in practice are SPIFFE IDs, which are limited to 2048 bytes (SPIFFE-ID §2.3).
 */
export const uriLengthMax = 2048;
/** Maximum length of an otherName SAN value, such as a UPN. */
export const otherNameLengthMax = 1024;

/** Maximum length of a role or issuer name, which appears in paths and state keys. */
export const resourceNameLengthMax = 128;

/** Maximum issuers per mount. Bounds the search for the issuer that signed a certificate submitted for revocation. */
export const issuersPerMountMax = 1_000;
/** Default page size of a list. A truncated list carries a warning. */
export const listLimitDefault = 100_000;
/**
 * Default page size of `certs/detailed`. Parsing takes about 40 µs per certificate, so a page blocks the event loop for
 * 20 ms.
 */
export const certificateDetailsPageSizeDefault = 500;
export const certificateDetailsPageSizeMax = 1_000;
/** Maximum DER bytes per page of `certs/detailed`, which keeps the reply within the 4 MiB limit of gRPC clients. */
export const certificateDetailsPageBytesMax: number = 1024 * 1024;
/**
 * Maximum certificates per batch request. A typical full batch fills a third of a transaction and takes about 50 ms of
 * CPU.
 */
export const certificatesPerBatchMax = 256;
/** Longest window of the certificate expiry metric: 30 days. */
export const expiryMetricWindowHoursMax = 720;
/** Maximum certificates examined per search request. Each non-matching one costs about 10 µs. */
export const certificatesScannedPerSearchMax = 5_000;
/** Maximum stored certificates of one common name that are examined to find a CA key's identifier. */
export const certificatesScannedPerKeyMax = 1_000;
/** Minimum number of cached CRL entries before the entries of expired certificates are removed from the cache. */
export const crlCacheEntriesBeforePruning = 10_000;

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

/** Maximum URLs of each kind in a certificate. */
export const urlsPerCertificateFieldMax = 8;
/** Latest time that a certificate can encode: 9999-12-31T23:59:59Z (RFC 5280 §4.1.2.5). */
export const latestX509TimestampMs = 253_402_300_799_000;

/** Default CRL lifetime: three days, as in Vault. */
export const crlExpirySecondsDefault: number = 72 * 3600;
/** Default backdating of notBefore to allow for clock skew, as in Vault. */
export const notBeforeBackdateSecondsDefault = 30;

/** Maximum length of an imported PEM bundle, enough for about 100 CAs with their keys. */
export const pemBundleLengthMax: number = 512 * 1024;
/** Maximum certificates per chain. Real chains have up to five, and TLS clients accept ten or more. */
export const caChainLengthMax = 16;

/** Default lifetime of an OCSP response. This and the next two defaults match Vault's `config/crl`. */
export const ocspExpirySecondsDefault: number = 12 * 3600;
export const crlGraceSecondsDefault: number = 12 * 3600;
export const deltaCrlIntervalSecondsDefault: number = 15 * 60;

/**
 * Default number of certificates that tidy deletes per transaction. Each adds 40 bytes to the log entry and about 20 µs
 * to applying it.
 */
export const tidyPageSizeDefault = 1_000;
/** Vault's default interval between automatic tidy runs. */
export const tidyIntervalSecondsDefault: number = 12 * 3600;
export const tidyPageSizeMax = 5_000;
/** Maximum range reads in one tidy step. Tidy needs one read (about 50 µs) for each combination of issuer and role. */
export const tidyRangeReadsPerStepMax = 500;
/** Minimum interval between automatic tidy runs, each of which scans all issuers and roles. */
export const tidyIntervalSecondsMin = 60;

/** Maximum number of CRLs that one `resign-crls` request can merge. */
export const crlsPerResignRequestMax = 32;
export const mergedCrlBytesMax: number = 512 * 1024;
export const signedCrlEntriesMax = 10_000;

/** Maximum total length of a CEL program. OpenBao's examples are a few hundred bytes. */
export const celProgramLengthMax = 16_384;
export const celVariablesMax = 64;
/** Time limit for a CEL program. Typical programs take a few milliseconds. */
export const celProgramTimeoutMs = 1_000;

/** Interval between scans for certificates that are about to expire. Each scan writes at least one Raft log entry. */
export const expiryScanIntervalMs = 60_000;
/** Maximum certificate index entries that the expiry scan reads per batch. This bounds the rate of expiry events. */
export const expiryScanBatchSizeMax = 256;
/** Maximum length of a certificate's name in an event, so that a batch of the expiry scan fits in a transaction. */
export const eventNameLengthMax = 1_024;
export const pauseBetweenExpiryScanBatchesMs = 500;
/**
 * Maximum number of roles in the filter for certificate expiry events. Each scan step writes the filter to the Raft
 * log.
 */
export const rolesPerExpiryEventFilterMax = 64;
/** Interval between repeated warning events for an issuer that is about to expire. */
export const issuerExpiryReminderIntervalMs: number = 24 * 3600_000;
/** Maximum certificates per import request, which keeps the log entry below the request size limit. */
export const certificatesPerImportMax = 100;
/** Highest CRL number of a source Vault that the numbers of this mount are certain to exceed. */
export const importedCrlNumberMax: number = 2 ** 32 - 1;
/** Maximum length of a duration that is stored as written. The longest that Go formats has 25 characters. */
export const durationTextLengthMax = 64;

/** Shortest lifetime of a rotating CA. The leader looks for due steps once a second. */
export const rotationTtlSecondsMin = 12;
/** Shortest and longest interval at which rotation polls the parent mount, or repeats a failed step. */
export const rotationIntervalMsMin = 1_000;
export const rotationIntervalMsMax = 60_000;
/** Default time for which a compromised CA stays trusted after its replacement, so that clients can renew. */
export const taintGraceSecondsDefault: number = 10 * 60;
/**
 * Maximum number of roles that are checked against the rotation's TTL. Longer certificates are shortened in any case.
 */
export const rolesCheckedForRotationMax = 10_000;
/** Maximum number of role names in a message. */
export const rolesPerMessageMax = 10;
/** Maximum number of delegations. Each request of a child scans them. */
export const delegationsPerMountMax = 1_000;
/** Maximum number of a parent's certificates that a child copies. */
export const parentCertificatesMax = 64;

/** Maximum length of `CONFIG:KEY`. */
export const externalKeyRefLengthMax = 512;
/**
 * Maximum entries in a CRL of an external key. The CRL is stored, and about 400 KB fit in a transaction with the
 * others.
 */
export const storedCrlEntriesMax = 10_000;
/** Maximum number and total size of the CRLs after which one run of the signing timer records its results. */
export const crlsPerSigningRunMax = 16;
export const crlBytesPerSigningRunMax: number = 256 * 1024;
/**
 * Time after which a run starts no further issuer or shard. The scheduler discards the results of a run after a minute.
 */
export const signingRunMsMax = 25_000;
/** Time after the start of a run within which its CRLs are stored. */
export const storedCrlDelayMsMax = 60_000;
/** Maximum failed signatures in one run of the timer. Each can take the signer's timeout, and the run has a minute. */
export const failuresPerSigningRunMax = 3;
/** Longest interval between two signatures of a stored CRL. Each signature also shows that the external key works. */
export const crlRefreshIntervalMsMax: number = 24 * 3600_000;
/**
 * Maximum OCSP responses that a node signs with a mount's external keys in a minute, for stored and for other
 * certificates.
 */
export const externalOcspSignaturesPerMinuteMax = { stored: 600, other: 60 } as const;
/** Maximum concurrent signatures of each of those kinds, so that anonymous clients cannot fill the signer's queue. */
export const concurrentExternalOcspSignaturesMax = 2;
/** Maximum OCSP responses of external keys that a node caches for a mount. A typical one has 500 bytes. */
export const cachedOcspResponsesMax = 1_000;
/**
 * Longest CA chain in a combined request. The audit line repeats its HMACs for each item, and must fit in a datagram.
 */
export const combinedChainLengthMax = 4;
