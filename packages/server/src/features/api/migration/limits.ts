/**
 * Maximum number of forwarded mounts. The list is stored as one value that every request reads, so it must stay small.
 */
export const forwardedMountsMax = 1_000;
/** Maximum concurrent requests forwarded for unauthenticated clients. Further requests are queued by client network. */
export const unauthenticatedForwardedRequestsMax = 128;
export const unauthenticatedForwardingQueueMax = 256;
/** Maximum entries in each token cache. */
export const cachedSourceVaultTokensMax = 20_000;
/**
 * Default time for which writes to a mount are paused during its migration. The pause expires in case the importer
 * crashes.
 */
export const migrationWritePauseSecondsDefault = 60;
export const migrationWritePauseSecondsMax = 600;
export const writesAwaitingMigrationMax = 512;
export const migrationPollIntervalMs = 50;
/** Maximum uses in `sys/forwarding/status`. There is one for each mount that was ever forwarded. */
export const listedSourceVaultUsesMax: number = 4 * forwardedMountsMax;
/** Maximum staged entries in one request, response or transaction of a take-over. */
export const stagedEntriesPerRequestMax = 200;
/** Size at which a transaction of a take-over ends. With one more entry, it stays below `transactionBytesMax`. */
export const takeOverBatchBytesMax: number = 256 * 1024;
