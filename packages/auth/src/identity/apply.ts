import { encodeCounter } from '@lockstep/contract/counter';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import {
  aliasStorageKey,
  entityStorageKey,
  entityNameIndexKey,
  lowercaseAliasName,
  lowercaseAliasIndexKey,
  groupStorageKey,
  groupNameIndexKey,
  aliasNameIndexKey,
  groupMembershipsStorageKey,
  groupMembersPrefix,
  oidcConfigStorageKey,
  oidcSigningKeyStorageKey,
  oidcRoleStorageKey,
} from './keys.ts';
import {
  type Alias,
  aliasCodec,
  type Entity,
  entityCodec,
  type Group,
  groupCodec,
  type GroupsChanged,
  type IdentityFact,
  type MembersChanged,
  membershipsCodec,
  oidcConfigCodec,
  oidcKeyCodec,
  oidcRoleCodec,
} from './facts.generated.ts';
import { applyHostFact } from './hosts/apply.ts';
import { applyMfaFact } from './mfa/apply.ts';
import { mfaSecretsStorageKey } from './mfa/keys.ts';
import { applyProviderFact, removeSubject } from './provider/apply.ts';
import { applyAccessGrantFact, isAccessGrantFact } from './access-grants/apply.ts';
import { accessRulePrefix, listAccessRequestIds, openAccessRequestPrefix } from './access-grants/records.ts';
import { applyUserInvitationFact } from './user-invitations.ts';

type EntryTime = { readonly timeMs: number };

export function applyIdentityFact(state: WritableState, fact: IdentityFact, at: EntryTime): JsonObject | undefined {
  switch (fact.type) {
    case 'entityStored':
      storeEntity(state, fact);
      return indexAliases(state, fact.aliasIds);
    case 'entityRemoved':
      return removeEntity(state, fact.id);
    case 'aliasStored':
      storeAlias(state, fact);
      return indexAliases(state, [fact.id]);
    case 'aliasRemoved':
      return removeAlias(state, fact.id);
    case 'aliasMetadataUpdated':
      return updateAliasMetadata(state, fact);
    case 'groupStored':
      return storeGroup(state, fact);
    case 'groupRemoved':
      return removeGroup(state, fact.id);
    case 'membersChanged':
      return changeMembers(state, fact);
    case 'groupsChanged':
      return changeGroups(state, fact);
    case 'oidcKeyStored':
      state.put(oidcSigningKeyStorageKey(fact.name), oidcKeyCodec.encode(fact));
      state.wake(oidcSigningKeyStorageKey(fact.name), fact.nextRotationMs);
      return undefined;
    case 'oidcKeyDeleted':
      state.delete(oidcSigningKeyStorageKey(fact.name));
      state.wake(oidcSigningKeyStorageKey(fact.name), undefined);
      return undefined;
    case 'oidcRoleStored':
      state.put(oidcRoleStorageKey(fact.name), oidcRoleCodec.encode(fact));
      return undefined;
    case 'oidcRoleDeleted':
      state.delete(oidcRoleStorageKey(fact.name));
      return undefined;
    case 'oidcConfigStored':
      state.put(oidcConfigStorageKey, oidcConfigCodec.encode(fact));
      return undefined;
    case 'hostStored':
    case 'hostReported':
    case 'hostRemoved':
    case 'hostBarred':
    case 'hostAllowed':
    case 'enrollmentRuleStored':
    case 'enrollmentRuleRemoved':
    case 'silenceCheckScheduled':
      return applyHostFact(state, fact, at.timeMs);
    case 'userInvitationStored':
    case 'userInvitationRemoved':
      return applyUserInvitationFact(state, fact);
    case 'oidcProviderStored':
    case 'oidcClientStored':
    case 'oidcScopeStored':
    case 'oidcAssignmentStored':
    case 'oidcResourceDeleted':
    case 'oidcGrantStored':
    case 'oidcGrantRemoved':
    case 'oidcSubjectImported':
      return applyProviderFact(state, fact);
    default:
      return isAccessGrantFact(fact) ? applyAccessGrantFact(state, fact, at.timeMs) : applyMfaFact(state, fact);
  }
}

function changeMembers(state: WritableState, fact: MembersChanged): undefined {
  for (const memberId of fact.removed) changeGroups(state, { memberId, added: [], removed: [fact.groupId] });
  for (const memberId of fact.added) changeGroups(state, { memberId, added: [fact.groupId], removed: [] });
}

function read<T>(
  state: WritableState,
  key: string,
  codec: { readonly decode: (bytes: Uint8Array) => T },
): T | undefined {
  const stored = state.get(key);
  return stored === undefined ? undefined : codec.decode(stored);
}

function storeEntity(state: WritableState, stored: Entity): undefined {
  const before = read(state, entityStorageKey(stored.id), entityCodec);
  if (before !== undefined && before.name !== stored.name) state.delete(entityNameIndexKey(before.name));
  state.put(
    entityStorageKey(stored.id),
    entityCodec.encode({ ...stored, accessGrantIds: before?.accessGrantIds ?? [] }),
  );
  // Enabling the entity again must not revive a request whose end the leader has not recorded yet.
  if (stored.isDisabled)
    for (const id of listAccessRequestIds(state, stored.id)) state.delete(openAccessRequestPrefix + id);
  state.put(entityNameIndexKey(stored.name), Buffer.from(stored.id));
}

function removeEntity(state: WritableState, id: string): undefined {
  const before = read(state, entityStorageKey(id), entityCodec);
  if (before === undefined) return;
  for (const aliasId of before.aliasIds) dropAlias(state, aliasId);
  leaveAll(state, id);
  state.delete(entityNameIndexKey(before.name));
  state.delete(entityStorageKey(id));
  if (state.get(mfaSecretsStorageKey(id)) !== undefined) state.delete(mfaSecretsStorageKey(id));
  removeSubject(state, id);
}

function storeAlias(state: WritableState, stored: Alias): undefined {
  const before = read(state, aliasStorageKey(stored.id), aliasCodec);
  if (before !== undefined) {
    unindexAlias(state, before);
    if (before.ownerId !== stored.ownerId) unlinkFromOwner(state, before);
  }
  state.put(aliasStorageKey(stored.id), aliasCodec.encode(stored));
  state.put(aliasNameIndexKey(stored), Buffer.from(stored.id));
  linkToOwner(state, stored);
}

/**
 * Adds aliases to the case-insensitive name index. The first alias keeps a name that several share.
 */
function indexAliases(state: WritableState, ids: readonly string[]): undefined {
  for (const id of ids) {
    const stored = read(state, aliasStorageKey(id), aliasCodec);
    if (stored === undefined || stored.name === lowercaseAliasName(stored.name)) continue;
    if (state.get(lowercaseAliasIndexKey(stored)) === undefined)
      state.put(lowercaseAliasIndexKey(stored), Buffer.from(id));
  }
}

function unindexAlias(state: WritableState, stored: Alias): void {
  state.delete(aliasNameIndexKey(stored));
  const id = state.get(lowercaseAliasIndexKey(stored));
  if (id !== undefined && Buffer.from(stored.id).equals(id)) state.delete(lowercaseAliasIndexKey(stored));
}

/** Updates an alias's metadata. Leaves the name index untouched to avoid write conflicts with concurrent logins. */
function updateAliasMetadata(state: WritableState, update: Pick<Alias, 'id' | 'metadata' | 'updatedMs'>): undefined {
  const before = read(state, aliasStorageKey(update.id), aliasCodec);
  if (before === undefined) return;
  const { metadata, updatedMs } = update;
  state.put(aliasStorageKey(update.id), aliasCodec.encode({ ...before, metadata, updatedMs }));
}

function removeAlias(state: WritableState, id: string): undefined {
  const before = read(state, aliasStorageKey(id), aliasCodec);
  if (before === undefined) return;
  dropAlias(state, id);
  unlinkFromOwner(state, before);
}

function dropAlias(state: WritableState, id: string): void {
  const before = read(state, aliasStorageKey(id), aliasCodec);
  if (before === undefined) return;
  unindexAlias(state, before);
  state.delete(aliasStorageKey(id));
}

function linkToOwner(state: WritableState, { id, ownerId, isGroupAlias: isOfGroup }: Alias): void {
  if (isOfGroup) {
    const owner = read(state, groupStorageKey(ownerId), groupCodec);
    if (owner !== undefined) state.put(groupStorageKey(ownerId), groupCodec.encode({ ...owner, aliasId: id }));
    return;
  }
  const owner = read(state, entityStorageKey(ownerId), entityCodec);
  if (owner !== undefined && !owner.aliasIds.includes(id))
    state.put(entityStorageKey(ownerId), entityCodec.encode({ ...owner, aliasIds: [...owner.aliasIds, id] }));
}

function unlinkFromOwner(state: WritableState, { id, ownerId, isGroupAlias: isOfGroup }: Alias): void {
  if (isOfGroup) {
    const owner = read(state, groupStorageKey(ownerId), groupCodec);
    if (owner !== undefined) state.put(groupStorageKey(ownerId), groupCodec.encode({ ...owner, aliasId: '' }));
    return;
  }
  const owner = read(state, entityStorageKey(ownerId), entityCodec);
  if (owner === undefined) return;
  const aliasIds = owner.aliasIds.filter((aliasId) => aliasId !== id);
  state.put(entityStorageKey(ownerId), entityCodec.encode({ ...owner, aliasIds }));
}

function storeGroup(state: WritableState, stored: Group): undefined {
  const before = read(state, groupStorageKey(stored.id), groupCodec);
  if (before !== undefined && before.name !== stored.name) state.delete(groupNameIndexKey(before.name));
  state.put(groupStorageKey(stored.id), groupCodec.encode(stored));
  state.put(groupNameIndexKey(stored.name), Buffer.from(stored.id));
}

/** Deletes a group without scanning its members. Readers ignore memberships of deleted groups. */
function removeGroup(state: WritableState, id: string): undefined {
  const before = read(state, groupStorageKey(id), groupCodec);
  if (before === undefined) return;
  if (before.aliasId !== '') dropAlias(state, before.aliasId);
  leaveAll(state, id);
  state.delete(groupNameIndexKey(before.name));
  state.delete(groupStorageKey(id));
  if (state.get(accessRulePrefix + id) !== undefined) state.delete(accessRulePrefix + id);
}

function readGroupIds(state: WritableState, member: string): readonly string[] {
  return read(state, groupMembershipsStorageKey(member), membershipsCodec)?.groupIds ?? [];
}

function changeGroups(state: WritableState, { memberId, added, removed }: GroupsChanged): undefined {
  const before = readGroupIds(state, memberId);
  const groupIds = new Set(before);
  for (const groupId of removed) {
    state.delete(groupMembersPrefix(groupId) + memberId);
    groupIds.delete(groupId);
  }
  for (const groupId of added) {
    const epoch = read(state, groupStorageKey(groupId), groupCodec)?.memberEpoch ?? 0;
    state.put(groupMembersPrefix(groupId) + memberId, epoch === 0 ? emptyValue : encodeCounter(epoch));
    groupIds.add(groupId);
  }
  if (groupIds.size === 0) state.delete(groupMembershipsStorageKey(memberId));
  else if (removed.length > 0 || groupIds.size > before.length)
    state.put(groupMembershipsStorageKey(memberId), membershipsCodec.encode({ groupIds: [...groupIds] }));
}

function leaveAll(state: WritableState, member: string): void {
  for (const groupId of readGroupIds(state, member)) state.delete(groupMembersPrefix(groupId) + member);
  state.delete(groupMembershipsStorageKey(member));
}
