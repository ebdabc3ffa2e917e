/** An auth mount's settings for locking out users after failed password logins. */
export interface LockoutSettings {
  readonly isOff: boolean;
  /** Number of consecutive failed logins that triggers a lockout. */
  readonly threshold: number;
  readonly lockedMs: number;
  /** Time without a failed login after which the failure count resets. */
  readonly resetMs: number;
}

/** Default lockout settings, the same as Vault's. */
export const defaultLockout: LockoutSettings = {
  isOff: false,
  threshold: 5,
  lockedMs: 15 * 60_000,
  resetMs: 15 * 60_000,
};
