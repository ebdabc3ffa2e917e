/** State key prefixes of the identity mount. Name lookups are case-insensitive. */

export const entityPrefix = 'entity/';
export const groupPrefix = 'group/';
export const membersPrefix = 'members/';
export const aliasPrefix = 'alias/';

export function entityStorageKey(id: string): string {
  return `${entityPrefix}${id}`;
}

export function groupStorageKey(id: string): string {
  return `${groupPrefix}${id}`;
}

export function aliasStorageKey(id: string): string {
  return `${aliasPrefix}${id}`;
}

/** Returns the index key that maps an entity name to its ID. */
export function entityNameIndexKey(name: string): string {
  return `entity-name/${name.toLowerCase()}`;
}

/** Returns the index key that maps a group name to its ID. */
export function groupNameIndexKey(name: string): string {
  return `group-name/${name.toLowerCase()}`;
}

/** Returns the index key that maps a mount accessor and alias name to the alias ID. */
export function aliasNameIndexKey(alias: {
  readonly mountAccessor: string;
  readonly name: string;
  readonly isGroupAlias: boolean;
}): string {
  return `${alias.isGroupAlias ? 'group' : 'entity'}-known-as/${alias.mountAccessor}/${alias.name}`;
}

/**
 * Returns an alias's key in the case-insensitive name index. That index holds only names that contain capital letters.
 */
export function lowercaseAliasIndexKey(alias: Parameters<typeof aliasNameIndexKey>[0]): string {
  return `folded-${aliasNameIndexKey({ ...alias, name: lowercaseAliasName(alias.name) })}`;
}

/**
 * Returns the index keys to try, in order, when looking up an alias by name. An exact match takes priority, because
 * older data may contain both `Ann` and `ann`.
 */
export function aliasLookupKeys(alias: Parameters<typeof aliasNameIndexKey>[0]): readonly string[] {
  return [
    ...new Set([
      aliasNameIndexKey(alias),
      aliasNameIndexKey({ ...alias, name: lowercaseAliasName(alias.name) }),
      lowercaseAliasIndexKey(alias),
    ]),
  ];
}

/**
 * Lowercases an alias name, but leaves Unicode look-alikes of ASCII letters unchanged. Otherwise the Kelvin sign, for
 * example, would become `k`, and the name could match another user's alias.
 */
export function lowercaseAliasName(name: string): string {
  return name.replaceAll(/\p{Lu}/gu, (upper) =>
    upper.toLowerCase().toUpperCase() === upper ? upper.toLowerCase() : upper,
  );
}

/** Returns the storage key of the list of groups that an entity or group directly belongs to. */
export function groupMembershipsStorageKey(memberId: string): string {
  return `in/${memberId}`;
}

/**
 * Returns the storage key prefix of a group's members. Each entry stores the value that the group's `memberEpoch` had
 * when the member joined (empty for 0). Changing the group's alias increments `memberEpoch`, which invalidates the
 * memberships that logins created earlier.
 */
export function groupMembersPrefix(groupId: string): string {
  return `${membersPrefix}${groupId}/`;
}

export const oidcConfigStorageKey = 'oidc-config';
export const oidcKeyPrefix = 'oidc-key/';
export const oidcRolePrefix = 'oidc-role/';

export function oidcSigningKeyStorageKey(name: string): string {
  return `${oidcKeyPrefix}${name}`;
}

export function oidcRoleStorageKey(name: string): string {
  return `${oidcRolePrefix}${name}`;
}
