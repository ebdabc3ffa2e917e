// Translates proposed requests to their effects. Policies and identities are changed by their real handlers, in an overlay. Other
// handlers may call external systems or need secret fields, so their effects are derived from the declarations of their routes.
import type { ImpactReport } from '@lockstep/contract/access-reports';
import type { EngineRoute } from '@lockstep/contract/engine';
import { errorTable, LockstepError } from '@lockstep/contract/errors';
import { listField, parseBoolean } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { RouteMatch } from '@lockstep/contract/route-table';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { resolveKvPath } from '../../../request/kv-path.ts';
import { canonicalizeRequestTarget } from '../../../request/pipeline/1-resolve/canonicalize.ts';
import { descendByPath } from '../../../request/pipeline/1-resolve/resolve-scope.ts';
import type { ResolvedMount } from '../../../request/resolution.ts';
import { resolveMount } from '../../../request/resolve-mount.ts';
import type { Scope } from '../../../request/scope.ts';
import { findGrant, type Grant, listGrantSources } from '../grants.ts';
import { listForwardedPaths, type ReportContext } from './context.ts';
import { hasAcmeClients, listFolders, listObjectTypes, readSettings, hasUndeclaredRoute } from './engine-objects.ts';
import type { Loss } from './evaluate-use.ts';
import { overlayBytesMax } from './limits.ts';
import { simulateServiceChange } from './services.ts';
import { type Change, type Simulation, simulateChange, throwUnevaluated } from './simulate-change.ts';
import { StateOverlay } from '@lockstep/contract/state-overlay';
import { listRolePolicies } from './subjects.ts';

export interface Effect extends Loss {
  /** The index of the change. */
  readonly change: number;
  /** The newest deleted version of a secret whose current version remains. */
  readonly version?: number;
}

/** A change to the policies that a role gives. */
export interface RoleChange {
  readonly change: number;
  readonly added: readonly string[];
  readonly removed: readonly string[];
}

/** The combined effects of a list of changes. The key of an object is its namespace followed by its API path. */
export interface Plan extends Simulation {
  /** The namespaces whose policies or identities change. */
  readonly scopes: Map<string, Scope>;
  /** The deleted mounts and namespaces, by ID. */
  readonly removed: Map<string, Effect>;
  /** The effects on the consumers of an engine's objects. A folder has those of the objects below it. */
  readonly objects: Map<string, Effect>;
  /** The effects on writes to a deleted secret. A key is `update` or `patch`, a space, and the key of the written path. */
  readonly writes: Map<string, Effect>;
  /** The paths and folders whose callers `removed`, `objects` and `writes` may affect. */
  readonly paths: Map<string, { readonly scope: Scope; readonly path: string }>;
  /** The effects on logins, by the key of a role, the ID of an auth mount, or an entity's ID for its child tokens. */
  readonly logins: Map<string, Effect>;
  /** The policy changes, keyed like `logins`. Only the changes under a role's key are certain to apply. */
  readonly roleChanges: Map<string, RoleChange[]>;
  /** The roles after the changes so far. */
  readonly roles: Map<string, Pick<Grant, 'policies' | 'addsDefault'>>;
  readonly unevaluated: ImpactReport['unevaluated'][number][];
}

export interface ChangeInput {
  readonly operation: string;
  readonly namespace: string;
  readonly path: string;
  readonly fields: JsonObject;
}

interface RoutedChange extends Change {
  readonly mount: ResolvedMount;
  readonly match: RouteMatch<EngineRoute>;
}

export async function planChanges(context: ReportContext, inputs: readonly ChangeInput[]): Promise<Plan> {
  const plan: Plan = {
    overlay: new StateOverlay(context.runtime),
    created: new Set(),
    scopes: new Map(),
    removed: new Map(),
    objects: new Map(),
    writes: new Map(),
    paths: new Map(),
    logins: new Map(),
    roleChanges: new Map(),
    roles: new Map(),
    unevaluated: [],
  };
  for (const [index, { operation, namespace, path: given, fields }] of inputs.entries()) {
    await context.pace();
    if (plan.overlay.bytes > overlayBytesMax)
      throw new LockstepError('too-large', `the changes write more than ${overlayBytesMax} bytes; check fewer at once`);
    const segments = `${namespace}/${given}`.split('/').filter((segment) => segment !== '');
    const { scope, path } = descendByPath(context.runtime, context.scope, segments.join('/'));
    if (listFolders(`${path}/`).some((folder) => plan.created.has(scope.path + folder))) continue;
    const { apiPath } = resolveKvPath(context.runtime, scope, path);
    try {
      await addChange(context, plan, {
        index,
        scope,
        path: apiPath,
        fields,
        operation: operation === 'delete' ? operation : 'write',
      });
    } catch (error) {
      const isRefusal = error instanceof LockstepError && errorTable[error.code].http < 500;
      if (!isRefusal) throw error;
      plan.unevaluated.push({ change: index, reason: error.message });
    }
  }
  return plan;
}

const unknownEffect = 'the effect of this change on callers is not known';
const undeclaredRoutes = 'the callers are not evaluated, because a route of this mount does not declare what it uses';
const unknownAcmeClients = 'the requests of ACME clients are not recorded';

async function addChange(context: ReportContext, plan: Plan, change: Change): Promise<void> {
  const { scope, path, operation } = change;
  if (!context.visibility.showsChange(scope, path, operation)) throwUnevaluated('permission denied');
  if (listForwardedPaths(context, scope).some((mount) => path.startsWith(mount)))
    throwUnevaluated('the source Vault serves this mount, and its direct clients are not recorded');
  const mount = resolveMount(context.runtime, scope, operation, path);
  const found = mount?.routes.find(operation, mount.relativePath);
  if (mount === undefined || found?.kind !== 'found')
    return throwUnevaluated(`no route accepts a ${operation} of this path`);
  if (/^(?:sys\/(?:policy|policies\/acl)|identity\/(?:entity|group|(?:entity-|group-)?alias))(?:\/|$)/.test(path)) {
    plan.scopes.set(scope.id, scope);
    return await simulateChange(context, plan, change);
  }
  if (found.match.route.path === 'services/:name' && path.startsWith('sys/')) {
    plan.scopes.set(scope.id, scope);
    return simulateServiceChange(context, plan, change, found.match.parameters['name'] ?? '');
  }
  const { storedPath } = canonicalizeRequestTarget({ operation, path }, mount.view.path, found.match);
  const routed = { ...change, path: storedPath, mount, match: found.match };
  if (path.startsWith('sys/')) return await addSystemChange(context, plan, routed);
  if (path.startsWith('auth/')) await addLoginChange(context, plan, routed);
  else if (mount.engine.inventory?.secrets === undefined) await addObjectChange(context, plan, routed);
  else addSecretChange(context, plan, routed);
  if (hasUndeclaredRoute(mount)) throwUnevaluated(undeclaredRoutes);
}

/** Fields that set lifetimes or descriptions, and so deny no request. */
const harmlessField =
  /^(?:(?:token_|default_|secret_id_)?(?:explicit_)?(?:max_)?ttl|(?:token_|rotation_)?period|display_name)$/;

async function addSystemChange(
  context: ReportContext,
  plan: Plan,
  { scope, path, operation, index, match }: RoutedChange,
): Promise<void> {
  const { runtime } = context;
  if (
    operation === 'write' &&
    /^(?:audit\/|policies\/password\/|events\/webhooks\/|plugins\/catalog\/)|\/tune$/.test(match.route.path)
  )
    return;
  const [, kind] = /^(mounts|auth|namespaces)\/:\w+\*?$/.exec(match.route.path) ?? [];
  if (kind === undefined) throwUnevaluated(unknownEffect);
  const folder = `${path.replace(/^sys\/(?:mounts\/|namespaces\/)?/, '')}/`;
  const child = descendByPath(runtime, scope, folder);
  const namespace = child.path === '' && child.scope.id !== scope.id ? child.scope : undefined;
  const id = (kind === 'namespaces' ? namespace : readMountTable(runtime.state(scope.mounts.system)).byPath.get(folder))
    ?.id;
  const mount = resolveMount(runtime, scope, 'read', folder);
  const isFree = child.scope.id === scope.id && mount === undefined;
  if (operation === 'write' && isFree) plan.created.add(scope.path + folder);
  if (operation === 'write' || id === undefined) return;
  plan.removed.set(id, { change: index, isCertain: true, reason: `${folder} is deleted` });
  plan.paths.set(scope.path + folder, child);
  if (mount !== undefined && (await hasAcmeClients(context, scope, mount))) throwUnevaluated(unknownAcmeClients);
}

function addSecretChange({ runtime, call, notes }: ReportContext, plan: Plan, change: RoutedChange): void {
  const { scope, mount, match, operation, fields, index } = change;
  const name = match.parameters['path'] ?? '';
  const path = `${mount.view.path}${listObjectTypes(mount)[0]?.folder}${name}`;
  const [section] = mount.engine.kind === 'kv' ? match.route.path.split('/') : ['data'];
  if (operation === 'write' && section !== 'delete' && section !== 'destroy') {
    if (section === 'data') plan.objects.delete(scope.path + path);
    else if ('cas_required' in fields || 'delete_version_after' in fields) throwUnevaluated(unknownEffect);
    return;
  }
  if (operation === 'write')
    notes.add('Readers of a later version are omitted, even if they also request a deleted one by its number.');
  const current = mount.engine.inventory?.secrets?.findSummary(runtime.state(mount.view.id), name, call.now);
  if (current === undefined) return;
  const versions = parseNames('versions', fields).map(Number);
  const isCertain = operation === 'delete' || versions.includes(current.version);
  const reason = isCertain ? 'the secret is deleted' : 'an older version of the secret is deleted';
  const version = Math.max(plan.objects.get(scope.path + path)?.version ?? 0, ...versions);
  addObjectEffect(plan, scope.path + path, { change: index, isCertain, reason, ...(isCertain ? {} : { version }) });
  // If only one route uses secrets, the uses of its path suffice.
  const searched = mount.engine.routes.filter(({ uses }) => uses !== undefined).length > 1 ? mount.view.path : path;
  plan.paths.set(scope.path + searched, { scope, path: searched });
  const keepsMetadata = mount.engine.kind === 'kv' && section !== 'metadata';
  for (const route of isCertain ? mount.engine.routes : []) {
    const written = mount.view.path + route.path.replace(':path*', () => name);
    const isPatch = route.operation === 'patch';
    const needsSecret = keepsMetadata ? isPatch && written === path : isPatch || route.exists !== undefined;
    if (!needsSecret || !route.path.endsWith(':path*')) continue;
    plan.writes.set(`${isPatch ? 'patch' : 'update'} ${scope.path}${written}`, { change: index, isCertain, reason });
    plan.paths.set(scope.path + written, { scope, path: written });
  }
}

async function addObjectChange(context: ReportContext, plan: Plan, change: RoutedChange): Promise<void> {
  const { scope, path, mount, match, operation, fields, index } = change;
  if (!listObjectTypes(mount).some(({ folder }) => match.route.path.replace(/:\w+$/, '') === folder))
    throwUnevaluated(hasUndeclaredRoute(mount) ? undeclaredRoutes : unknownEffect);
  const changed = Object.keys(fields).find((name) => !harmlessField.test(name));
  const isCertain = operation === 'delete';
  if ((!isCertain && changed === undefined) || (await readSettings(context, scope, path)) === undefined) return;
  const reason = isCertain ? `${path} is deleted` : `${changed} changes, and parameters are not recorded`;
  addObjectEffect(plan, scope.path + path, { change: index, isCertain, reason });
  plan.paths.set(scope.path + mount.view.path, { scope, path: mount.view.path });
  if (await hasAcmeClients(context, scope, mount)) throwUnevaluated(unknownAcmeClients);
}

function addObjectEffect({ objects }: Plan, key: string, effect: Effect): void {
  addEffect(objects, key, effect);
  for (const folder of listFolders(key)) objects.set(folder, { ...effect, isCertain: false });
}

function addEffect(effects: Map<string, Effect>, key: string, effect: Effect): void {
  if (effects.get(key)?.isCertain !== true) effects.set(key, effect);
}

async function addLoginChange(context: ReportContext, plan: Plan, change: RoutedChange): Promise<void> {
  const { scope, mount, match, operation, fields, index } = change;
  const source = listGrantSources(mount.engine).find(({ read }) => `${match.route.path}/`.startsWith(`${read.path}/`));
  if (source === undefined && mount.engine === context.runtime.tokenEngine) throwUnevaluated(unknownEffect);
  const setting = source === undefined ? '' : match.route.path.slice(source.read.path.length);
  if (/^\/(?:custom-)?secret-id$/.test(setting)) return;
  const path = change.path.slice(0, change.path.length - setting.length);
  const role = source && (await findGrant(context.runtime, scope, context.call, path));
  // A directory's users can log in without a user record in the mount, and their groups are not recorded.
  const isDirectory = listGrantSources(mount.engine).some(({ kind }) => kind === 'config');
  const isShared = source === undefined || (isDirectory && (source.kind !== 'user' || role === undefined));
  const key = isShared ? mount.view.id : getRoleKey(scope, path);
  const note = (isCertain: boolean, reason: string): void =>
    addEffect(plan.logins, key, { change: index, isCertain, reason });
  if (operation === 'delete' && source?.kind !== 'group' && setting !== '/policies')
    note(!isShared && !isDirectory && setting === '', `${change.path} is deleted`);
  const before = plan.roles.get(getRoleKey(scope, path)) ?? role ?? { policies: [], addsDefault: false };
  let { policies, addsDefault } =
    operation === 'delete' && (isDirectory || setting === '/policies') ? { ...before, policies: [] } : before;
  const specs = match.route.fields;
  for (const name of Object.keys(fields).filter((one) => !((specs[one]?.aliasOf ?? '') in fields))) {
    if (name === 'token_no_default_policy') addsDefault = !parseBoolean(name, fields[name] ?? false);
    else if (specs[name]?.grantsPolicies === 'names' && (role?.policyGlobs.length ?? 0) === 0)
      policies = parseNames(name, fields);
    else if (!harmlessField.test(name)) note(false, `${name} changes, and what a login presents is not recorded`);
  }
  const [had, has] = [listRolePolicies(before), listRolePolicies({ policies, addsDefault })];
  const [added, removed] = [has.filter((name) => !had.includes(name)), had.filter((name) => !has.includes(name))];
  if (added.some((name) => name.includes('{{'))) note(false, 'its policies depend on claims, which are not recorded');
  plan.roles.set(getRoleKey(scope, path), { policies, addsDefault });
  plan.roleChanges.set(key, [...(plan.roleChanges.get(key) ?? []), { change: index, added, removed }]);
}

export function getRoleKey(scope: Scope, path: string): string {
  return scope.path + path.toLowerCase();
}

const nameList = listField({ description: 'Names', default: [] });

function parseNames(field: string, fields: JsonObject): readonly string[] {
  return nameList.parse(field, fields[field] ?? []).map((name) => name.toLowerCase());
}
