import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, listField, textField, type FieldValues } from '@lockstep/contract/fields';
import type { Alias, Entity, IdentityFact } from './facts.generated.ts';
import { groupsPerMemberMax } from './limits.ts';
import { readMfaSecrets } from './mfa/records.ts';
import { listDirectGroups, readAlias, readEntity, readStoredGroupIds } from './read-identity.ts';
import { buildEntityRemovals } from './remove-entities.ts';

/** Maximum aliases per entity. */
const aliasesPerEntityMax = 64;
/** Maximum entities that were merged into one. Its containment needs a block for each. */
const mergedIdsPerEntityMax = 128;
import { requireConfirmed } from './unconfirmed-logins.ts';

type MergeInput = FieldValues<typeof entityMergeFields>;

export const entityMergeFields = {
  to_entity_id: textField({
    grantsPolicies: 'indirect',
    description: 'ID of the entity to merge into',
    required: true,
  }),
  from_entity_ids: listField({
    grantsPolicies: 'indirect',
    description: 'IDs of the entities to merge',
    required: true,
    max: aliasesPerEntityMax,
  }),
  conflicting_alias_ids_to_keep: listField({
    description: 'IDs of the aliases to keep if several share a mount; the others are deleted',
    default: [],
    max: aliasesPerEntityMax,
  }),
  force: booleanField({
    description: "Keep the target's MFA secret if a source has one for the same method",
    default: false,
  }),
};

/**
 * Merges source entities into a target entity and deletes the sources. The target receives their aliases, group
 * memberships and MFA secrets. As in Vault, it does not receive their policies.
 */
export function mergeEntities(call: Call, input: MergeInput): Decision<IdentityFact> {
  const { to_entity_id: to, from_entity_ids: from } = input;
  const target = requireEntity(call, to, 'to');
  const merged = [...new Set(from)].map((one) => requireEntity(call, one, 'from'));
  if (merged.some((one) => one.id === to))
    throw new LockstepError('invalid-input', 'to_entity_id should not be present in from_entity_ids');
  // Reject merging a disabled entity into an enabled one, because the disabled user would regain access.
  const disabled = merged.find((one) => one.isDisabled && !target.isDisabled);
  if (disabled !== undefined)
    throw new LockstepError('invalid-input', `entity "${disabled.name}" is disabled: enable it first, or delete it`);
  const all = [target, ...merged];
  for (const one of all) requireConfirmed(one);
  const aliases = all.flatMap((one) => one.aliasIds.map((id) => readAlias(call.state, id)));
  const { retained, dropped } = resolveAliasConflicts(
    aliases.filter((one) => one !== undefined),
    input.conflicting_alias_ids_to_keep,
  );
  if (retained.length > aliasesPerEntityMax)
    throw new LockstepError('invalid-input', `an entity has at most ${aliasesPerEntityMax} aliases`);
  const mergedIds = [...new Set([...target.mergedIds, ...merged.flatMap((one) => [one.id, ...one.mergedIds])])];
  if (mergedIds.length > mergedIdsPerEntityMax)
    throw new LockstepError(
      'invalid-input',
      `at most ${mergedIdsPerEntityMax} entities can be merged into one; move their aliases instead`,
    );
  return {
    facts: [
      { type: 'entityStored', ...target, updatedMs: call.now, mergedIds },
      ...dropped.map((one): IdentityFact => ({ type: 'aliasRemoved', id: one.id })),
      ...retained
        .filter((one) => one.ownerId !== to)
        .map((one): IdentityFact => ({ type: 'aliasStored', ...one, ownerId: to, updatedMs: call.now })),
      ...moveGroups(call, merged, to),
      ...moveMfaSecrets(call, merged, input),
      ...buildEntityRemovals(call.state, 'from_entity_ids', from),
    ],
    reply: {},
  };
}

function moveGroups({ state }: Call, sources: readonly Entity[], memberId: string): readonly IdentityFact[] {
  const present = listDirectGroups(state, memberId);
  const groupIds = new Set(present.map(({ id }) => id));
  for (const source of sources) {
    const newIds = readStoredGroupIds(state, source.id).filter((id) => !groupIds.has(id));
    for (const { id } of listDirectGroups(state, source.id, newIds)) groupIds.add(id);
    if (groupIds.size > Math.max(groupsPerMemberMax, present.length))
      throw new LockstepError('invalid-input', `the merged entity would be in more than ${groupsPerMemberMax} groups`);
  }
  const added = [...groupIds].slice(present.length);
  return added.length === 0 ? [] : [{ type: 'groupsChanged', memberId, added, removed: [] }];
}

function moveMfaSecrets({ state }: Call, sources: readonly Entity[], input: MergeInput): readonly IdentityFact[] {
  const { to_entity_id: entityId } = input;
  const methodIds = new Set(readMfaSecrets(state, entityId).map(({ methodId }) => methodId));
  const facts: IdentityFact[] = [];
  for (const secret of sources.flatMap(({ id }) => readMfaSecrets(state, id))) {
    if (!methodIds.has(secret.methodId)) facts.push({ type: 'mfaSecretStored', ...secret, entityId });
    else if (!input.force)
      throw new LockstepError(
        'invalid-input',
        `several entities have a secret for MFA method "${secret.methodId}"; set force to keep the first, starting with the target's`,
      );
    methodIds.add(secret.methodId);
  }
  return facts;
}

function requireEntity(call: Call, entityId: string, which: 'to' | 'from'): Entity {
  const found = readEntity(call.state, entityId);
  if (found === undefined)
    throw new LockstepError('invalid-input', `entity id to merge ${which} is invalid: no entity has "${entityId}"`);
  return found;
}

/**
 * Selects the aliases that the merged entity keeps, one per auth mount. If a mount has several aliases, `keep` must
 * contain the ID of one of them, or `invalid-input` is thrown.
 */
function resolveAliasConflicts(
  aliases: readonly Alias[],
  keep: readonly string[],
): { readonly retained: readonly Alias[]; readonly dropped: readonly Alias[] } {
  const hasNoConflict = (alias: Alias): boolean =>
    !aliases.some((other) => other.id !== alias.id && other.mountAccessor === alias.mountAccessor);
  const retained = aliases.filter((alias) => hasNoConflict(alias) || keep.includes(alias.id));
  const accessors = new Set(aliases.map((alias) => alias.mountAccessor));
  if (retained.length !== accessors.size) {
    const inConflict = aliases.filter((alias) => !hasNoConflict(alias)).map(({ id, name }) => `${name} (${id})`);
    throw new LockstepError(
      'invalid-input',
      `aliases of the same mount are in conflict: ${inConflict.join(', ')}; list one alias per mount in conflicting_alias_ids_to_keep`,
    );
  }
  return { retained, dropped: aliases.filter((alias) => !retained.includes(alias)) };
}
