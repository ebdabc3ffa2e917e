/** Layout of the identity mount. Names are found whatever their case. */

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

/** Holds the id. */
export function entityNameKey(name: string): string {
  return `entity-name/${name.toLowerCase()}`;
}

/** Holds the id. */
export function groupNameKey(name: string): string {
  return `group-name/${name.toLowerCase()}`;
}

/** Holds the alias's id. */
export function knownAsKey(by: {
  readonly mountAccessor: string;
  readonly name: string;
  readonly isGroupAlias: boolean;
}): string {
  return `${by.isGroupAlias ? 'group' : 'entity'}-known-as/${by.mountAccessor}/${by.name}`;
}

/** Holds the id of an alias whose name has capitals, under the name in lower case. Written since fact version 4. */
export function foldedAliasKey(by: Parameters<typeof knownAsKey>[0]): string {
  return `folded-${knownAsKey({ ...by, name: foldAliasName(by.name) })}`;
}

/** The keys that may hold an alias's id. The exact name is first, because older data may have both `Ann` and `ann`. */
export function aliasLookupKeys(by: Parameters<typeof knownAsKey>[0]): readonly string[] {
  return [...new Set([knownAsKey(by), knownAsKey({ ...by, name: foldAliasName(by.name) }), foldedAliasKey(by)])];
}

/** Folds only reversible case pairs, so that a look-alike such as the Kelvin sign cannot claim another user's entity. */
export function foldAliasName(name: string): string {
  return name.replaceAll(/\p{Lu}/gu, (upper) =>
    upper.toLowerCase().toUpperCase() === upper ? upper.toLowerCase() : upper,
  );
}

/** The groups that an entity, or a group, is in itself. */
export function membershipsKey(memberId: string): string {
  return `in/${memberId}`;
}

/** Members of a group. The value is the group's `memberEpoch` when the member joined, or empty for 0. */
export function membersPrefix(groupId: string): string {
  return `members/${groupId}/`;
}

export const oidcConfigKey = 'oidc-config';
export const oidcKeyPrefix = 'oidc-key/';
export const oidcRolePrefix = 'oidc-role/';

export function oidcKeyKey(name: string): string {
  return `${oidcKeyPrefix}${name}`;
}

export function oidcRoleKey(name: string): string {
  return `${oidcRolePrefix}${name}`;
}
