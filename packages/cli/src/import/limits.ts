/** Default number of concurrent requests per server. Keeps both busy without starving other clients. */
export const concurrencyDefault = 16;
export const concurrencyMax = 64;
/** Maximum bytes of secret versions per import request. The server accepts 50% more. */
export const batchBytesMax = 1_000_000;
/** Maximum attempts per request, with exponential backoff, to outlast a leader change or a busy Vault. */
export const attemptsMax = 6;
export const initialBackoffMs = 200;
export const responseTimeoutMs = 60_000;
/**
 * Time for in-flight forwarded writes to finish after new ones are paused. A write that finishes after the switch gets
 * 409.
 */
export const writeDrainMs = 1_500;
/**
 * Maximum duration of the write pause. Paused writes wait 20 s, so if the importer dies they still reach the source
 * without an error.
 */
export const holdSeconds = 15;
/** Interval between journal polls. The journal retains 4,096 writes, so this supports 20,000 writes per second. */
export const journalPollMs = 200;
/** Number of remaining changed paths at which catch-up ends and writes are paused. */
export const heldPathsMax = 64;
/** Maximum rounds of copying concurrent writes, both before and during the write pause. */
export const catchUpRoundsMax = 10;
/** Page size for listing secrets with their metadata. */
export const listPageSize = 500;
/** Maximum findings listed in a report. Further findings are only counted. */
export const findingsMax = 10_000;
/** Maximum distinct paths checked from an audit file. Paths include role names, so there can be many. */
export const usedPathsMax = 200_000;
/** Maximum audited paths checked per request. Matches the server's list limit. */
export const pathsPerRequestMax = 500;
export const progressIntervalMs = 2_000;
