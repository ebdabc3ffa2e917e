// An auth method can give one external credential several aliases, each with an entity of its own. A containment blocks only
// the aliases of its entity, and cannot derive the others, so it reports the settings that allow them.
import { isWildcardArn } from '@lockstep/auth/aws/bound-principals';
import { getIdentityConfig } from '@lockstep/auth/aws/identity-config';
import { awsRoles } from '@lockstep/auth/aws/roles';
import { jwtRoles } from '@lockstep/auth/jwt/write-role';
import { kubernetesRoles } from '@lockstep/auth/kubernetes/write-role';
import { findConfig as findLdapConfig } from '@lockstep/auth/ldap/config';
import type { RoleReader } from '@lockstep/auth/roles/find-role';
import { rolePrefix } from '@lockstep/auth/roles/role-name';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { serviceAliasPrefix } from '@lockstep/service/names';

/**
 * Returns why the credential behind an alias may also log in to its mount under another alias, or undefined if it cannot.
 *
 * @param state - The auth mount's state.
 */
export async function explainOtherAliases(
  engine: string,
  state: ReadableState,
  alias: string,
): Promise<string | undefined> {
  if (alias.startsWith(serviceAliasPrefix) && (await state.keys({ prefix: rolePrefix, limit: 2 })).length > 1)
    return "a service's job or pod has another alias in the other roles";
  if (engine === 'aws') return await explainAwsAliases(state, alias);
  if (engine === 'github') return 'a GitHub user can change their user name, which is the alias';
  if (engine === 'ldap' && findLdapConfig({ state }).usernameAsAlias)
    return 'with username_as_alias, each name of a directory entry is an alias';
  if (['jwt', 'oidc'].includes(engine) && (await doRolesDiffer(state, jwtRoles, (role) => role.userClaim)))
    return 'its roles differ in user_claim';
  if (engine === 'kubernetes' && (await doRolesDiffer(state, kubernetesRoles, (role) => role.aliasNameSource)))
    return 'its roles differ in alias_name_source';
  return undefined;
}

async function explainAwsAliases(state: ReadableState, alias: string): Promise<string | undefined> {
  const { iamAlias } = getIdentityConfig(state);
  if (iamAlias === 'full_arn' && alias.includes(':assumed-role/'))
    return 'with iam_alias=full_arn, whoever can assume the IAM role chooses the session name in the alias';
  if (iamAlias !== 'role_id') return undefined;
  const own = await findRole(state, awsRoles, ({ roleId }) => roleId === alias);
  const other =
    own &&
    (await findRole(
      state,
      awsRoles,
      ({ roleId, principalArns }) =>
        roleId !== alias && principalArns.some((a) => own.principalArns.some((b) => covers(a, b) || covers(b, a))),
    ));
  return (
    other && `with iam_alias=role_id, each role is an alias, and the role ${other.name} admits the same IAM principal`
  );
}

function covers(pattern: string, arn: string): boolean {
  return isWildcardArn(pattern) ? arn.startsWith(pattern.slice(0, -1)) : pattern === arn;
}

async function doRolesDiffer<Role>(
  state: ReadableState,
  roles: RoleReader<Role>,
  getSetting: (role: Role) => string,
): Promise<boolean> {
  const settings = new Set<string>();
  return (await findRole(state, roles, (role) => settings.add(getSetting(role)).size > 1)) !== undefined;
}

async function findRole<Role>(
  state: ReadableState,
  roles: RoleReader<Role>,
  matches: (role: Role) => boolean,
): Promise<Role | undefined> {
  for await (const key of scanKeys(state, rolePrefix)) {
    const role = roles.findByKey(state, key);
    if (role !== undefined && matches(role)) return role;
  }
  return undefined;
}
