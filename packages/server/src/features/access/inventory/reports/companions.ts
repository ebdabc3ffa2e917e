import { readAlias } from '@lockstep/auth/identity/read-identity';
import { defaultPolicyName } from '@lockstep/policy/built-in';
import type { Scope } from '../../../../request/scope.ts';
import { listLineage, type ReportContext } from './context.ts';
import { listPoliciesIn } from './policy-uses.ts';
import { iterateCallers } from './recorded-uses.ts';
import { listLogins } from './references.ts';
import {
  iterateEntities,
  iterateGroups,
  iterateTokens,
  listOptionalPolicies,
  listRolePolicies,
  listVariants,
  readRoles,
  resolveGroupAccess,
} from './subjects.ts';

/** The policies that the logins of one auth mount can get. */
interface MountPolicies {
  /** The policies of external groups and directory groups. Any login may get them. */
  readonly shared: Set<string>;
  /** The policies of all roles, except users and AppRoles. Any entity of the mount may log in with such a role. */
  readonly ofRoles: Set<string>;
  /** The policies of each user and AppRole, by its name. Only one entity can log in as each. */
  readonly byLogin: Map<string, readonly string[]>;
}

/**
 * Lists the policies of a namespace that a token has together with the policy `name`, or can get with it by logging in.
 */
export async function listCompanions(context: ReportContext, scope: Scope, name: string): Promise<readonly string[]> {
  const companions = new Set([defaultPolicyName]);
  const pools = new Set<ReadonlySet<string>>();
  /** Adds the companions from a token that has `policies` and may log in with any one role of `mounts`. */
  const add = (policies: readonly string[], mounts: readonly MountPolicies[] = []): void => {
    const hasPolicy = policies.includes(name) || mounts.some(({ shared }) => shared.has(name));
    if (!hasPolicy && !mounts.some(({ ofRoles }) => ofRoles.has(name))) return;
    for (const policy of policies) companions.add(policy);
    for (const { shared, ofRoles } of mounts) pools.add(shared).add(hasPolicy ? ofRoles : shared);
  };
  for (const home of listLineage(context, scope)) {
    const mounts = await readMountPolicies(context, { home, scope }, add);
    for (const mount of mounts.values()) add([], [mount]);
    for await (const entity of iterateEntities(context, home)) {
      const logins = listLogins(context, home, entity);
      const policies = logins.flatMap(
        (one) => mounts.get(one.alias.mountAccessor)?.byLogin.get(one.name.toLowerCase()) ?? [],
      );
      const own = listPoliciesIn(context, scope, { scope: home, entityId: entity.id, policies });
      add(
        own,
        logins.flatMap(({ alias }) => mounts.get(alias.mountAccessor) ?? []),
      );
    }
  }
  for (const subjects of [iterateTokens(context, scope), iterateCallers(context, [scope])])
    for await (const subject of subjects)
      for (const variant of listVariants(subject)) add(listPoliciesIn(context, scope, variant));
  for (const pool of pools) for (const policy of pool) companions.add(policy);
  return [...companions].filter((policy) => policy !== name);
}

/**
 * Returns the policies of `scope` by the accessor of each auth mount of `home`.
 * Passes those of each role and group to `add`.
 */
async function readMountPolicies(
  context: ReportContext,
  { home, scope }: { readonly home: Scope; readonly scope: Scope },
  add: (policies: readonly string[]) => void,
): Promise<ReadonlyMap<string, MountPolicies>> {
  const mounts = new Map<string, MountPolicies>();
  const getMount = (accessor: string): MountPolicies => {
    const mount = mounts.get(accessor) ?? { shared: new Set(), ofRoles: new Set(), byLogin: new Map() };
    mounts.set(accessor, mount);
    return mount;
  };
  for await (const group of iterateGroups(context, home)) {
    const policies = resolveGroupAccess(context, home, group, scope)?.grants.at(-1)?.policies ?? [];
    const alias = readAlias(context.runtime.state(home.mounts.identity), group.aliasId);
    add(policies);
    if (alias !== undefined) for (const policy of policies) getMount(alias.mountAccessor).shared.add(policy);
  }
  if (home.id !== scope.id) return mounts;
  const roles = await readRoles(context, scope);
  for (const role of roles.all) {
    await context.pace();
    const policies = [...listRolePolicies(role), ...(await listOptionalPolicies(context, scope, role))];
    const { shared, ofRoles, byLogin } = getMount(role.mount.accessor);
    const isDirectory = roles.byLogin.has(`${role.mount.id}/`);
    add(policies);
    // No login combines the policies of two owner records.
    if (!role.path.startsWith('auth/')) continue;
    if (!isDirectory && (role.kind === 'user' || 'bind_secret_id' in role.data))
      byLogin.set(role.name.toLowerCase(), policies);
    else
      for (const policy of policies) (role.kind === 'group' || role.kind === 'config' ? shared : ofRoles).add(policy);
  }
  return mounts;
}
