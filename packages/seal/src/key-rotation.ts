/** Policy for automatic keyring rotation. Manual rotation is always possible. */
export interface KeyRotationPolicy {
  readonly isEnabled: boolean;
  /** Maximum age of the active key. 0 disables time-based rotation. */
  readonly intervalSeconds: number;
  /** Maximum number of log entries encrypted under one key version. */
  readonly operationsMax: number;
}

/**
 * Default key rotation policy, the same as Vault's. The operation limit exists only for compatibility, because Lockstep
 * derives a fresh AES-GCM key for each batch of records.
 */
export const defaultKeyRotationPolicy: KeyRotationPolicy = {
  isEnabled: true,
  intervalSeconds: 0,
  operationsMax: 3_865_470_566,
};

/** Reports whether the active key version has reached its age or operation limit. */
export function isKeyRotationDue(
  { isEnabled, intervalSeconds, operationsMax }: KeyRotationPolicy,
  newest: { readonly ageMs: number; readonly operations: number },
): boolean {
  if (!isEnabled) return false;
  const isOld = intervalSeconds > 0 && newest.ageMs >= intervalSeconds * 1000;
  return isOld || newest.operations >= operationsMax;
}
