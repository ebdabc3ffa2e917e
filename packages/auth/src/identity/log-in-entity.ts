import type { Call, LoginGrant } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import { generateUuid } from '@lockstep/contract/uuid';
import type { IdentityFact, Pair } from './facts.generated.ts';
import { groupsPerMemberMax } from './limits.ts';
import { findAliasByName, listDirectGroups, readAlias, readEntity, readGroup } from './read-identity.ts';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import { ignoreConflicts } from '@lockstep/contract/read-set';

/** The entity that a login maps to, and the facts that create or update it. */
export interface ResolvedLoginEntity {
  /** ID of the user's entity. Empty if the auth method supplied no alias. */
  readonly entityId: string;
  /** True if `facts` create the entity. */
  readonly isNew: boolean;
  readonly facts: readonly IdentityFact[];
}

/**
 * Finds the entity for a login, or creates one on first login. Updates the entity's external groups to match the groups
 * reported by the auth method.
 *
 * @throws {LockstepError} `denied` if the entity is disabled.
 */
export function resolveLoginEntity(options: {
  readonly state: Pick<ReadableState, 'get'>;
  readonly mountAccessor: string;
  readonly login: Pick<LoginGrant, 'alias' | 'groups'>;
  readonly now: number;
  readonly random: Call['random'];
}): ResolvedLoginEntity {
  const { state, mountAccessor, login, now, random } = options;
  if (login.alias === undefined) return { entityId: '', isNew: false, facts: [] };
  const { name } = login.alias;
  const metadata = toMetadataPairs(login.alias.metadata);
  const aliases = ignoreConflicts(state, 'any login may update the metadata, and a new owner changes the entity too');
  const existing = findAliasByName(state, { mountAccessor, name, isGroupAlias: false }, aliases);
  if (login.alias.isCaseSensitive === true && existing !== undefined && existing.name !== name)
    throw new LoginFailedError(
      'denied',
      'permission denied',
      `the name differs only in case from the alias ${existing.id}`,
    );
  const entityId = existing?.ownerId ?? generateUuid(random);
  const facts: IdentityFact[] = [];
  if (existing === undefined)
    facts.push(...buildNewEntityFacts({ entityId, mountAccessor, name, metadata, now, random }));
  else if (readEntity(state, entityId)?.isDisabled === true)
    throw new LoginFailedError('denied', 'permission denied', `the entity ${entityId} is disabled`);
  else if (JSON.stringify(existing.metadata) !== JSON.stringify(metadata))
    facts.push({ type: 'aliasMetadataUpdated', id: existing.id, metadata, updatedMs: now });
  facts.push(...diffExternalGroupMemberships(state, { mountAccessor, groups: login.groups, entityId }));
  return { entityId, isNew: existing === undefined, facts };
}

function buildNewEntityFacts(options: {
  readonly entityId: string;
  readonly mountAccessor: string;
  readonly name: string;
  readonly metadata: readonly Pair[];
  readonly now: number;
  readonly random: Call['random'];
}): readonly IdentityFact[] {
  const { entityId, mountAccessor, name, metadata, now, random } = options;
  const times = { createdMs: now, updatedMs: now };
  const entity = {
    name: `entity_${random(8).toString('hex')}`,
    metadata: [],
    policies: [],
    isDisabled: false,
    teamOrigin: undefined,
  };
  const alias = { name, mountAccessor, ownerId: entityId, metadata, customMetadata: [], isGroupAlias: false };
  return [
    { type: 'entityStored', id: entityId, ...entity, ...times, mergedIds: [], accessGrantIds: [], aliasIds: [] },
    { type: 'aliasStored', id: generateUuid(random), ...alias, ...times },
  ];
}

/** Returns facts that update an entity's external group memberships to match the groups reported by one auth mount. */
export function diffExternalGroupMemberships(
  state: Pick<ReadableState, 'get'>,
  options: { readonly mountAccessor: string; readonly groups: readonly string[]; readonly entityId: string },
): readonly Extract<IdentityFact, { readonly type: 'groupsChanged' }>[] {
  const { mountAccessor, entityId } = options;
  const aliases = ignoreConflicts(
    state,
    'a login may report thousands of names, and a changed alias changes its group',
  );
  const reportedIds = [...new Set(options.groups)]
    .flatMap((name) => findAliasByName(aliases, { mountAccessor, name, isGroupAlias: true }) ?? [])
    // Ignore stale group aliases. Older releases did not delete an alias when its group stopped using it.
    .filter(({ id, ownerId }) => readGroup(state, ownerId)?.aliasId === id)
    .map(({ ownerId }) => ownerId);
  const reported = new Set(reportedIds);
  // Reject the login instead of ignoring the extra groups, because one of them may carry a deny policy.
  if (reported.size > groupsPerMemberMax)
    throw new LockstepError('failed-precondition', `a login may match at most ${groupsPerMemberMax} group aliases`);
  const present = listDirectGroups(state, entityId).filter((group) => group.isExternal);
  const mountGroups = present.filter(({ aliasId }) => readAlias(aliases, aliasId)?.mountAccessor === mountAccessor);
  const presentIds = new Set(present.map(({ id }) => id));
  const added = [...reported].filter((id) => !presentIds.has(id));
  const removed = mountGroups.map(({ id }) => id).filter((id) => !reported.has(id));
  return added.length + removed.length === 0 ? [] : [{ type: 'groupsChanged', memberId: entityId, added, removed }];
}

export function toMetadataPairs(metadata: { readonly [key: string]: string }): readonly Pair[] {
  return Object.entries(metadata)
    .map(([key, value]) => ({ key, value }))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
}
