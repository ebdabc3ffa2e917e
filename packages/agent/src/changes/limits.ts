/**
 * Time for which a program's secrets must stay unchanged before it receives them.
 * Vault Agent waits as long before a restart.
 */
export const quietPeriodMs = 2_000;
/** Longest wait for a quiet period, so that a secret that changes constantly is still delivered. */
export const debounceMsMax = 10_000;
