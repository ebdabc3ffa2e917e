/**
 * Maximum number of forwarded mounts. The list is stored as one value that every request reads, so it must stay small.
 */
export const forwardedMountsMax = 1_000;
/**
 * Maximum concurrent forwarded requests per node. Further requests are rejected, so a slow Vault cannot exhaust the
 * node.
 */
export const forwardedRequestsInFlightMax = 512;
/** Maximum concurrent requests forwarded for unauthenticated clients. Further requests are queued by client network. */
export const unauthenticatedForwardedRequestsMax = 128;
export const unauthenticatedForwardingQueueMax = 256;
/** Maximum concurrent lookups of recently valid tokens. Unknown tokens have a separate limit. */
export const knownTokenLookupsInFlightMax = 64;
export const queuedTokenLookupsMax = 2_048;
export const unknownTokenLookupsInFlightMax = 32;
/** Maximum size of a response from the Vault server being migrated from. Lists and CRLs can be several megabytes. */
export const forwardedResponseBytesMax: number = 16 * 1024 * 1024;
/** Lifetime of a cached token lookup. A token that is revoked at the source Vault may still work here for this long. */
export const tokenLookupCacheTtlMs = 3_000;
/**
 * How long a token is remembered as valid after the source Vault accepts it. During this time, its client is exempt
 * from the limits on unauthenticated clients.
 */
export const recentlyValidTokenTtlMs: number = 10 * 60_000;
/** Maximum entries in each token cache. */
export const cachedSourceVaultTokensMax = 20_000;
/** Maximum time a write waits for its mount's migration before it fails with a retryable error. */
export const writeAwaitingMigrationTimeoutMs = 20_000;
/**
 * Default time for which writes to a mount are paused during its migration. The pause expires in case the importer
 * crashes.
 */
export const migrationWritePauseSecondsDefault = 60;
export const migrationWritePauseSecondsMax = 600;
export const writesAwaitingMigrationMax = 512;
export const migrationPollIntervalMs = 50;
/** Default timeout for requests to the Vault server being migrated from. */
export const defaultForwardingTimeoutSeconds = 30;
export const forwardingTimeoutSecondsMax = 90;
/**
 * How long a token's `bound_cidrs` are cached. Entries must expire, because a custom token id can be reused with
 * different CIDRs.
 */
export const tokenCidrCacheTtlMs = 60_000;
/** Minimum time between two records of the use of one forwarded mount, or of the source Vault's tokens. */
export const sourceVaultUseIntervalMs = 60_000;
/** Maximum uses in `sys/forwarding/status`. There is one for each mount that was ever forwarded. */
export const listedSourceVaultUsesMax: number = 4 * forwardedMountsMax;
/** Maximum import records in one response, about 100 KB. */
export const importRecordsPerPageMax = 500;
/** Maximum length of a source Vault's ID in an import record: a cluster ID and a namespace path. */
export const importSourceLengthMax = 1_024;
/** Maximum staged entries in one request, response or transaction of a take-over. */
export const stagedEntriesPerRequestMax = 200;
/** Size at which a transaction of a take-over ends. With one more entry, it stays below `transactionBytesMax`. */
export const takeOverBatchBytesMax: number = 256 * 1024;
