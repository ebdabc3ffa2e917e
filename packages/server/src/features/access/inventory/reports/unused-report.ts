// The report omits the targets of the `depends-on` edges of services and hosts, and the policies that allow them. Each
// route declares the objects that it `uses`. In a mount with an undeclared route, objects are "possibly used".
import type { ObjectReference, Page, UnusedKind, UnusedObject, UnusedReport } from '@lockstep/reports/access-reports';
import { defaultPolicyName } from '@lockstep/policy/built-in';
import { hasPolicy, readPolicy } from '@lockstep/policy/read-policy';
import { canMatchUnderPrefix } from '@lockstep/policy/rule';
import { listKvMounts, resolveKvPath } from '../../../../request/routing/kv-path.ts';
import { listMountedEngines, resolveMount } from '../../../../request/routing/resolve-mount.ts';
import type { Scope } from '../../../../request/scope.ts';
import { iterateNames } from '../grants.ts';
import { formatTime, listDescendants, listForwardedPaths, type ReportBody, type ReportContext } from './context.ts';
import { hasAcmeClients, listFolders, listObjectTypes, hasUndeclaredRoute } from './engine-objects.ts';
import { collectLastUses, type LastUses } from './last-uses.ts';
import { PageCollector } from './pages.ts';
import { isInPeriod } from './recorded-uses.ts';
import { referToEntity, referToGroup, referToPolicy, referToRole } from './references.ts';
import { iterateEntities, iterateGroups, iteratePolicyNames, readRoles } from './subjects.ts';
import { servicePolicyPrefix } from '@lockstep/service/names';

/** A visible object that may be unused. */
interface Candidate {
  readonly path: string;
  /** The object's key in {@link LastUses}, if that is not `path`. */
  readonly key?: string;
  /** True if the object can have uses that are not recorded. */
  readonly isUncertain?: boolean;
  /** Runs only for the requested page. */
  readonly describe: () => { readonly name: string; readonly createdMs?: number | undefined };
}

type CandidateSource = (context: ReportContext, scope: Scope, uses: LastUses) => AsyncGenerator<Candidate>;

/** Reports the objects without a use in the period, and the references to missing policies. `only` selects one list. */
export async function reportUnused(
  context: ReportContext,
  only: string | undefined,
): Promise<ReportBody<UnusedReport>> {
  const scopes = [context.scope, ...(await listDescendants(context, context.scope))];
  const uses = only === 'missing-policy' ? undefined : await collectLastUses(context, scopes);
  const list = async (kind: UnusedKind, source: CandidateSource): Promise<Page<UnusedObject>> => {
    if (uses === undefined || (only ?? kind) !== kind) return { items: [], total: 0 };
    const found = new PageCollector<readonly [Scope, Candidate]>(context.range);
    for (const scope of scopes)
      for await (const candidate of source(context, scope, uses)) {
        const lastMs = uses.certain.get(scope.path + (candidate.key ?? candidate.path));
        const isUnused = lastMs === undefined || !isInPeriod(context, lastMs);
        if (isUnused && isListed(context, uses, scope, candidate)) found.add([scope, candidate]);
      }
    const { items, total } = found.toPage();
    return {
      total,
      items: items.map(([scope, candidate]) => ({ kind, ...formatObject(context, uses, scope, candidate) })),
    };
  };
  const unused = {
    secret: await list('secret', iterateSecrets),
    role: await list('role', iterateLoginRoles),
    'engine-role': await list('engine-role', iterateEngineRoles),
    'secret-id': await list('secret-id', iterateRoleSecretIds),
    policy: await list('policy', iteratePolicies),
    entity: await list('entity', iterateVisibleEntities),
  };
  if (unused.role.total + unused['engine-role'].total + unused.policy.total > 0)
    context.notes.add('Roles and policies have no creation time, so a listed one may be younger than the period.');
  const searched = (only ?? 'missing-policy') === 'missing-policy' ? scopes : [];
  return { unused, missing_policies: await findMissingPolicies(context, searched) };
}

/** Omits what a service or host depends on. A note names the services whose policies have no use. */
function isListed(context: ReportContext, { needed }: LastUses, scope: Scope, { path, key }: Candidate): boolean {
  if (!needed.has(scope.path + (key?.slice(path.length + 1) ?? path))) return true;
  context.notes.add('This report omits what a declared service, a host or an access rule depends on.');
  const prefix = `sys/policies/acl/${servicePolicyPrefix}`;
  if (!path.startsWith(prefix)) return false;
  context.notes.add(
    context.notes.size < context.range.limit
      ? `The service ${scope.path}${path.slice(prefix.length)} has no recorded use. If it is obsolete, run lockstep service delete.`
      : 'Further services have no recorded use. Raise the limit to list them.',
  );
  return false;
}

function formatObject(
  context: ReportContext,
  uses: LastUses,
  scope: Scope,
  candidate: Candidate,
): Omit<UnusedObject, 'kind'> {
  const { path, key = path, isUncertain = false } = candidate;
  const { name, createdMs } = candidate.describe();
  const possibleMs = uses.possible.get(scope.path + key);
  if (possibleMs !== undefined && !path.startsWith('sys/policies/'))
    context.notes.add('A read counts as a possible use if its caller also read settings, as plan and apply do.');
  const lastMs = possibleMs ?? uses.certain.get(scope.path + key);
  const findStatus = (): UnusedObject['status'] => {
    if (isUncertain || [key, ...listFolders(key)].some((one) => uses.possible.has(scope.path + one)))
      return 'possibly-used';
    if (createdMs !== undefined && createdMs > context.newAfterMs) return 'new';
    // An object that predates the recording, such as an imported one, may have unrecorded uses.
    const recordStartMs = Date.parse(context.evidence.record_start);
    if ((createdMs ?? Infinity) < recordStartMs && context.newAfterMs <= recordStartMs) return 'not-recorded';
    const isForwarded = listForwardedPaths(context, scope).some((mount) => path.startsWith(mount));
    return context.evidence.is_complete && !isForwarded ? 'unused' : 'not-recorded';
  };
  return {
    namespace: scope.path,
    name,
    path,
    status: findStatus(),
    last_used: lastMs === undefined ? null : formatTime(lastMs),
    created: createdMs === undefined ? null : formatTime(createdMs),
  };
}

async function* iterateSecrets(context: ReportContext, scope: Scope): AsyncGenerator<Candidate> {
  const { runtime, call, visibility } = context;
  for (const { mount, catalog, dataPrefix } of listKvMounts(runtime, scope)) {
    const resolved = resolveMount(runtime, scope, 'read', dataPrefix);
    const isUncertain = resolved === undefined || hasUndeclaredRoute(resolved);
    for await (const names of catalog.iterateNames(runtime.state(mount.id)))
      for (const name of names) {
        await context.pace();
        const path = dataPrefix + name;
        const describe: Candidate['describe'] = () => ({
          name: resolveKvPath(runtime, scope, path).shortPath,
          createdMs: catalog.findSummary(runtime.state(mount.id), name, call.now)?.createdMs,
        });
        if (visibility.showsPath(scope, path)) yield { path, isUncertain, describe };
      }
  }
}

/** Yields the roles and users of auth mounts. Omits directory groups, because a login does not record them. */
async function* iterateLoginRoles(context: ReportContext, scope: Scope): AsyncGenerator<Candidate> {
  for (const role of (await readRoles(context, scope)).all) {
    await context.pace();
    if (role.kind !== 'group' && role.kind !== 'config' && referToRole(context, scope, role) !== null)
      yield { path: role.path, describe: () => role };
  }
}

async function* iterateEngineRoles(context: ReportContext, scope: Scope): AsyncGenerator<Candidate> {
  const { runtime, call, visibility } = context;
  for (const mounted of listMountedEngines(runtime, scope))
    for (const { folder } of listObjectTypes(mounted).filter(({ kind }) => kind === 'engine-role')) {
      const mount = resolveMount(runtime, scope, 'list', mounted.path + folder);
      const list = mount?.routes.find('list', folder);
      if (mount === undefined || list?.kind !== 'found') continue;
      const isUncertain = hasUndeclaredRoute(mount) || (await hasAcmeClients(context, scope, mount));
      for await (const name of iterateNames(runtime, call, mount, list.match.route)) {
        await context.pace();
        const path = mounted.path + folder + name;
        if (visibility.showsPath(scope, path)) yield { path, isUncertain, describe: () => ({ name }) };
      }
    }
}

async function* iterateRoleSecretIds(context: ReportContext, scope: Scope): AsyncGenerator<Candidate> {
  const { runtime, call, visibility } = context;
  for (const { mount, name, path } of visibility.showsAll(scope) ? (await readRoles(context, scope)).all : []) {
    const scanRole = resolveMount(runtime, scope, 'read', path)?.engine.credentials?.scanRole;
    if (scanRole === undefined) continue;
    const internal = runtime.createNestedCall(call, mount);
    for await (const { accessor, createdMs } of scanRole(internal, name)) {
      await context.pace();
      yield { path, key: `${path}/${accessor}`, describe: () => ({ name: accessor, createdMs }) };
    }
  }
}

/**
 * Yields the policies that may be unused. A rule that denies or constrains can be needed although it has no recorded
 * use.
 */
async function* iteratePolicies(context: ReportContext, scope: Scope, { held }: LastUses): AsyncGenerator<Candidate> {
  const forwarded = listForwardedPaths(context, scope);
  for await (const name of iteratePolicyNames(context, scope)) {
    const policy = readPolicy(context.runtime.state(scope.mounts.policy), name);
    const path = referToPolicy(context, scope, name)?.path;
    if (policy === undefined || path === undefined || name === defaultPolicyName) continue;
    const rules = [...policy.rules, ...policy.templates];
    const denials = rules.filter(({ capabilities }) => capabilities.size === 0);
    const isHeld = held.has(scope.path + path);
    if (denials.length > 0 && (isHeld || denials.length === rules.length)) continue;
    const isUncertain =
      (isHeld && rules.some(({ constraints }) => constraints !== undefined)) ||
      policy.rules.some(({ pattern }) => forwarded.some((mount) => canMatchUnderPrefix(pattern, mount)));
    yield { path, isUncertain, describe: () => ({ name }) };
  }
}

async function* iterateVisibleEntities(context: ReportContext, scope: Scope): AsyncGenerator<Candidate> {
  for await (const { id, name, createdMs } of iterateEntities(context, scope)) {
    const path = `identity/entity/id/${id}`;
    if (context.visibility.reveal(scope, { kind: 'entity', name, path }) !== null)
      yield { path, describe: () => ({ name, createdMs }) };
  }
}

async function findMissingPolicies(
  context: ReportContext,
  scopes: readonly Scope[],
): Promise<UnusedReport['missing_policies']> {
  const found = new PageCollector<UnusedReport['missing_policies']['items'][number]>(context.range);
  for (const scope of scopes) {
    const check = (policies: readonly string[], refer: () => ObjectReference | null): void => {
      for (const policy of policies.filter((name) => !hasPolicy(context.runtime.state(scope.mounts.policy), name))) {
        const owner = referToPolicy(context, scope, policy) && refer();
        if (owner !== null) found.add({ policy, named_by: owner });
      }
    };
    for (const role of (await readRoles(context, scope)).all) {
      await context.pace();
      check(role.policies, () => referToRole(context, scope, role));
    }
    for await (const group of iterateGroups(context, scope))
      check(group.policies, () => referToGroup(context, scope, group));
    for await (const { id, policies } of iterateEntities(context, scope))
      check(policies, () => referToEntity(context, scope, id));
  }
  return found.toPage();
}
