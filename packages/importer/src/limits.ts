/**
 * Default number of concurrent requests that the importer sends to each server, low enough to leave capacity for other
 * clients.
 */
export const importConcurrencyDefault = 16;
export const importConcurrencyMax = 64;
/** Maximum bytes of secret data per import request, safely below the server's size limit. */
export const secretImportBatchBytesMax = 1_000_000;
/** Maximum attempts per request, with exponential backoff, to outlast a leader change or a busy Vault. */
export const importRequestAttemptsMax = 6;
export const importRetryInitialBackoffMs = 200;
export const importResponseTimeoutMs = 60_000;
/**
 * Time to wait, after pausing new writes to a mount, for writes already forwarded to the source Vault to finish. A
 * write that finishes after Lockstep takes over the mount fails with HTTP 409.
 */
export const waitForInFlightWritesMs = 1_500;
/**
 * Maximum time that client writes are paused while Lockstep takes over a mount from the source Vault. The pause expires
 * by itself, even if the importer crashes. It is shorter than the 20 s after which a paused write times out.
 */
export const switchoverWritePauseSeconds = 15;
/**
 * Interval at which the importer polls the server's journal of forwarded writes. The journal retains 4,096 writes, so
 * this supports 20,000 writes per second.
 */
export const writeJournalPollIntervalMs = 200;
/**
 * The importer recopies changed paths until at most this many remain. It then pauses client writes and copies the rest.
 */
export const pathsCopiedWhileWritesPausedMax = 64;
/**
 * Maximum number of times the importer recopies paths that clients changed during the import. Applies separately before
 * and after client writes are paused.
 */
export const importCatchUpRoundsMax = 10;
/** Page size for listing secrets with their metadata. */
export const secretListPageSize = 500;
/** Maximum problems listed in an import report. Further problems are only counted. */
export const importReportFindingsMax = 10_000;
/** Maximum distinct paths checked from an audit file. Paths include role names, so there can be many. */
export const auditedApiPathsToCheckMax = 200_000;
/** Maximum audited paths checked per request. Matches the server's list limit. */
export const auditedApiPathsPerRequestMax = 500;
export const importProgressIntervalMs = 2_000;
/** Secret IDs, certificates or names per request to an `import/…` route. Matches the server's limit. */
export const rawImportBatchSize = 100;
/**
 * Largest collection that is read completely while client writes are paused, which takes about a second.
 * This also finds changes that bypassed the cluster.
 */
export const rawEntriesAlwaysReadMax = 200;
/** Maximum cost of an imported bcrypt hash. Matches the server's limit. */
export const bcryptCostMax = 14;
/** Minimum time from a switch to the source's next rotation of a static role, for the operator to delete it there. */
export const staticRotationMarginMs: number = 10 * 60_000;
/** Maximum policies or paths that one finding names. */
export const namesPerFindingMax = 20;
/**
 * Time that a take-over waits for the operator to stop the source Vault. Requests for its mounts are held meanwhile.
 */
export const sourceStopTimeoutMs: number = 10 * 60_000;
/** Time after which a take-over asks the operator about nodes of the source Vault that do not respond. */
export const sourceUnknownTimeoutMs = 5_000;
/** Time for which reads from a running source Vault may fail during a take-over. They also fail while it shuts down. */
export const sourceReadFailureTimeoutMs = 15_000;
export const sourceProbeTimeoutMs = 3_000;
/** Pause between two copies while a take-over waits. */
export const takeOverPollIntervalMs = 500;
/** Interval at which a take-over renews its holds, well within `switchoverWritePauseSeconds`. */
export const takeOverHoldRenewalMs = 3_000;
