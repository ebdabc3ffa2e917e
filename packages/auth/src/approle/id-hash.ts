import { createHmac } from 'node:crypto';
import { loadSymmetricKey } from '@lockstep/contract/symmetric-key';
import { formatUuid } from '@lockstep/contract/uuid';

/**
 * Hashes a role ID or secret ID with HMAC-SHA256, keyed with the mount's secret salt. Hashing keeps credentials out of
 * storage keys and prevents timing attacks on lookups. The same value has a different hash in each `scope`.
 */
export function hashAppRoleCredential(
  salt: Uint8Array,
  { scope, id }: { readonly scope: string; readonly id: string },
): string {
  return createHmac('sha256', loadSymmetricKey(salt)).update(`${scope}\0${id}`).digest('base64url');
}

/** Prefix of the hashes of imported secret IDs. No other hash contains a colon. */
export const importedHashPrefix = 'imported:';

/** Returns the stored hash of an imported secret ID, given its hex HMAC in the source Vault. */
export function hashImportedSecretId(salt: Uint8Array, sourceHmac: string): string {
  return importedHashPrefix + hashAppRoleCredential(salt, { scope: 'imported', id: sourceHmac });
}

/** Computes the hex HMAC under which Vault stores a secret ID. */
export function computeVaultSecretIdHmac(roleHmacKey: string, secretId: string): string {
  return createHmac('sha256', roleHmacKey).update(secretId).digest('hex');
}

/** Generates a random ID in Vault's format, such as 9f886697-eca4-1ec4-8469-83d0c6d32cb9. */
export function generateRandomId(random: (size: number) => Buffer, size: number): string {
  return formatUuid(random(size));
}
