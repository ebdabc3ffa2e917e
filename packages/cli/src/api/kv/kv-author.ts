import type { JsonObject } from '@lockstep/contract/json';

/** Returns who wrote a version, or an empty string. Vault and older versions have only the token's display name. */
export function getAuthorName(createdBy: JsonObject | undefined): string {
  const name = createdBy?.['name'] || createdBy?.['actor'];
  return typeof name === 'string' ? name : '';
}
