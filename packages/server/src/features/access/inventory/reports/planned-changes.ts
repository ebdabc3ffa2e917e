// Translates proposed requests to their effects. Policies and identities are changed by their real handlers, in an
// overlay. Other handlers may call external systems or need secret fields, so their effects are derived from the
// declarations of their routes.
import { isDeepStrictEqual } from 'node:util';
import { isBarredByRemoval, readEnrollmentRule, readHost } from '@lockstep/auth/identity/hosts/records';
import { errorTable, LockstepError } from '@lockstep/contract/errors';
import { listField, parseBoolean } from '@lockstep/contract/fields';
import type { RouteDeclaration } from '@lockstep/contract/inventory';
import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import { resolveKvPath } from '../../../../request/routing/kv-path.ts';
import { canonicalizeRequestTarget } from '../../../../request/routing/canonicalize.ts';
import { descendByPath } from '../../../../request/routing/resolve-scope.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { Scope } from '../../../../request/scope.ts';
import { findGrant, listGrantSources } from '../grants.ts';
import { listForwardedPaths, type ReportContext } from './context.ts';
import { hasAcmeClients, listFolders, listObjectTypes, readSettings, hasUndeclaredRoute } from './engine-objects.ts';
import { changesPerReportMax } from './limits.ts';
import { isNewOwner, simulateServiceChange } from './services.ts';
import { type Change, simulateChange, throwUnevaluated } from './simulate-change.ts';
import { StateOverlay } from '@lockstep/contract/state-overlay';
import { listRolePolicies } from './subjects.ts';
import { getNodeKey } from '../../../../request/access-edges.ts';
import { addMountChange, unknownAcmeClients } from './mount-changes.ts';
import { completeOwnerChange } from './owner-impact.ts';
import { addEffect, type Effect, type Plan, type RoutedChange, type Stage } from './plan.ts';

/** Maximum size of the records that the changes of one report write in memory. Each change copies its whole record. */
const overlayBytesMax = 32 * 1024 * 1024;

export interface ChangeInput {
  readonly operation: string;
  readonly namespace: string;
  readonly path: string;
  readonly fields: JsonObject;
}

export async function planChanges(context: ReportContext, inputs: readonly ChangeInput[]): Promise<Plan> {
  const plan: Plan = {
    overlay: new StateOverlay(context.runtime),
    created: new Set(),
    scopes: new Map(),
    removed: new Map(),
    removedHosts: new Map(),
    affected: new Map(),
    dropped: new Map(),
    objects: new Map(),
    replaced: new Map(),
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
      if (operation !== 'delete' && (await addMove(context, plan, { index, scope, path, fields, operation: 'write' })))
        continue;
      await addChange(context, plan, {
        index,
        scope,
        path: apiPath,
        fields,
        operation: operation === 'delete' ? operation : 'write',
        isWholeBody: operation === 'replace',
      });
    } catch (error) {
      const isRefusal = error instanceof LockstepError && errorTable[error.code].http < 500;
      if (!isRefusal) throw error;
      plan.unevaluated.push({ change: index, reason: error.message });
    }
  }
  return plan;
}

/** Plans a KV move as the removal of its secrets. Returns false for any other write. */
async function addMove(context: ReportContext, plan: Plan, change: Change): Promise<boolean> {
  const { scope, path, fields } = change;
  const { secret, apiPath } = resolveKvPath(context.runtime, scope, path);
  if (secret === undefined || apiPath === path || !('to' in fields) || !path.startsWith(`${secret.mount.path}move/`))
    return false;
  const { mount, catalog } = secret;
  const source = secret.name.slice('move/'.length);
  const isFolder = parseBoolean('recursive', fields['recursive'] ?? false);
  const toRemoval = (name: string): Change => ({
    ...change,
    operation: 'delete',
    path: `${mount.path}metadata/${name}`,
    fields: {},
  });
  // The result must not reveal whether a hidden folder is empty.
  if (isFolder) requireEvaluable(context, toRemoval(`${source}/*`));
  const pages = isFolder ? catalog.iterateNames(context.runtime.state(mount.id), `${source}/`) : [[source]];
  for await (const names of pages)
    for (const name of names) {
      await context.pace();
      if (plan.objects.size > changesPerReportMax) throwUnevaluated('the changes move too many secrets');
      await addChange(context, plan, toRemoval(name));
    }
  return true;
}

const unknownEffect = 'the effect of this change on callers is not known';
const undeclaredRoutes = 'the callers are not evaluated, because a route of this mount does not declare what it uses';

function requireEvaluable(context: ReportContext, { scope, path, operation }: Change): void {
  if (!context.visibility.showsChange(scope, path, operation)) throwUnevaluated('permission denied');
  if (listForwardedPaths(context, scope).some((mount) => path.startsWith(mount)))
    throwUnevaluated('the source Vault serves this mount, and its direct clients are not recorded');
}

async function addChange(context: ReportContext, plan: Plan, change: Change): Promise<void> {
  const { scope, path, operation } = change;
  requireEvaluable(context, change);
  const mount = resolveMount(context.runtime, scope, operation, path);
  const found = mount?.routes.find(operation, mount.relativePath);
  if (mount === undefined || found?.kind !== 'found')
    return throwUnevaluated(`no route accepts a ${operation} of this path`);
  const { route, parameters } = found.match;
  const changes = route.changes ?? (isConsumer(mount, route) ? 'nothing' : undefined);
  if (changes === 'nothing' || isNewOwner(context, change) || isNewEnrollmentRule(context, change)) return;
  plan.affected.set(scope.id, scope);
  if (operation === 'delete') plan.dropped.set(getNodeKey({ kind: 'path', scope, name: path }), ['']);
  if (changes === 'permissions' || changes === 'service') plan.scopes.set(scope.id, scope);
  if (changes === 'permissions') return await simulateChange(context, plan, completeOwnerChange(plan, change));
  if (changes === 'service') return simulateServiceChange(context, plan, change, parameters['name'] ?? '');
  const { storedPath } = canonicalizeRequestTarget({ operation, path }, mount.view.path, found.match);
  const routed = { ...change, path: storedPath, mount, match: found.match };
  if (changes === 'host') return addHostRemoval(context, plan, routed);
  if (changes !== undefined) return await addMountChange(context, plan, routed);
  if (path.startsWith('sys/')) throwUnevaluated(unknownEffect);
  await addEngineChange(context, plan, routed);
}

function isNewEnrollmentRule({ runtime }: ReportContext, { scope, path }: Change): boolean {
  const [, group] = /^sys\/enrollment-rules\/([^/]+)$/.exec(path) ?? [];
  return group !== undefined && readEnrollmentRule(runtime.state(scope.mounts.identity), group) === undefined;
}

async function addEngineChange(context: ReportContext, plan: Plan, change: RoutedChange): Promise<void> {
  const { mount } = change;
  const { known = [], unknown: [mistyped] = [] } = Object.groupBy(Object.entries(change.fields), ([name]) =>
    isUnknownField(change, name) ? 'unknown' : 'known',
  );
  const effective = { ...change, fields: Object.fromEntries(known) };
  if (change.path.startsWith('auth/')) await addLoginChange(context, plan, effective);
  else if (mount.engine.inventory?.secrets === undefined) await addObjectChange(context, plan, effective);
  else addSecretChange(context, plan, effective);
  if (hasUndeclaredRoute(mount)) throwUnevaluated(undeclaredRoutes);
  if (mistyped !== undefined) throwUnevaluated(`there is no field "${mistyped[0]}"`);
}

/** Reports whether a write would ignore a field with a warning. A secret's fields can have any name. */
function isUnknownField({ mount: { engine }, match: { route }, path }: RoutedChange, name: string): boolean {
  if (engine.inventory?.secrets !== undefined || Object.hasOwn(route.fields, name)) return false;
  if (Object.values(route.fields).some(({ type }) => type === 'body')) return false;
  return !(engine.vaultFields ?? []).some((rule) => rule.fields.includes(name) && rule.path.test(path));
}

function addHostRemoval(
  { runtime, notes }: ReportContext,
  plan: Plan,
  { scope, match, fields, index }: RoutedChange,
): void {
  const name = typeof fields['name'] === 'string' ? fields['name'] : '';
  const state = runtime.state(scope.mounts.identity);
  const host = readHost(state, name);
  if (host === undefined || host.group !== match.parameters['group'])
    throwUnevaluated('the host group has no such host');
  if (isBarredByRemoval(state, host))
    notes.add(`The removal bars ${name}: no machine can enroll itself under that name until lockstep host allow.`);
  plan.removedHosts.set(getNodeKey({ kind: 'host', scope, name }), index);
}

/** Fields that set lifetimes or descriptions, and so deny no request. */
const harmlessField =
  /^(?:(?:token_|default_|secret_id_)?(?:explicit_)?(?:max_)?ttl|(?:token_|rotation_)?period|display_name)$/;

/** Reports whether a route only issues a credential, or uses a role or key. */
function isConsumer({ engine }: RoutedChange['mount'], { issues, uses }: RouteDeclaration): boolean {
  return issues !== undefined || (uses !== undefined && engine.inventory?.secrets === undefined);
}

function addSecretChange({ runtime, call, notes }: ReportContext, plan: Plan, change: RoutedChange): void {
  const { scope, mount, match, operation, fields, index } = change;
  const name = match.parameters['path'] ?? '';
  const path = `${mount.view.path}${listObjectTypes(mount)[0]?.folder}${name}`;
  const [section] = mount.engine.kind === 'kv' ? match.route.path.split('/') : ['data'];
  if (operation === 'write' && section !== 'delete' && section !== 'destroy') {
    if (section === 'data') addSecretWrite(plan, scope.path + path, change);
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

function addSecretWrite(plan: Plan, key: string, { mount, fields, index, isWholeBody }: RoutedChange): void {
  plan.objects.delete(key);
  const data = (mount.engine.kind === 'kv' ? getObjectField(fields, 'data') : undefined) ?? fields;
  if (isWholeBody === true) plan.replaced.set(key, { change: index, data });
}

async function addObjectChange(context: ReportContext, plan: Plan, change: RoutedChange): Promise<void> {
  const { scope, path, mount, match, operation, index } = change;
  if (!listObjectTypes(mount).some(({ folder }) => match.route.path.replace(/:\w+$/, '') === folder))
    throwUnevaluated(hasUndeclaredRoute(mount) ? undeclaredRoutes : unknownEffect);
  const fields = await addResetFields(context, change);
  const changed = Object.keys(fields).find((name) => !harmlessField.test(name));
  const isCertain = operation === 'delete';
  if ((!isCertain && changed === undefined) || (await readSettings(context, scope, path)) === undefined) return;
  const reason = isCertain ? `${path} is deleted` : `${changed} changes, and parameters are not recorded`;
  addObjectEffect(plan, scope.path + path, { change: index, isCertain, reason });
  plan.paths.set(scope.path + mount.view.path, { scope, path: mount.view.path });
  if (await hasAcmeClients(context, scope, mount)) throwUnevaluated(unknownAcmeClients);
}

/**
 * Returns a change's fields, with null for each stored setting that its route resets. A route with a form has settings.
 */
async function addResetFields(context: ReportContext, change: RoutedChange): Promise<JsonObject> {
  const { form, fields: specs } = change.match.route;
  if (change.isWholeBody !== true || form === undefined || (form.update ?? 'replace') !== 'replace')
    return change.fields;
  const stored = (await readSettings(context, change.scope, change.path)) ?? {};
  const given = Object.keys({ ...change.fields, ...change.match.parameters }).map(
    (name) => specs[name]?.aliasOf ?? name,
  );
  const reset = Object.entries(specs).filter(([name, { initial, aliasOf }]) => {
    const value = stored[name];
    if (value === undefined || aliasOf !== undefined || given.includes(name)) return false;
    return initial === undefined
      ? Boolean(value) && JSON.stringify(value) !== '[]'
      : !isDeepStrictEqual(value, initial);
  });
  return { ...change.fields, ...Object.fromEntries(reset.map(([name]) => [name, null])) };
}

function addObjectEffect({ objects }: Plan, key: string, effect: Effect): void {
  addEffect(objects, key, effect);
  for (const folder of listFolders(key)) objects.set(folder, { ...effect, isCertain: false });
}

async function addLoginChange(context: ReportContext, plan: Plan, change: RoutedChange): Promise<void> {
  const { scope, mount, match, operation, index } = change;
  const source = listGrantSources(mount.engine).find(({ read }) => `${match.route.path}/`.startsWith(`${read.path}/`));
  if (source === undefined && mount.engine === context.runtime.tokenEngine) throwUnevaluated(unknownEffect);
  const setting = source === undefined ? '' : match.route.path.slice(source.read.path.length);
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
  const fields = await addResetFields(context, change);
  const specs = match.route.fields;
  for (const name of Object.keys(fields).filter((one) => !((specs[one]?.aliasOf ?? '') in fields))) {
    if (name === 'token_no_default_policy') addsDefault = !parseBoolean(name, fields[name] ?? false);
    else if (specs[name]?.grantsPolicies === 'names' && (role?.policyGlobs.length ?? 0) === 0)
      policies = parseNames(name, fields);
    else if (!harmlessField.test(name)) note(false, `${name} changes, and what a login presents is not recorded`);
  }
  const had = listRolePolicies(before);
  const has = listRolePolicies({ policies, addsDefault });
  const added = has.filter((name) => !had.includes(name));
  const removed = had.filter((name) => !has.includes(name));
  if (added.some((name) => name.includes('{{'))) note(false, 'its policies depend on claims, which are not recorded');
  plan.roles.set(getRoleKey(scope, path), { policies, addsDefault });
  plan.roleChanges.set(key, [...(plan.roleChanges.get(key) ?? []), { change: index, added, removed }]);
}

export function getRoleKey(scope: Scope, path: string): string {
  return scope.path + path.toLowerCase();
}

/** Lists the policies that the changes of a stage take from the role with a key. */
export function listRemovedPolicies({ plan, step }: Stage, roleKey: string): readonly string[] {
  const removed = new Set<string>();
  for (const one of plan.roleChanges.get(roleKey)?.filter(({ change }) => change <= step) ?? []) {
    for (const name of one.removed) removed.add(name);
    for (const name of one.added) removed.delete(name);
  }
  return [...removed];
}

const nameList = listField({ description: 'Names', default: [] });

function parseNames(field: string, fields: JsonObject): readonly string[] {
  return nameList.parse(field, fields[field] ?? []).map((name) => name.toLowerCase());
}
