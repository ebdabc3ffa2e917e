// Every bound of this engine, with its reason.

/** RFC 5280 appendix A, ub-common-name, in characters. */
export const commonNameLengthMax = 64;
/** A URI name: SPIFFE ids are limited to 2048 bytes (SPIFFE-ID §2.3), and no longer one is in use. */
export const uriLengthMax = 2048;
/** The text of another name (a UPN, say). */
export const otherNameLengthMax = 1024;

/** Roles and issuers are named in paths and state keys. */
export const nameLengthMax = 128;

/** Issuers in one mount: each is tried for a certificate that is shown to be revoked. */
export const issuersMax = 1_000;
/** What one page of a list holds when the caller names no `limit`; a longer list says so in a warning. */
export const listDefault = 100_000;
/** The same where each is read and parsed, at about 40 µs: a page holds the loop for 20 ms. */
export const detailedDefault = 500;
export const detailedMax = 1_000;
/** Certificates in one such page: with names and PEM a reply stays within the 4 MiB that a gRPC client takes. */
export const detailedBytesMax: number = 1024 * 1024;
/** Certificates by one request: with usual names they fill a third of a transaction, and take some 50 ms of a processor. */
export const batchMax = 256;
/** Hours ahead that are told of: the longest window of the metric, 30 days. */
export const expiringHoursMax = 720;
/** Certificates that one search looks at: those that don't fit cost 10 µs each. */
export const detailedLookedMax = 5_000;
/** Keys of an index that a search reads at once. */
export const inventoryPage = 256;
/** Keys that one range read takes: bounds the memory of a scan. */
export const scanPage = 10_000;

/** Entries in one CRL: 40 MB of DER. Above it the CRL read refuses rather than leave a revoked certificate out. */
export const crlEntriesMax = 1_000_000;
/**
 * Lists that an issuer's revocations can be spread over. For ever: certificates name theirs. With a million revoked each is 300 KB, and
 * costs a millisecond to make anew.
 */
export const crlShards = 128;
/** Revocations that are folded into a list in one turn: 5 ms. A restart with a million takes some seconds, and holds nobody up. */
export const crlPage = 1_000;
/** CRLs are dated to whole epochs, so that every node makes the same one, and a busy reader costs one signature a minute. */
export const crlEpochSeconds = 60;
/** A CRL must outlive some epochs, or it would be stale when made. */
export const crlExpirySecondsMin: number = 5 * crlEpochSeconds;

/** URLs of each kind in a certificate. */
export const urlsMax = 8;
/** RFC 5280 §4.1.2.5: no later time can be written. 9999-12-31T23:59:59Z. */
export const lastTimeMs = 253_402_300_799_000;

/** Vault's default: three days. */
export const crlExpirySecondsDefault: number = 72 * 3600;
/** Vault's default backdating, against clocks that differ. */
export const notBeforeSecondsDefault = 30;

/** What `import` takes at once: a hundred authorities with their keys. */
export const bundleTextMax: number = 512 * 1024;
/** Certificates in one chain: the longest in use have five; TLS clients take ten or more. */
export const chainLinksMax = 16;

/** Vault's defaults for `config/crl`. */
export const ocspExpirySecondsDefault: number = 12 * 3600;
export const crlGraceSecondsDefault: number = 12 * 3600;
export const deltaSecondsDefault: number = 15 * 60;

/** Certificates that a tidy takes away in one transaction: 40 bytes each in its fact, and some 20 µs each in apply. */
export const tidyPageDefault = 1_000;
export const tidyPageMax = 5_000;
/** Pairs of issuer and role that one step of a tidy skips over: each is a range read of some 50 µs. */
export const tidySkipsMax = 500;
/** A tidy walks all issuers and roles: once a minute is more than anybody needs. */
export const tidyIntervalMin = 60;

/** Lists that are joined into one: a cluster for each region of a company. Each has some thousand entries at most. */
export const joinedCrlsMax = 32;
export const joinedCrlBytesMax: number = 512 * 1024;
export const signedEntriesMax = 10_000;

/** A role's program in CEL, all of its text: OpenBao's examples have some hundred bytes. */
export const celTextMax = 16_384;
export const celVariablesMax = 64;
/** What a program may take of a worker's time: one that does its work takes some milliseconds. */
export const celMillisecondsMax = 1_000;

/** How often a mount looks for certificates that entered the notice period. Each pass writes at least one log entry. */
export const expiryPassEveryMs = 60_000;
/** Inventory keys that one step reads, and the pause after it. Together they bound the event rate. */
export const expiryStepKeysMax = 256;
export const expiryStepEveryMs = 500;
/** The role filter is recorded with every step. */
export const expiryRolesMax = 64;
/** An expiring issuer breaks every certificate below it, so its event repeats. */
export const issuerReminderMs: number = 24 * 3600_000;
