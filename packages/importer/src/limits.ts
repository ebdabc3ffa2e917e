/**
 * Default number of concurrent requests that the importer sends to each server, low enough to leave capacity for other
 * clients.
 */
export const importConcurrencyDefault = 16;
export const importConcurrencyMax = 64;
/** Maximum bytes of secret data per import request, safely below the server's size limit. */
export const secretImportBatchBytesMax = 1_000_000;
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
/** Maximum problems listed in an import report. Further problems are only counted. */
export const importReportFindingsMax = 10_000;
/** Maximum audited paths checked per request. Matches the server's list limit. */
export const auditedApiPathsPerRequestMax = 500;
export const importProgressIntervalMs = 2_000;
/** Secret IDs, certificates or names per request to an `import/…` route. Matches the server's limit. */
export const rawImportBatchSize = 100;
/** Time for which reads from a running source Vault may fail during a take-over. They also fail while it shuts down. */
export const sourceReadFailureTimeoutMs = 15_000;
export const sourceProbeTimeoutMs = 3_000;
/** Interval at which a take-over renews its holds, well within `switchoverWritePauseSeconds`. */
export const takeOverHoldRenewalMs = 3_000;
