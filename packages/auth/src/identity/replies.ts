import type { Call } from '@lockstep/contract/engine';
import { type JsonObject, nullIfEmpty } from '@lockstep/contract/json';
import { listAllNames } from '@lockstep/contract/scan-keys';
import { filterYielding } from '@lockstep/contract/work-budget';
import type { Alias, Entity, Group, Pair } from './facts.generated.ts';
import { groupMembersPrefix } from './keys.ts';
import {
  listDirectGroups,
  resolveIdentity,
  isCurrentGroupMember,
  readAlias,
  readEntity,
  readGroup,
} from './read-identity.ts';
import { ignoreConflicts } from '@lockstep/contract/read-set';

const formatRfc3339 = (ms: number): string => new Date(ms).toISOString();
const formatMetadata = (pairs: readonly Pair[]): JsonObject | null =>
  pairs.length === 0 ? null : Object.fromEntries(pairs.map(({ key, value }) => [key, value]));

/** Returns the path and type of an auth mount, or empty strings if it no longer exists. */
function describeMount(call: Call, accessor: string): { readonly mount_path: string; readonly mount_type: string } {
  const mount = call.cluster.loginMount(accessor);
  return { mount_path: mount?.path ?? '', mount_type: mount?.kind ?? '' };
}

/** Returns the short form of an alias for list responses. */
function summarizeAlias(call: Call, { id, name, mountAccessor }: Alias): JsonObject {
  return { id, name, mount_accessor: mountAccessor, ...describeMount(call, mountAccessor) };
}

export function formatAlias(call: Call, alias: Alias): JsonObject {
  return {
    ...describeMount(call, alias.mountAccessor),
    namespace_id: call.namespace.id,
    id: alias.id,
    canonical_id: alias.ownerId,
    name: alias.name,
    mount_accessor: alias.mountAccessor,
    metadata: formatMetadata(alias.metadata),
    custom_metadata: formatMetadata(alias.customMetadata),
    creation_time: formatRfc3339(alias.createdMs),
    last_update_time: formatRfc3339(alias.updatedMs),
    local: false,
    merged_from_canonical_ids: null,
  };
}

export function formatEntity(call: Call, entity: Entity): JsonObject {
  const isEnabled = (accessor: string): boolean => call.cluster.loginMount(accessor) !== undefined;
  const groups = resolveIdentity(call.state, entity.id, isEnabled)?.groups.map(({ id }) => id) ?? [];
  const direct = new Set(listDirectGroups(call.state, entity.id).map(({ id }) => id));
  return {
    id: entity.id,
    name: entity.name,
    aliases: entity.aliasIds
      .map((id) => readAlias(call.state, id))
      .filter((alias) => alias !== undefined)
      .map((alias) => formatAlias(call, alias)),
    creation_time: formatRfc3339(entity.createdMs),
    last_update_time: formatRfc3339(entity.updatedMs),
    disabled: entity.isDisabled,
    metadata: formatMetadata(entity.metadata),
    policies: entity.policies,
    merged_entity_ids: nullIfEmpty(entity.mergedIds),
    group_ids: groups,
    direct_group_ids: groups.filter((id) => direct.has(id)),
    inherited_group_ids: groups.filter((id) => !direct.has(id)),
    namespace_id: call.namespace.id,
  };
}

/** Returns an entity's `key_info` entry for list responses. */
export function summarizeEntity(call: Call, { name, aliasIds }: Entity): JsonObject {
  const aliases = aliasIds.map((id) => readAlias(call.state, id)).filter((alias) => alias !== undefined);
  return { name, ...(aliases.length === 0 ? {} : { aliases: aliases.map((alias) => summarizeAlias(call, alias)) }) };
}

/** Returns a group's `key_info` entry for list responses. */
export async function summarizeGroup(call: Call, group: Group): Promise<JsonObject> {
  const members = await listMemberIds(call, group);
  const alias = group.aliasId === '' ? undefined : readAlias(call.state, group.aliasId);
  return {
    name: group.name,
    num_member_entities: (await selectMembers(call, members, 'entity')).length,
    num_parent_groups: listDirectGroups(call.state, group.id).length,
    ...(alias === undefined ? {} : { alias: summarizeAlias(call, alias) }),
  };
}

type MemberKind = 'entity' | 'group';

/**
 * Returns whether an ID is an entity or a group, of this namespace or an ancestor. Returns undefined if it is neither.
 */
export function getMemberKind(call: Call, id: string): MemberKind | undefined {
  if (readEntity(call.state, id) !== undefined) return 'entity';
  return readGroup(call.state, id) === undefined ? call.cluster.findAncestorIdentity(id) : 'group';
}

/** Returns the IDs of a group's direct members. */
export async function listMemberIds(call: Call, group: Group): Promise<readonly string[]> {
  const ids = await listAllNames(call.state, groupMembersPrefix(group.id));
  return await filterYielding(ids, (id) => isCurrentGroupMember(call.state, group, id));
}

export function selectMembers(call: Call, ids: readonly string[], kind: MemberKind): Promise<readonly string[]> {
  return filterYielding(ids, (id) => getMemberKind(call, id) === kind);
}

export async function formatGroup(call: Call, group: Group): Promise<JsonObject> {
  const untracked = {
    ...call,
    state: ignoreConflicts(call.state, "a write of a group's members also writes the group"),
  };
  const members = await listMemberIds(untracked, group);
  const entityIds = await selectMembers(untracked, members, 'entity');
  const groupIds = await selectMembers(untracked, members, 'group');
  const alias = group.aliasId === '' ? undefined : readAlias(call.state, group.aliasId);
  return {
    id: group.id,
    name: group.name,
    type: group.isExternal ? 'external' : 'internal',
    alias: alias === undefined ? {} : formatAlias(call, alias),
    creation_time: formatRfc3339(group.createdMs),
    last_update_time: formatRfc3339(group.updatedMs),
    modify_index: group.revision,
    metadata: formatMetadata(group.metadata),
    policies: nullIfEmpty(group.policies),
    member_entity_ids: nullIfEmpty(entityIds),
    member_group_ids: nullIfEmpty(groupIds),
    parent_group_ids: nullIfEmpty(listDirectGroups(call.state, group.id).map(({ id }) => id)),
    namespace_id: call.namespace.id,
  };
}
