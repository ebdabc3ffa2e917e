import { createHmac, createSecretKey } from 'node:crypto';
import { formatUuid } from '@lockstep/contract/uuid';

/**
 * Hashes a role ID or secret ID with HMAC-SHA256, keyed with the mount's secret salt. Hashing keeps credentials out of
 * storage keys and prevents timing attacks on lookups. The same value has a different hash in each `scope`.
 */
export function hashAppRoleCredential(
  salt: Uint8Array,
  { scope, id }: { readonly scope: string; readonly id: string },
): string {
  return createHmac('sha256', createSecretKey(salt)).update(`${scope}\0${id}`).digest('base64url');
}

/** Generates a random ID in Vault's format, such as 9f886697-eca4-1ec4-8469-83d0c6d32cb9. */
export function generateRandomId(random: (size: number) => Buffer, size: number): string {
  return formatUuid(random(size));
}
