// Evaluates the `depends-on` edges of the access graph for an impact report.
import type { Dependent, Page } from '@lockstep/reports/access-reports';
import { useCallerCodec } from '../../../../apply/inventory/facts.generated.ts';
import { type AccessEdge, type AccessNode, getNodeKey } from '../../../../request/access-edges.ts';
import { AccessGraph } from '../graph/access-graph.ts';
import { type Failure, findNodeMount, listDependents } from '../graph/dependents.ts';
import { findGrant } from '../grants.ts';
import type { ReportContext } from './context.ts';
import { PageCollector } from './pages.ts';
import { findNamedRoleEffect } from './owner-impact.ts';
import type { Plan } from './plan.ts';
import { getRoleKey } from './planned-changes.ts';
import type { Caller, Use } from './recorded-uses.ts';
import { listRolePolicies } from './subjects.ts';

/** Evaluates the request that a service or host would send for a need. */
export type DependencyJudge = (use: Use) => Promise<Failure | undefined>;

export async function reportDependents(
  context: ReportContext,
  plan: Plan,
  judge: DependencyJudge,
): Promise<Page<Dependent>> {
  const found = new PageCollector<Dependent>(context.range, (one) => Number(!one.is_certain));
  const changesAccess = plan.scopes.size + plan.roleChanges.size > 0;
  for (const scope of changesAccess || plan.paths.size + plan.replaced.size + plan.removedHosts.size > 0
    ? plan.affected.values()
    : []) {
    const graph = new AccessGraph(context.runtime, context.call, context.pace);
    const callers = new Map<string, Caller>();
    const groups = new Map<string, Promise<Failure | undefined>>();
    const findFailure = async (edge: AccessEdge): Promise<Failure | undefined> => {
      if (edge.to.kind === 'host-group') {
        if (!groups.has(edge.to.name))
          groups.set(edge.to.name, findLostHosts({ ...context, graph }, plan, judge, edge.to));
        return await groups.get(edge.to.name);
      }
      const {
        from,
        to: { name: path },
        capability,
      } = edge;
      const failure =
        findLostField(plan, edge) ?? findTargetFailure(context, plan, edge) ?? findLoginFailure(context, plan, edge);
      if (capability === undefined || failure?.is_certain === true) return failure;
      const caller =
        callers.get(getNodeKey(from)) ?? (await buildCaller(context, changesAccess ? graph : undefined, from));
      callers.set(getNodeKey(from), caller);
      return (await judge({ ...declaredUse, caller, scope, path, aclPath: path, capability })) ?? failure;
    };
    for (const one of await listDependents(graph, scope, {
      findFailure,
      isRemoved: (edge) => isRemoved(context, plan, edge),
    })) {
      await context.pace();
      if (context.visibility.showsPath(scope, one.path)) found.add(one);
    }
  }
  return found.toPage();
}

/** Returns a failure if the changes remove or deny each host that runs the services of a group. */
async function findLostHosts(
  context: ReportContext,
  { removedHosts, scopes }: Plan,
  judge: DependencyJudge,
  group: AccessNode,
): Promise<Failure | undefined> {
  const { graph } = context;
  const { scope } = group;
  if (removedHosts.size + scopes.size === 0) return undefined;
  const edges = await graph.listEdges('from', group, ['depends-on']);
  const requests = edges.filter(({ capability }) => capability !== undefined);
  const needs = new Map(
    requests.map(({ to, capability }) => [`${capability} ${to.name}`, { path: to.name, capability }]),
  );
  const caller = await buildCaller(context, graph, group);
  const findLoss = async ({ to: host, entityId = '' }: AccessEdge): Promise<Failure | undefined> => {
    const change = removedHosts.get(getNodeKey(host));
    if (change !== undefined) return { is_certain: true, reason: 'it is removed', change };
    for (const { path, capability } of needs.values()) {
      await context.pace();
      const use = capability && {
        ...declaredUse,
        caller: { ...caller, entityId },
        scope,
        path,
        aclPath: path,
        capability,
      };
      const failure = use && (await judge(use));
      if (failure !== undefined) return failure;
    }
    return undefined;
  };
  const failures: Failure[] = [];
  let hasSilentHost = false;
  for (const host of edges.filter(({ to }) => to.kind === 'host')) {
    const failure = await findLoss(host);
    if (failure !== undefined) failures.push(failure);
    else if (host.condition === undefined) return undefined;
    else hasSilentHost = true;
  }
  if (failures.length === 0) return undefined;
  const last = failures.reduce((a, b) => (b.change > a.change ? b : a));
  const isCertain = !hasSilentHost && failures.every((one) => one.is_certain);
  return {
    ...last,
    is_certain: isCertain,
    reason: `the host group loses its last working host, because ${last.reason}`,
  };
}

function isRemoved(context: ReportContext, { dropped, removed }: Plan, { from, to }: AccessEdge): boolean {
  const covers = (path: string): boolean =>
    path === '' || (path.endsWith('/') ? to.name.startsWith(path) : to.name === path);
  return (
    dropped.get(getNodeKey(from))?.some(covers) === true ||
    removed.get(findNodeMount(context, from)?.id ?? '')?.keepsData === false
  );
}

function findLostField({ replaced }: Plan, { to, fields = [] }: AccessEdge): Failure | undefined {
  const secret = replaced.get(to.scope.path + to.name);
  const lost = secret && fields.find((name) => !Object.hasOwn(secret.data, name));
  if (secret === undefined || lost === undefined) return undefined;
  return { is_certain: true, reason: `the new version lacks the field ${lost}`, change: secret.change };
}

/** Finds a change of a role, or of its mount's configuration, that may refuse a login. */
function findLoginFailure(context: ReportContext, { logins }: Plan, edge: AccessEdge): Failure | undefined {
  const { to, isUnrecordedLogin } = edge;
  if (isUnrecordedLogin !== true) return undefined;
  const effect = logins.get(getRoleKey(to.scope, to.name)) ?? logins.get(findNodeMount(context, to)?.id ?? '');
  return effect && { is_certain: effect.isCertain, reason: effect.reason, change: effect.change };
}

/** Finds a change of the target's mount, or the deletion of the target or its namespace. */
function findTargetFailure(context: ReportContext, plan: Plan, edge: AccessEdge): Failure | undefined {
  const { removed, objects } = plan;
  const { from, to, followsMount } = edge;
  const namespaces = from.kind === 'path' ? [] : [...to.scope.ancestors, to.scope.id];
  const deletion = [...namespaces.map((id) => removed.get(id)), objects.get(to.scope.path + to.name)].find(
    (one) => one?.isCertain,
  );
  const effect = deletion ?? removed.get(findNodeMount(context, to)?.id ?? '') ?? findNamedRoleEffect(plan, edge);
  if (effect === undefined || (effect.keepsData === true && followsMount === true)) return undefined;
  return { is_certain: effect.isCertain, reason: effect.reason, change: effect.change };
}

/**
 * Returns the caller that a node's next login creates. Without a graph it has no role, which suffices to evaluate
 * paths.
 */
async function buildCaller(
  { runtime, call }: ReportContext,
  graph: AccessGraph | undefined,
  node: AccessNode,
): Promise<Caller> {
  const edges = (await graph?.listEdges('from', node, ['logs-in-as'])) ?? [];
  const findName = (kind: AccessNode['kind']): string => edges.find(({ to }) => to.kind === kind)?.to.name ?? '';
  const role = findName('role') === '' ? undefined : await findGrant(runtime, node.scope, call, findName('role'));
  const policies = role === undefined ? [] : listRolePolicies(role);
  const login = { loginMount: role?.mount.id ?? '', role, isRoleDeleted: false, nextPolicies: policies, login: '' };
  return {
    ...login,
    id: '',
    record: useCallerCodec.initial,
    displayName: '',
    linkedEntities: [],
    scope: node.scope,
    entityId: findName('entity'),
    policies,
  };
}

const declaredUse = {
  oldestWrittenMs: 0,
  mount: undefined,
  usedSudo: false,
  isMissing: false,
  isMerged: false,
  isForwarded: false,
  isRun: false,
  eventType: '',
  credentialAccessor: '',
  subject: '',
  lastMs: 0,
  address: '',
  // A service reads the current version of a secret.
  revision: { version: Number.MAX_SAFE_INTEGER, writtenMs: 0, stateVersion: 0 },
  ttlSeconds: 0,
};
