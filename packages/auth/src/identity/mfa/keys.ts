export const mfaConfigStorageKey = 'mfa-config';
export const mfaSecretsPrefix = 'mfa-secrets/';
export const pendingLoginPrefix = 'mfa-login/';

export function mfaSecretsStorageKey(entityId: string): string {
  return `${mfaSecretsPrefix}${entityId}`;
}

export function pendingLoginStorageKey(id: string): string {
  return `${pendingLoginPrefix}${id}`;
}

/** Returns the storage key of the list of an entity's pending logins. */
export function pendingLoginIdsStorageKey(entityId: string): string {
  return `mfa-logins-of/${entityId}`;
}
