/** Maximum length of a connection or role name, which appears in state keys, paths and the audit log. */
export const connectionOrRoleNameLengthMax = 128;
/** Maximum length of `connection_url`, enough for a URL with several hosts. */
export const connectionUrlLengthMax = 4096;
/** Additional time that a database account stays valid after its lease ends, in case the database's clock runs fast. */
export const accountExpiryGracePeriodMs = 60_000;
/** Server-side statement timeout, so that a statement cannot take effect long after its request has ended. */
export const statementTimeoutMs = 30_000;
/** Maximum size of a database response, enough for a list of 100,000 usernames. */
export const databaseResponseBytesMax: number = 8 * 1024 * 1024;
/** Maximum rows times columns in the response to one SQL query, and maximum array elements in one Redis reply. */
export const valuesPerResultMax = 250_000;
/**
 * Timeout for testing whether the current or the pending password works, when `static-creds` is read during an
 * unfinished rotation.
 */
export const staticRoleLoginTestTimeoutMs = 5_000;
/**
 * Maximum attempts to restore the newest password after a slow rotation has overwritten it. A retry is needed only if
 * another rotation finishes during an attempt.
 */
export const overwrittenPasswordRestoreAttemptsMax = 10;

/**
 * Longest expected time to create a database account: the request timeout plus the statement timeout.
 *
 * If the lease is revoked during this time, the account may still be created afterwards. A one-time scan for accounts
 * without a lease then removes it.
 */
export const accountCreationDurationMsMax: number = 30_000 + statementTimeoutMs;
