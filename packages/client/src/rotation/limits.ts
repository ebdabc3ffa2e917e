/**
 * A token, lease or certificate is renewed after a random fraction of its TTL, chosen from this range. The randomness
 * keeps processes that started together from renewing together. The rest of the TTL leaves time for retries.
 */
export const renewalTtlFractionMin = 0.45;
export const renewalTtlFractionMax = 0.55;
/** Minimum delay between renewals, so that a tiny TTL or a wrong clock cannot cause a busy loop. */
export const renewalDelayMsMin = 250;
/** Maximum timer delay. Node.js timers longer than about 24 days overflow and fire immediately. */
export const timerDelayMsMax: number = 24 * 3_600_000;
/** Initial delay before a failed background task is retried. Doubles after each failure. */
export const retryDelayMsInitial = 250;
export const retryDelayMsMax = 30_000;
/**
 * A failed renewal is retried within this fraction of the credential's remaining lifetime, unless that is less than the
 * minimum.
 */
export const retryLifetimeFractionMax = 0.25;
export const urgentRetryDelayMsMin = 1_000;
/** Time for which denials do not cause a login, if the token could not look itself up when it was new. */
export const unverifiableTokenKeepMs = 300_000;
/** Default interval between reads of a trust bundle or a watched secret. */
export const refreshIntervalMsDefault = 60_000;
/** Minimum number of trust bundle reads per certificate lifetime, so that peers learn of a new root in time. */
export const caRefreshesPerCertLifetimeMin = 10;
/** Default time that closing a pool waits for work in progress. Matches Kubernetes' termination grace period. */
export const drainTimeoutMsDefault = 30_000;
/** Time limit for the first query with new credentials. pg has no connection timeout by default. */
export const poolTestQueryTimeoutMs = 10_000;
/**
 * Delays between attempts of the first query with new credentials. A new account takes a moment to reach a read
 * replica.
 */
export const poolTestQueryRetryDelaysMs: readonly number[] = [100, 400, 1_500];
/** Delay before a lease is checked after the database rejected its account. Limits the checks to one a second. */
export const leaseCheckDelayAfterAuthErrorMs = 1_000;
/**
 * Approximate time after which a credential that is dated further in the future is renewed.
 * It also bounds the requests of a machine whose own clock is behind.
 */
export const misdatedRenewalDelayMs = 300_000;
/** Maximum signatures that are checked to find a chain's roots. A bundle can hold hundreds of roots with one name. */
export const candidateRootsMax = 16;
/**
 * Interval at which a long timer reads the wall clock. It bounds the delay of a renewal that fell due during a suspend.
 */
export const wallClockCheckIntervalMs = 15_000;
