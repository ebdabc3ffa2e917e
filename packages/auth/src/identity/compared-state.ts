// The parts of the identity replies that a conditional write compares. They omit what a login changes.
import { omitFields } from '@lockstep/contract/compared-state';
import { isJsonObject, type JsonObject } from '@lockstep/contract/json';

export const selectAliasState: (alias: JsonObject) => JsonObject = omitFields('metadata', 'last_update_time');

/** An entity's memberships belong to the state of its groups. */
export function selectEntityState(entity: JsonObject): JsonObject {
  const aliases = Array.isArray(entity['aliases']) ? entity['aliases'].filter(isJsonObject) : [];
  const settings = omitFields('group_ids', 'direct_group_ids', 'inherited_group_ids', 'last_update_time')(entity);
  return { ...settings, aliases: aliases.map(selectAliasState) };
}

/** Logins decide which entities an external group has. */
export function selectGroupState(group: JsonObject): JsonObject {
  return group['type'] === 'external' ? omitFields('member_entity_ids')(group) : group;
}
