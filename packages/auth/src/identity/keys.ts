/** State key prefixes of the identity mount. Name lookups are case-insensitive. */

export const entityPrefix = 'entity/';
export const groupPrefix = 'group/';
export const aliasPrefix = 'alias/';

export function entityKey(id: string): string {
  return `${entityPrefix}${id}`;
}

export function groupKey(id: string): string {
  return `${groupPrefix}${id}`;
}

export function aliasKey(id: string): string {
  return `${aliasPrefix}${id}`;
}

/** Returns the index key that maps an entity name to its ID. */
export function entityNameKey(name: string): string {
  return `entity-name/${name.toLowerCase()}`;
}

/** Returns the index key that maps a group name to its ID. */
export function groupNameKey(name: string): string {
  return `group-name/${name.toLowerCase()}`;
}

/** Returns the index key that maps a mount accessor and alias name to the alias ID. */
export function aliasNameKey(alias: {
  readonly mountAccessor: string;
  readonly name: string;
  readonly isGroupAlias: boolean;
}): string {
  return `${alias.isGroupAlias ? 'group' : 'entity'}-known-as/${alias.mountAccessor}/${alias.name}`;
}

/**
 * Returns the case-insensitive index key for an alias whose name contains capital letters. The index exists since log
 * format (fact) version 4.
 */
export function lowercaseAliasIndexKey(alias: Parameters<typeof aliasNameKey>[0]): string {
  return `folded-${aliasNameKey({ ...alias, name: lowercaseAliasName(alias.name) })}`;
}

/**
 * Returns the index keys that may hold an alias's ID. The exact name is first, because older data may have both `Ann`
 * and `ann`.
 */
export function aliasLookupKeys(alias: Parameters<typeof aliasNameKey>[0]): readonly string[] {
  return [
    ...new Set([
      aliasNameKey(alias),
      aliasNameKey({ ...alias, name: lowercaseAliasName(alias.name) }),
      lowercaseAliasIndexKey(alias),
    ]),
  ];
}

/**
 * Lowercases an alias name, except for letters that do not round-trip. Otherwise a look-alike such as the Kelvin sign
 * would become `k` and match another user's alias.
 */
export function lowercaseAliasName(name: string): string {
  return name.replaceAll(/\p{Lu}/gu, (upper) =>
    upper.toLowerCase().toUpperCase() === upper ? upper.toLowerCase() : upper,
  );
}

/** Returns the storage key of the list of groups that an entity or group directly belongs to. */
export function membershipsKey(memberId: string): string {
  return `in/${memberId}`;
}

/**
 * Returns the storage key prefix of a group's members. Each value is the group's membership generation (`memberEpoch`)
 * at the time the member joined; empty means 0.
 */
export function membersPrefix(groupId: string): string {
  return `members/${groupId}/`;
}

export const oidcConfigKey = 'oidc-config';
export const oidcKeyPrefix = 'oidc-key/';
export const oidcRolePrefix = 'oidc-role/';

export function oidcSigningKeyKey(name: string): string {
  return `${oidcKeyPrefix}${name}`;
}

export function oidcRoleKey(name: string): string {
  return `${oidcRolePrefix}${name}`;
}
