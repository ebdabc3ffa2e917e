import { fieldError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import type { IdentityFact } from './facts.generated.ts';
import { readEntity, readStoredGroupIds } from './read-identity.ts';

/** Maximum total memberships and aliases of the entities that one request deletes or merges. Apply deletes each. */
const removedRelationsMax = 16_384;

/**
 * Returns the facts that remove those of the entities that exist.
 * Throws `invalid-input` for `field` if they are too large.
 */
export function buildEntityRemovals(
  state: Pick<ReadableState, 'get'>,
  field: string,
  ids: readonly string[],
): readonly IdentityFact[] {
  let count = 0;
  return [...new Set(ids)].flatMap((id): readonly IdentityFact[] => {
    const entity = readEntity(state, id);
    if (entity === undefined) return [];
    count += entity.aliasIds.length + readStoredGroupIds(state, id).length;
    if (count > removedRelationsMax)
      throw fieldError(
        field,
        `must have at most ${removedRelationsMax} memberships and aliases in total; select fewer entities`,
      );
    return [{ type: 'entityRemoved', id }];
  });
}
