// Searches the access graph forwards, from a principal to those whose access it can obtain.
import type { ChainStep, PrincipalReport } from '@lockstep/contract/access-reports';
import { LockstepError } from '@lockstep/contract/errors';
import type { NamespaceId } from '@lockstep/contract/ids';
import { membersPrefix } from '@lockstep/auth/identity/keys';
import { readEntity, readGroup } from '@lockstep/auth/identity/read-identity';
import { defaultPolicyName, rootPolicyName } from '@lockstep/policy/built-in';
import type { AccessNode, RequestEdge } from '../../../request/access-edges.ts';
import { scanAccessRules } from '../../../request/access-rules.ts';
import { readIdentity } from '../../../request/authenticate.ts';
import { findScope, isWithin, type Scope } from '../../../request/scope.ts';
import { isTrustedElsewhere } from '../graph/trust-edges.ts';
import {
  type ChainTarget,
  describeAdministeredStep,
  iterateChildTokens,
  readTarget,
  searchWithinLimits,
  takeStep,
} from './chain-steps.ts';
import { listRelatives, type ReportContext } from './context.ts';
import { type Candidate, resolveCandidateAccess } from './holders.ts';
import { indexedRulesMax, searchedNamespacesMax } from './limits.ts';
import { PageCollector } from './pages.ts';
import { listAllowingPolicies } from './request-rules.ts';
import {
  type Access,
  getPolicyKey,
  iterateEntities,
  iterateGroups,
  iterateRecords,
  listOptionalPolicies,
  listRolePolicies,
  readRoles,
  resolveAccess,
} from './subjects.ts';
import { listSamplePaths } from './evaluate-use.ts';
import { listOwnGroupIds } from './access-rules.ts';

export type Actor = Pick<Candidate, 'subject' | 'role' | 'group'>;
type Steps = readonly ChainStep[];
/** The edges of one namespace's requests, by the policies that may allow them, or the group that an access rule names. */
type EdgesByPolicy = Map<string, TargetedEdge[]>;

interface TargetedEdge {
  readonly edge: RequestEdge;
  /** The alternatives of an edge share this set. They are conditional, so a search removes each target that it has found. */
  readonly targets: Set<ChainTarget>;
  readonly isShared: boolean;
}

const isCertain = (steps: Steps | undefined): boolean =>
  steps?.every(({ conditions }) => conditions.length === 0) === true;

/** Finds one chain to each role, entity, group and namespace whose access one of `starts` can obtain. */
export async function findObtainable(
  context: ReportContext,
  scope: Scope,
  starts: readonly Actor[],
): Promise<Pick<PrincipalReport, 'can_become' | 'are_chains_complete'>> {
  const { found, childChains, isComplete } = await searchObtainable(context, scope, starts);
  const page = new PageCollector<{ readonly steps: Steps }>(context.range, ({ steps }) =>
    steps.at(-1)?.to === null ? -1 : Number(!isCertain(steps)),
  );
  for (const steps of [...found.values(), ...childChains]) page.add({ steps });
  return { can_become: page.toPage(), are_chains_complete: isComplete };
}

/** Like {@link findObtainable}. `actors` has `starts`, and all as which they can send requests. */
export async function searchObtainable(
  context: ReportContext,
  scope: Scope,
  starts: readonly Actor[],
): Promise<{
  readonly found: ReadonlyMap<ChainTarget, Steps>;
  /** The chains to child tokens that have more access than their parents. */
  readonly childChains: Iterable<Steps>;
  readonly actors: readonly Actor[];
  readonly isComplete: boolean;
}> {
  const queue = starts.map((actor): readonly [Actor, Steps] => [actor, []]);
  const found = new Map<ChainTarget, Steps>();
  const children: ChildTokens = { actors: [], chains: new Map() };
  const isComplete = await searchWithinLimits(context, async (count) => {
    if (starts.some(({ subject }) => subject.policies.includes(rootPolicyName))) return;
    const searched = (await isTrustedElsewhere(context.graph, scope, count)) ? context.graph.top : scope;
    const { index, crossing } = await indexEdges(context, searched, count);
    const add = async (target: ChainTarget, steps: Steps, entityId: string): Promise<void> => {
      const actors = await listActors(context, target, entityId);
      if (actors[0] && resolveCandidateAccess(context, actors[0], target.node.scope) === undefined) return;
      found.set(target, steps);
      for (const next of actors) queue.push([next, steps]);
      // An administrator can allow itself each request of its namespace.
      const { id } = target.node.scope;
      for (const entry of target.node.kind === 'namespace' ? crossing : []) {
        const { edge } = entry;
        await context.pace();
        if (!isWithin(edge.from.scope, id)) continue;
        await count();
        for (const next of iterateTargets(entry, found)) {
          if (found.has(next) || isWithin(next.node.scope, id)) continue;
          const step = describeAdministeredStep(context, edge, next);
          if (step === undefined) break;
          await count();
          await add(next, [...steps, step], edge.entityId ?? next.entityId);
        }
      }
    };
    // The loop also visits the entries that it adds.
    for (const [actor, before] of queue)
      for await (const entry of iterateRequests(context, index, actor))
        for (const target of iterateTargets(entry, found)) {
          if (isCertain(before) ? isCertain(found.get(target)) : found.has(target)) continue;
          await count();
          const sender = { access: entry.access, role: actor.role, entityId: actor.subject.entityId };
          const taken = await takeStep(context, sender, entry.edge, target);
          if (taken === undefined) break;
          if (!found.has(target) || isCertain([taken.step])) await add(target, [...before, taken.step], taken.entityId);
        }
    for (const entry of queue) await addChildTokens(context, entry, children, count);
  });
  const actors = [...queue.map(([actor]) => actor), ...children.actors];
  return { found, childChains: children.chains.values(), actors, isComplete };
}

function* iterateTargets(
  { targets, isShared }: TargetedEdge,
  found: ReadonlyMap<ChainTarget, Steps>,
): Generator<ChainTarget> {
  for (const target of targets)
    if (isShared && found.has(target)) targets.delete(target);
    else yield target;
}

interface ChildTokens {
  readonly actors: Actor[];
  /** By the key of the policy that the child keeps. */
  readonly chains: Map<string, Steps>;
}

/** The children need no search of their own, because `takeStep` also checks their requests. */
async function addChildTokens(
  context: ReportContext,
  [actor, before]: readonly [Actor, Steps],
  { actors, chains }: ChildTokens,
  count: () => Promise<void>,
): Promise<void> {
  await context.pace();
  const { scope, entityId, policies } = actor.subject;
  const access = resolveCandidateAccess(context, actor, scope);
  if (access === undefined) return;
  for await (const child of iterateChildTokens(context, { access, entityId })) {
    await count();
    actors.push({ subject: child.subject, role: undefined });
    const key = getPolicyKey(scope, child.subject.policies.join());
    if (child.step.to === null || chains.has(key)) continue;
    // The rules of the default policy override every broad wildcard, which is not worth a chain.
    const kept = policies.filter((name) => name === defaultPolicyName || child.subject.policies.includes(name));
    const compared = resolveAccess(context.current, { ...child.subject, policies: kept }, scope);
    if (compared && (await exceeds(context, compared, access))) chains.set(key, [...before, child.step]);
  }
}

/** Reports whether a child has a capability that its parent lacks, at the path of one of the parent's rules. */
async function exceeds({ pace, visibility }: ReportContext, child: Access, parent: Access): Promise<boolean> {
  for (const path of listSamplePaths(parent, '')) {
    await pace();
    const held = parent.acl.capabilities(path);
    const gains = child.acl.capabilities(path).some((name) => name !== 'deny' && !held.includes(name));
    if (gains && visibility.showsPath(parent.scope, path)) return true;
  }
  return false;
}

async function* iterateRequests(context: ReportContext, index: ReadonlyMap<NamespaceId, EdgesByPolicy>, actor: Actor) {
  for (const [id, byPolicy] of index) {
    await context.pace();
    const scope = findScope(context.runtime, id);
    const access = scope && isWithin(scope, actor.subject.scope.id) && resolveCandidateAccess(context, actor, scope);
    if (!access) continue;
    const keys = access.grants.flatMap((grant) => grant.policies.map((name) => getPolicyKey(grant.scope, name)));
    for (const key of [...keys, ...listOwnGroupIds(access)])
      for (const entry of byPolicy.get(key) ?? []) {
        await context.pace();
        yield { ...entry, access };
      }
  }
}

async function listActors(
  context: ReportContext,
  { node, role }: ChainTarget,
  entityId: string,
): Promise<readonly Actor[]> {
  const { kind, scope, name } = node;
  if (kind === 'namespace') return [];
  const group = kind === 'group' ? readGroup(context.runtime.state(scope.mounts.identity), name) : undefined;
  const chosen =
    role?.kind === 'token-role' ? [...role.policies, ...(await listOptionalPolicies(context, scope, role))] : [];
  const choices = [role === undefined ? [] : listRolePolicies(role), ...chosen.map((policy) => [policy])];
  return choices.map((policies) => ({ subject: { scope, entityId, policies }, role, group }));
}

/** `crossing` has the edges that may lead out of their request's namespace and its descendants. */
async function indexEdges(
  context: ReportContext,
  home: Scope,
  count: () => Promise<void>,
): Promise<{ readonly index: ReadonlyMap<NamespaceId, EdgesByPolicy>; readonly crossing: readonly TargetedEdge[] }> {
  const [index, crossing] = [new Map<NamespaceId, EdgesByPolicy>(), new Array<TargetedEdge>()];
  const shared = new Map<readonly RequestEdge[], Set<ChainTarget>>();
  let size = 0;
  for await (const node of iterateNodes(context, home)) {
    await count();
    const target = await readTarget(context, node);
    if (target === undefined) continue;
    for (const entry of iterateNewEdges(target, shared)) {
      const { edge, isShared } = entry;
      if (isShared) await count();
      if (isShared || !isWithin(node.scope, edge.from.scope.id)) crossing.push(entry);
      const byPolicy: EdgesByPolicy = index.get(edge.from.scope.id) ?? new Map();
      index.set(edge.from.scope.id, byPolicy);
      const keys = edge.accessRule ? [edge.accessRule.groupId] : (await listAllowingPolicies(context, edge)).keys();
      for (const key of keys) {
        if (++size > indexedRulesMax)
          throw new LockstepError('too-large', 'the policies allow too many requests to index');
        if (byPolicy.get(key)?.push(entry) === undefined) byPolicy.set(key, [entry]);
      }
    }
  }
  return { index, crossing };
}

/** Yields the edges of a target. If an earlier target has the same alternatives, it only joins their set in `shared`. */
function* iterateNewEdges(
  target: ChainTarget,
  shared: Map<readonly RequestEdge[], Set<ChainTarget>>,
): Generator<TargetedEdge> {
  for (const edge of target.edges) {
    const [{ alternatives }, targets] = [edge, new Set([target])];
    if (alternatives === undefined) yield { edge, targets, isShared: false };
    else if (shared.get(alternatives)?.add(target) === undefined) {
      shared.set(alternatives, targets);
      for (const one of alternatives) yield { edge: one, targets, isShared: true };
    }
  }
}

/** Returns the IDs of the entities and groups that get access from an access rule, or from a group of a lower namespace. */
async function listIndirectHolders(context: ReportContext, scopes: readonly Scope[]): Promise<ReadonlySet<string>> {
  const ids = new Set<string>();
  for (const { mounts, ancestors } of scopes) {
    await context.pace();
    const state = context.runtime.state(mounts.identity);
    for await (const { rule } of scanAccessRules(state))
      for (const { groupId } of [...rule.requesters, ...rule.emergency]) ids.add(groupId);
    if (ancestors.length === 0) continue;
    for await (const id of iterateRecords(context, mounts.identity, membersPrefix, (key) =>
      key.slice(key.indexOf('/') + 1),
    ))
      if ((readEntity(state, id) ?? readGroup(state, id)) === undefined) ids.add(id);
  }
  return ids;
}

/** Omits the entities without any access, because they add nothing to a role. */
async function* iterateNodes(context: ReportContext, home: Scope): AsyncGenerator<AccessNode> {
  const scopes = await listRelatives(context, home);
  const searched = scopes.slice(0, searchedNamespacesMax);
  const indirect = await listIndirectHolders(context, searched);
  for (const scope of searched) {
    yield { kind: 'namespace', scope, name: '' };
    for (const { path } of (await readRoles(context, scope)).all) yield { kind: 'role', scope, name: path };
    for await (const { id } of iterateGroups(context, scope)) yield { kind: 'group', scope, name: id };
    for await (const entity of iterateEntities(context, scope)) {
      const groups = readIdentity(context.runtime, scope, entity.id)?.groups ?? [];
      if ([entity, ...groups].some(({ id, policies }) => policies.length > 0 || indirect.has(id)))
        yield { kind: 'entity', scope, name: entity.id };
    }
  }
  const next = scopes[searchedNamespacesMax];
  if (next !== undefined) context.graph.unknownPaths.push({ kind: 'namespace', scope: next, name: '' });
}
