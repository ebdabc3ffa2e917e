import { createHmac, createSecretKey } from 'node:crypto';
import { formatUuid } from '@lockstep/contract/uuid';

/**
 * How an id is known in the state: HMAC-SHA256 under the mount's secret salt. So a stolen disk or a list gives nothing to log in with, and
 * a look-up tells nothing, by time either, about any other id. `of` keeps role ids and each role's secret ids apart.
 */
export function idHash(salt: Uint8Array, { of, id }: { readonly of: string; readonly id: string }): string {
  return createHmac('sha256', createSecretKey(salt)).update(`${of}\0${id}`).digest('base64url');
}

/** In the form of Vault's: 9f886697-eca4-1ec4-8469-83d0c6d32cb9. */
export function drawId(random: (size: number) => Buffer, size: number): string {
  return formatUuid(random(size));
}
