import { createHmac, createSecretKey } from 'node:crypto';
import { formatUuid } from '@lockstep/contract/uuid';

/**
 * Hashes an ID for storage, using HMAC-SHA256 keyed with the mount's secret salt. State keys therefore reveal no
 * credentials, and lookup timing reveals nothing about other IDs. `scope` separates role IDs from each role's secret
 * IDs.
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
