// Reads the entity or group that an alias belongs to.
import type { JsonObject } from './fields.ts';
import type { Seen } from './precondition.ts';
import { encodePath, hasStatus, type Requester } from './request.ts';

export type OwnerKind = 'entity' | 'group';

/** Returns the kind of an alias's owner, or undefined if the API path names no alias. */
export function findOwnerKind(path: string): OwnerKind | undefined {
  return (['entity', 'group'] as const).find((kind) => path.startsWith(`identity/${kind}-alias/id/`));
}

/** Returns undefined if the token may not read the owner. */
export async function readOwner(
  request: Requester,
  kind: OwnerKind,
  id: string,
): Promise<Seen<JsonObject> | undefined> {
  try {
    const { data, state } = await request(encodePath(`identity/${kind}/id/${id}`));
    return { value: data, state };
  } catch (error) {
    if (hasStatus(error, 403)) return undefined;
    throw error;
  }
}
