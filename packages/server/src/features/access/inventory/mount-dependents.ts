// Completes the routes that move, upgrade and disable mounts, whose engine cannot see what refers to a mount.
import type { ParentFact } from '@lockstep/contract/delegation';
import type { Call, EncodedDecision, Engine, EngineRoute } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { rootNamespace } from '@lockstep/contract/ids';
import { filterYielding } from '@lockstep/contract/work-budget';
import { type MountRecord, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { getKvVersion } from '@lockstep/engine-system/kv-version';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { readQuotas } from '@lockstep/engine-system/quotas/read-quotas';
import { clusterMounts } from '@lockstep/storage/mounts';
import { extendRoute } from '../../../request/nested-requests.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { getCallScope } from '../../../request/scope.ts';
import { AccessGraph } from './graph/access-graph.ts';
import { findNodeMount, listDependents } from './graph/dependents.ts';
import { Visibility } from './reports/visibility.ts';

/** Maximum number of dependents that the response to a change of a mount names. It counts the rest. */
const dependentsPerWarningMax = 20;

/** Makes the system engine warn about the dependents of a mount. As in Vault, no dependent prevents the change. */
export function withMountDependents(runtime: Runtime, system: Engine): Engine {
  const complete = (route: EngineRoute): EngineRoute =>
    extendRoute(route, (call, decision) => completeDecision(runtime, call, decision));
  return { ...system, routes: system.routes.map((route) => (route.changes === undefined ? route : complete(route))) };
}

async function completeDecision(runtime: Runtime, call: Call, decision: EncodedDecision): Promise<EncodedDecision> {
  const [fact] = (decision.facts ?? []).map((bytes) => systemFacts.decode(bytes));
  const mount = fact && findVacatedMount(call, fact);
  if (fact === undefined || mount === undefined) return decision;
  const parentFacts = fact.type === 'mountMoved' ? moveRootQuotas(runtime, call, mount.path, fact.path) : [];
  const warning = await runtime
    .withoutTracking(() => describeDependents(runtime, call, mount, fact.type === 'mountClosed'))
    .catch((error: unknown) => {
      if (!(error instanceof LockstepError)) throw error;
      return `The dependents of ${mount.path} were not checked: ${error.message}`;
    });
  return { ...(warning === undefined ? decision : addWarning(decision, warning)), parentFacts };
}

/** Returns the mount whose API paths a fact ends. Version 2 of KV has other paths than version 1. */
function findVacatedMount({ state }: Call, fact: SystemFact): MountRecord | undefined {
  if (fact.type !== 'mountMoved' && fact.type !== 'mountClosed' && fact.type !== 'mountTuned') return undefined;
  const mount = readMountTable(state).byId.get(fact.id);
  if (fact.type !== 'mountTuned') return mount;
  return mount?.kind === 'kv' && getKvVersion(mount.options) !== getKvVersion(fact.options) ? mount : undefined;
}

/** The root namespace stores all quotas, so applying a move in another namespace does not reach them. */
function moveRootQuotas(
  runtime: Runtime,
  { namespace, factVersion }: Call,
  from: string,
  to: string,
): readonly ParentFact[] {
  const mount = clusterMounts.system;
  const prefix = namespace.path + from;
  return (namespace.id === rootNamespace ? [] : readQuotas(runtime.state(mount)))
    .filter(({ path }) => path.startsWith(prefix))
    .map((quota) => ({ ...quota, path: namespace.path + to + quota.path.slice(prefix.length) }))
    .map((quota) => ({ mount, factVersion, fact: systemFacts.encode({ type: 'quotaStored', ...quota }) }));
}

async function describeDependents(
  runtime: Runtime,
  call: Call,
  { id, path }: MountRecord,
  isDeleted: boolean,
): Promise<string | undefined> {
  const graph = new AccessGraph(runtime, call);
  const scope = getCallScope(call);
  const all = await listDependents(graph, scope, {
    isRemoved: ({ from, followsMount }) => (isDeleted ? findNodeMount(graph, from)?.id === id : followsMount === true),
    findFailure: ({ to }) =>
      findNodeMount(graph, to)?.id === id ? { is_certain: true, reason: '', change: 0 } : undefined,
  });
  if (all.length === 0) return undefined;
  const visibility = new Visibility(runtime, call, undefined);
  const names = (await filterYielding(all, (one) => visibility.showsPath(scope, one.path)))
    .slice(0, dependentsPerWarningMax)
    .map(({ kind, name }) => (kind === 'setting' ? name : `${kind.replace('-', ' ')} ${name}`));
  if (names.length < all.length) names.push(`${all.length - names.length} not listed`);
  return `These objects depend on the former paths of ${path}, and may now fail: ${names.join(', ')}`;
}

function addWarning(decision: EncodedDecision, warning: string): EncodedDecision {
  const { reply, effect } = decision;
  if (effect !== undefined) return { ...decision, effect: async (call) => addWarning(await effect(call), warning) };
  if (typeof reply === 'function') return decision;
  return { ...decision, reply: { ...reply, warnings: [...(reply.warnings ?? []), warning] } };
}
