// Changes of what credentials depend on: roles, mounts, policies, entities, groups and namespaces.
import type { SeededRandom } from '../../simulator/random.ts';
import { requireOk } from '../world.ts';
import { drawSeconds } from './issue-tokens.ts';
import { expectDropped } from './leases.ts';
import type { Model } from './model.ts';
import { findReason, type Reason, type View } from './oracle.ts';
import { findLock } from './permissions.ts';
import {
  changingPolicies,
  formatCidrs,
  formatPolicy,
  type Group,
  type Issuer,
  isWithin,
  ordinaryCapabilities,
  secretPath,
  templatePaths,
  type Tenant,
  type Terms,
  type Token,
} from './state.ts';

/** The namespace of a change, and its caller unless the model draws one. */
type Scope = { readonly tenant: Tenant; readonly caller?: Token };

/** Writes the role of a mount, or deletes it if there are no terms. */
export async function writeRole(model: Model, scope: Scope, issuer: Issuer, drawn: Terms | undefined): Promise<void> {
  const batch = drawn?.type === 'batch' && { isOrphan: true, isRenewable: false };
  const terms = drawn && { ...drawn, ...batch, maxTtl: drawn.maxTtl && Math.max(drawn.ttl, drawn.maxTtl) };
  const [path, fixed] = findRole(scope.tenant, issuer);
  const isDatabase = issuer === scope.tenant.issuers.database;
  const data = terms && (isDatabase ? { default_ttl: terms.ttl, max_ttl: terms.maxTtl } : formatTokenSettings(terms));
  const write = issuer.role.begin(terms);
  if (terms === undefined) issuer.deletions.push(write);
  await model.send('write-role', {
    ...scope,
    path: `${issuer.path}/${path}`,
    ...(data ? { data: { ...fixed, ...data } } : { operation: 'delete' }),
    writes: [write],
    // Some auth methods refuse a period that their mount does not allow.
    refuses: ({ holds, get }) => holds(get(issuer.isRemoved), (terms?.period ?? 0) > get(issuer.maxTtl)) && 'no-mount',
  });
}

/** The root token writes each role of a namespace. */
export async function writeRoles(model: Model, tenant: Tenant, draw: () => Terms): Promise<void> {
  const scope = { tenant, caller: model.root };
  await Promise.all(Object.values(tenant.issuers).map((issuer) => writeRole(model, scope, issuer, draw())));
}

function findRole({ issuers, login }: Tenant, issuer: Issuer): readonly [path: string, data: object] {
  const database = { db_name: 'pg', creation_statements: `CREATE ROLE "{{name}}" PASSWORD '{{password}}'` };
  return login && issuer === issuers.login ? login.role : ['roles/model', issuer === issuers.database ? database : {}];
}

/** Token roles and the roles of auth methods ignore each other's fields. */
const formatTokenSettings = (terms: Terms): object => ({
  token_ttl: terms.ttl,
  token_max_ttl: terms.maxTtl,
  token_explicit_max_ttl: terms.explicitMaxTtl,
  token_period: terms.period,
  token_type: terms.type,
  token_num_uses: terms.uses,
  token_bound_cidrs: formatCidrs(terms),
  token_policies: terms.policies,
  token_no_default_policy: !terms.hasDefaultPolicy,
  allowed_policies: terms.policies,
  orphan: terms.isOrphan,
  renewable: terms.isRenewable,
});

export async function tune(model: Model, random: SeededRandom, tenant: Tenant, issuer: Issuer): Promise<void> {
  if (tenant.isShared && issuer === tenant.issuers.token) return;
  const path = `${getSystemPath(issuer)}/tune`;
  const data = { max_lease_ttl: 2 * drawSeconds(random) };
  const refuses = (view: View) => view.get(issuer.isRemoved) && 'no-mount';
  await model.send('tune', { tenant, path, data, refuses, writes: [issuer.maxTtl.begin(data.max_lease_ttl)] });
}

export async function unmount(model: Model, tenant: Tenant, issuer: Issuer): Promise<void> {
  const leases = model.leases.filter((lease) => lease.tenant.issuers.database === issuer);
  const request = { tenant, path: getSystemPath(issuer), writes: [issuer.isRemoved.begin(true)] };
  issuer.deletions.push(...request.writes);
  expectDropped(model, requireOk(await model.send('unmount', { ...request, operation: 'delete' })), leases);
}

const getSystemPath = ({ path }: Issuer): string => (path.startsWith('auth/') ? `sys/${path}` : `sys/mounts/${path}`);

const patterns = ['*', 'model-*', 'model-kv/*', 'model-kv/+/a', secretPath, ...templatePaths, 'auth/*', 'sys/*'];

/** Writes or deletes a policy, whose rules may name the paths of descendants. */
export async function writePolicy(model: Model, random: SeededRandom, scope: Scope): Promise<void> {
  const [name, register] = random.pick([...scope.tenant.policies]);
  const prefixes = model.tenants
    .filter((one) => isWithin(one, scope.tenant))
    .map(({ path }) => path.slice(scope.tenant.path.length));
  const rules = Array.from({ length: random.below(5) }, () => [
    random.pick(prefixes) + random.pick(patterns),
    random.pick([['deny'], ['read'], ['create', 'update'], ordinaryCapabilities, [...ordinaryCapabilities, 'sudo']]),
  ]);
  const policy = Object.fromEntries(rules);
  const path = `sys/${random.pick(['policy', 'policies/acl'])}/${name}`;
  const change = rules.length > 0 ? { data: formatPolicy(policy) } : ({ operation: 'delete' } as const);
  await model.send('write-policy', { ...scope, ...change, path, writes: [register.begin(policy)] });
}

const drawPolicies = (random: SeededRandom) =>
  [random.pick(['model-user', 'model-admin']), ...changingPolicies].filter(() => random.chance(0.45));

export async function writeEntity(
  model: Model,
  random: SeededRandom,
  tenant: Tenant,
  disabled: boolean,
): Promise<void> {
  const path = `identity/entity/id/${tenant.ids.entity}`;
  const folder = random.pick(['a', 'a', 'b', '+']);
  const data = { policies: drawPolicies(random), disabled, name: random.pick(['a', 'a', 'b']), metadata: { folder } };
  await model.send('write-entity', { tenant, path, data, writes: [tenant.entity.begin(data)] });
}

/**
 * Writes each field of a group with its own request. Members are of its namespace or an ancestor, and form no cycle.
 */
export async function writeGroup(model: Model, random: SeededRandom, scope: Scope, group: Group): Promise<void> {
  const isForeign = (one: Tenant): boolean => !isWithin(group.tenant, one);
  const draw = () => model.tenants.filter((one) => random.chance(isForeign(one) ? 0.04 : 0.5));
  const write = (field: Exclude<keyof Group, 'id' | 'tenant'>, list: string[], refuses: (view: View) => Reason) => {
    const path = `identity/group/id/${group.id}`;
    const writes = [group[field].begin(list)];
    return model.send('write-group', { ...scope, path, data: { [field]: list }, writes, refuses });
  };
  const entities = draw();
  const groups = draw().map((tenant) => random.pick(tenant.groups));
  const entityIds = entities.flatMap(({ ids }) => [ids.entity, ids.reader]);
  const groupIds = groups.map(({ id }) => id);
  const isInvalid = ({ get }: View) =>
    groups.some((one) => isForeign(one.tenant) || one === group || get(one.member_group_ids).includes(group.id));
  await Promise.all([
    write('policies', drawPolicies(random), () => false),
    write('member_entity_ids', entityIds, () => entities.some(isForeign) && 'foreign-member'),
    write('member_group_ids', groupIds, (view) => isInvalid(view) && 'invalid-subgroup'),
  ]);
}

export async function setLock(model: Model, target: Tenant, isLocked: boolean): Promise<void> {
  await model.send('lock', {
    tenant: model.root.tenant,
    caller: model.root,
    path: `sys/namespaces/api-lock/${isLocked ? 'lock' : 'unlock'}/${target.path.slice(0, -1)}`,
    writes: [target.isLocked.begin(isLocked)],
    refuses: (view) =>
      findReason({
        deleted: view.get(target.isRemoved),
        state: findLock(view, target) !== (isLocked ? undefined : target),
      }),
  });
}

/** Deletes a namespace that has no children. Whether a lock prevents that depends on the caller's rank. */
export async function deleteTenant(model: Model, target: Tenant): Promise<void> {
  const tenant = target.ancestors.at(-1) ?? target;
  const path = `sys/namespaces/${target.path.slice(tenant.path.length, -1)}`;
  const writes = [target.isRemoved.begin(true)];
  const refuses = (view: View) => view.holds(false, view.get(target.isLocked)) && 'locked';
  requireOk(await model.send('delete-namespace', { tenant, path, operation: 'delete', writes, refuses }));
}

/** Sends a request that no caller may send below the root namespace, and one that leaves the caller's namespace. */
export async function intrude(model: Model, random: SeededRandom): Promise<void> {
  const caller = model.pickToken(random, ({ tenant, uses }) => tenant.path && uses === 0);
  const other = random.pick(model.tenants.filter((one) => !isWithin(one, caller.tenant)));
  const read = (...paths: string[]) => ({ operation: 'read', path: random.pick(paths) }) as const;
  const creation = `auth/token/create${random.pick(['', '-orphan', '/model'])}`;
  const forbidden = random.pick([
    read('sys/audit', 'sys/storage/raft/snapshot', 'sys/config/namespace-access'),
    read(`${other.path || '../'}${secretPath}`, `identity/entity/id/${other.ids.entity}`),
    { path: creation, data: random.pick([{ id: 'chosen' }, { entity_alias: 'other' }, { policies: ['root'] }]) },
    { path: 'sys/leases/revoke/authorized', data: { lease_id: 'other' } },
  ]);
  await model.send('intrude', { ...forbidden, tenant: caller.tenant, refuses: () => 'forbidden' });
  const outside = read('sys/mounts', 'sys/internal/ui/mounts/model-kv', 'sys/quotas/usage', secretPath);
  await model.send('intrude', {
    ...(random.chance(0.8) ? outside : { path: 'sys/namespaces/api-lock/lock' }),
    tenant: other,
    caller,
  });
}
