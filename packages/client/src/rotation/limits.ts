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
/** Default interval between reads of a trust bundle or a watched secret. */
export const refreshIntervalMsDefault = 60_000;
