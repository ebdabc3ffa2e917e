/** Maximum length of a connection or role name, which appears in state keys, paths and the audit log. */
export const nameLengthMax = 128;
/**
 * Maximum names per list response. Longer lists fail with a pagination hint, because a truncated list would look
 * complete.
 */
export const listedNamesMax = 100_000;
/** Maximum statements in each of a role's statement lists. */
export const statementsMax = 100;
/** Maximum characters per statement. Fits a long PL/pgSQL block, yet is small relative to a log entry. */
export const statementLengthMax: number = 64 * 1024;
/** Maximum length of `connection_url`. Fits several hosts and bounds the cost of pattern matching. */
export const urlLengthMax = 4096;
/** Maximum characters in a connection's settings as JSON, including certificates. */
export const detailsLengthMax: number = 128 * 1024;
/** Maximum length of a username template. */
export const templateLengthMax = 1024;
/** Maximum output length of each template function, because chained functions can grow a string exponentially. */
export const templateTextMax = 1024;
/** Maximum length argument of the `random` template function. */
export const templateRandomMax = 256;
/**
 * Margin by which an account's expiry exceeds its lease, so that a database with a fast clock does not reject a valid
 * lease holder.
 */
export const expiryLeewayMs = 60_000;
/** Server-side statement timeout, so that a statement cannot take effect long after its request has ended. */
export const statementTimeoutMs = 30_000;
/** Timeout for connecting to a database. A healthy server needs far less. */
export const connectTimeoutMs = 10_000;
/** Maximum size of a database response. Fits 100,000 usernames, yet a node can buffer several at once. */
export const responseBytesMax: number = 8 * 1024 * 1024;
/** Default for `max_open_connections`, per node and database, as in Vault. */
export const openConnectionsDefault = 4;
/** Upper bound of `max_open_connections`. */
export const openConnectionsMax = 1_000;
/** Time after which an idle connection is closed. */
export const idleConnectionMs = 60_000;
/** Maximum requests waiting for a connection, per node and database. Further requests are rejected immediately. */
export const waitingForConnectionMax = 1_000;
/** Delay before the leader resumes an unfinished rotation. Repeating a rotation is harmless. */
export const rotationRetryDelayMs = 10_000;
/** Minimum rotation period, as in Vault. With less, passwords would change faster than clients can fetch them. */
export const rotationPeriodSecondsMin = 5;
/** Maximum nesting depth of parentheses in a template. */
export const templateDepthMax = 16;
/** Minimum rotation window, as in Vault, so that a brief outage does not skip a scheduled rotation. */
export const rotationWindowSecondsMin = 3_600;
/** Size of the HMAC key for ownership marks in usernames. Equals the HMAC-SHA256 output size. */
export const markKeyBytes = 32;
/** Interval between sweeps for orphaned accounts. Listing accounts is cheap for the database. */
export const sweepIntervalMs: number = 10 * 60_000;
/**
 * Maximum time from recording a lease to creating its account: the request timeout plus the statement timeout. An
 * earlier revocation schedules an extra orphan sweep for that time. The regular sweep covers requests with longer
 * timeouts.
 */
export const accountCreationMsMax: number = 30_000 + statementTimeoutMs;
/** Minimum interval between extra orphan sweeps of one database. */
export const extraSweepIntervalMs = 10_000;
/** Maximum orphaned accounts dropped per sweep. The rest are left for the next one. */
export const orphansPerSweepMax = 1_000;
/** Lease TTL of the account used to test a role. It outlasts the request and cleans up after an interruption. */
export const roleTestTtlSeconds = 120;
/**
 * Maximum attempts for a transaction that conflicts in PostgreSQL's catalog. One contender wins each round, and there
 * are few contenders.
 */
export const conflictAttemptsMax = 50;
/** Maximum DER size of the CA certificate that issues client certificates. */
export const caCertificateBytesMax: number = 16 * 1_024;
/** Amount by which client certificates are backdated, to tolerate a server with a slow clock. */
export const certificateBackdatedMs = 30_000;
/** Maximum size of a Redis protocol line, such as an error or a length header. */
export const redisLineBytesMax: number = 64 * 1024;
/** Maximum nesting depth of Redis arrays. An account's ACL rules need two levels. */
export const redisDepthMax = 8;
/**
 * Maximum username length checked for an ownership mark. Lockstep never generates longer names, and a malicious server
 * could use them to waste CPU.
 */
export const markedNameLengthMax = 255;
/** Usernames checked for ownership marks between yields to the event loop: a few milliseconds of work. */
export const usernamesPerYieldMax = 50;
