/** Time that revoking the leases may take after the command has ended, so that an outage cannot block the exit. */
export const cleanupTimeoutMs = 10_000;
/** A repeated failure is printed at most this often. */
export const warningIntervalMs = 60_000;
/** Maximum size of `NAME=value`. Linux refuses to start a program with a longer variable (MAX_ARG_STRLEN). */
export const variableBytesMax: number = 128 * 1_024 - 1;
/** Maximum mappings in a file, which may come from an untrusted repository. Each can cause a request. */
export const mappingsPerFileMax = 1_000;
/** Interval between checks of whether the token was revoked. With restarts, the poll interval applies instead. */
export const credentialCheckIntervalMsDefault = 60_000;
/** Interval between the checks of a token or lease that is past its expiry by the local clock. */
export const credentialCheckIntervalMsMin = 1_000;
