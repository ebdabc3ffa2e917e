// A login's alias is the role ID, or `ROLE/VALUE` if the role sets `alias_from_metadata`.
// The role's name keeps the issuer of a secret ID from selecting an entity of another role.
import { LoginFailedError } from '@lockstep/contract/login-failure';
import type { ReadableState } from '@lockstep/contract/state';
import type { AppRole, MetadataPair } from './facts.generated.ts';
import { appRoles, findRoleByRoleId } from './find-role.ts';
import { formatMetadataAlias } from '../roles/role-name.ts';

/** Returns the alias of a secret ID's logins, or undefined if its metadata lacks the value that the role needs. */
export function findAliasName(role: AppRole, metadata: readonly MetadataPair[]): string | undefined {
  if (role.aliasFromMetadata === '') return role.roleId;
  const value = metadata.find(({ key }) => key === role.aliasFromMetadata)?.value ?? '';
  return /^[\w.@-]{1,128}$/.test(value) ? formatMetadataAlias(role.name, value) : undefined;
}

/** Describes the value that {@link findAliasName} needs. */
export function describeAliasRule({ aliasFromMetadata }: AppRole): string {
  return `must set "${aliasFromMetadata}" to at most 128 letters, digits, "_", ".", "@" and "-", because of the role's alias_from_metadata`;
}

/** Refuses a login whose secret ID names no alias, or whose alias could also be that of another role. */
export function requireOwnAlias(
  state: ReadableState,
  { role, salt }: { readonly role: AppRole; readonly salt: Uint8Array },
  metadata: readonly MetadataPair[],
): void {
  const refuse = (reason: string): Error => new LoginFailedError('denied', 'permission denied', reason);
  const name = findAliasName(role, metadata);
  if (name === undefined) throw refuse(`the secret ID's metadata ${describeAliasRule(role)}`);
  if (role.aliasFromMetadata !== '') {
    const other = findRoleByRoleId(state, { salt, roleId: name });
    if (other !== undefined && other.uid !== role.uid) throw refuse(`the alias is the ID of the role "${other.name}"`);
    return;
  }
  const prefix = /^([\w.-]{1,512})\//.exec(name)?.[1];
  const other = prefix === undefined ? undefined : appRoles.find(state, prefix);
  if (other !== undefined && other.aliasFromMetadata !== '')
    throw refuse(`the role ID has the form of an alias of the role "${other.name}"; change it`);
}
