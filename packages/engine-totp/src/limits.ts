/** Maximum keys in a list response. Longer lists must be paginated, because a truncated list would look complete. */
export const keysPerListResponseMax = 20_000;
/** Number of consecutive wrong codes that locks a key, as in Vault's login MFA. */
export const failedAttemptsBeforeLockout = 5;
/** Duration of the first lockout after too many wrong codes. Each further wrong code doubles it. */
export const initialLockoutMs = 30_000;
