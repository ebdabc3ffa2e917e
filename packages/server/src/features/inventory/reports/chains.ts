// Searches the access graph backwards, from those who can use a path to those who can obtain their access.
import type {
  AccessChain,
  AccessCondition,
  ChainStep,
  ObjectReference,
  PathReport,
} from '@lockstep/contract/access-reports';
import { type AccessNode, getNodeKey, type RequestEdge } from '../../../request/access-edges.ts';
import { isWithin, type Scope } from '../../../request/scope.ts';
import {
  type ChainTarget,
  describeAdministeredStep,
  findLogin,
  inheritsEntity,
  readTarget,
  searchWithinLimits,
  takeStep,
} from './chain-steps.ts';
import { listLineage, type ReportContext } from './context.ts';
import { type Candidate, resolveHolder } from './holders.ts';
import { PageCollector } from './pages.ts';
import { findAllowedRequest, listSenders } from './request-rules.ts';
import { type Access, listRolePolicies, resolveAccess } from './subjects.ts';

/** A principal that has capabilities on the path, by its own policies or after `steps`. */
export interface ChainEnd extends Pick<AccessChain, 'principal' | 'capabilities' | 'steps'> {
  readonly candidate: Candidate;
  readonly conditions: readonly AccessCondition[];
}

/** A node whose access leads to the path. */
interface Goal {
  readonly node: AccessNode;
  /** The token policies that it needs, if they are not those of its role. */
  readonly policies?: readonly string[] | undefined;
  readonly steps: readonly ChainStep[];
  /** They apply to the step that leads to `node`. */
  readonly conditions: readonly string[];
  /** Reports whether a token with this access in `scope` can continue. */
  readonly continues: (access: Access) => boolean;
  readonly scope: Scope;
}

const conditionTexts: { readonly [Condition in AccessCondition]: readonly string[] } = {
  template: ['its identity matches the template'],
  'external-group': ['the identity provider confirms the group'],
  constraints: ["the rule's constraints allow the use"],
  login: ['it logs in with a role that the entity has used'],
  'stale-token': [],
  'access-grant': ['its temporary access has not ended'],
  contained: ['the containment is released'],
};

const getKey = ({ namespace, path }: ObjectReference): string => namespace + path;
const isCertain = ({ steps, conditions }: Pick<Goal, 'steps' | 'conditions'>): boolean =>
  conditions.every((name) => name === 'login') && steps.every((step) => step.conditions.length === 0);

/** Finds one chain for each principal and each set of capabilities that it lacks. Chains without conditions are preferred. */
export async function findChains(
  context: ReportContext,
  scope: Scope,
  ends: readonly ChainEnd[],
  listCapabilities: (access: Access) => readonly string[],
): Promise<Pick<PathReport, 'indirect' | 'administrators' | 'are_chains_complete'>> {
  const [chains, administering] = [new Array<AccessChain>(), new Array<AccessChain>()];
  const isComplete = await searchWithinLimits(context, async (count) => {
    const administration = new ChainSearch(context, count, ['any'], administering);
    for (const home of listLineage(context, scope).slice(context.graph.top.ancestors.length).toReversed())
      administration.add({
        node: { kind: 'namespace', scope: home, name: '' },
        scope,
        steps: [],
        conditions: [],
        continues: () => true,
      });
    await administration.run();
    for (const group of Map.groupBy(ends, ({ capabilities }) => capabilities.join()).values()) {
      const capabilities = group[0]?.capabilities ?? [];
      const search = new ChainSearch(context, count, capabilities, chains);
      const continues = (access: Access): boolean =>
        capabilities.every((name) => listCapabilities(access).includes(name));
      for (const end of group) {
        await context.pace();
        search.reach(end, { scope, continues });
      }
      await search.run();
    }
  });
  const administrators = new Set(
    administering.filter(({ steps }) => steps.length === 1).map(({ principal }) => getKey(principal)),
  );
  const rank = (chain: AccessChain): number =>
    2 * Number(administrators.has(getKey(chain.principal))) + Number(!isCertain(chain));
  return {
    indirect: await selectGains(context, ends, chains, rank),
    administrators: await selectGains(context, ends, administering, ({ steps }) => steps.length),
    are_chains_complete: isComplete,
  };
}

/** Omits each chain whose capabilities its principal has by its own policies, or by a better chain. */
async function selectGains(
  { range, pace }: ReportContext,
  ends: readonly ChainEnd[],
  chains: readonly AccessChain[],
  rank: (chain: AccessChain) => number,
): Promise<PathReport['indirect']> {
  const page = new PageCollector(range, rank);
  const held = new Map<string, readonly string[]>();
  const listed = new Set<string>();
  const groups = Map.groupBy(
    chains,
    (chain) => 10_000 * Number(!isCertain(chain)) - 100 * omitEvents(chain).length + chain.steps.length,
  );
  const sorted = [...groups].sort(([a], [b]) => a - b).flatMap(([, group]) => group);
  for (const chain of [...ends.filter((end) => isCertain(end) && end.steps.length === 0), ...sorted]) {
    await pace();
    const key = getKey(chain.principal);
    const [known = [], gained] = [held.get(key), listed.has(key) ? omitEvents(chain) : chain.capabilities];
    if (known.includes('root') || gained.every((name) => known.includes(name))) continue;
    held.set(key, [...known, ...chain.capabilities]);
    if (chain.steps.length === 0) continue;
    listed.add(key);
    page.add(chain);
  }
  return page.toPage();
}

/** Each service receives the events of its secrets, which does not justify a second chain for a principal. */
function omitEvents({ capabilities }: AccessChain): readonly string[] {
  return capabilities.includes('subscribe')
    ? capabilities.filter((name) => name !== 'subscribe' && name !== 'list')
    : capabilities;
}

/** A breadth-first search for one set of capabilities. It reaches each candidate at most twice: with and without conditions. */
class ChainSearch {
  readonly #context: ReportContext;
  readonly #count: () => Promise<void>;
  readonly #capabilities: readonly string[];
  readonly #chains: AccessChain[];
  readonly #goals = { certain: new Map<string, Goal>(), conditional: new Map<string, Goal>() };
  /** The value is true if the chain has no condition. */
  readonly #reached = new Map<Candidate, boolean>();
  /** The conditional requests that have been searched. */
  readonly #searched = new Set<string>();
  /** The IDs of the namespaces for whose goals each list of alternatives has been searched. */
  readonly #shared = new Map<readonly RequestEdge[], Set<string>>();

  constructor(
    context: ReportContext,
    count: () => Promise<void>,
    capabilities: readonly string[],
    chains: AccessChain[],
  ) {
    this.#context = context;
    this.#count = count;
    this.#capabilities = capabilities;
    this.#chains = chains;
  }

  add(goal: Goal): void {
    const goals = isCertain(goal) ? this.#goals.certain : this.#goals.conditional;
    if (!goals.has(getNodeKey(goal.node))) goals.set(getNodeKey(goal.node), goal);
  }

  reach({ candidate, ...chain }: ChainEnd, next: Pick<Goal, 'scope' | 'continues'>): void {
    const { steps } = chain;
    const { node, role, subject } = candidate;
    if (this.#reached.has(candidate) && !isCertain(chain)) return;
    this.#reached.set(candidate, isCertain(chain));
    if (steps.length > 0) this.#chains.push(chain);
    if (node === undefined) return;
    // A login adds no goal if its role alone has the access.
    const roleKey = node.kind === 'entity' && role ? getNodeKey({ ...node, kind: 'role', name: role.path }) : '';
    if (this.#goals.certain.has(roleKey) || (!isCertain(chain) && this.#goals.conditional.has(roleKey))) return;
    const conditions = chain.conditions.flatMap((name) => conditionTexts[name]);
    this.add({ ...next, node, steps, conditions, policies: subject.policies });
  }

  async run(): Promise<void> {
    const { certain, conditional } = this.#goals;
    // The loops also visit the entries that they add.
    for (const goal of certain.values()) await this.#expand(goal);
    for (const [key, goal] of conditional) if (!certain.has(key)) await this.#expand(goal);
  }

  async #expand(goal: Goal): Promise<void> {
    const context = this.#context;
    await this.#count();
    const target = await readTarget(context, goal.node);
    if (target === undefined) return;
    for (const { from } of target.publicEdges) context.graph.unknownPaths.push(from);
    if (goal.node.kind === 'entity') await this.#addRoles(goal, target);
    for (const edge of this.#iterateEdges(target)) {
      await context.pace();
      if (edge.from.scope.id !== goal.node.scope.id) this.#addNamespaces(goal, target, edge);
      const isConditional =
        !isCertain(goal) || (edge.condition !== undefined && edge.request.conditionPath === undefined);
      const key = `${getNodeKey(edge.from)} ${edge.request.isRead} ${edge.request.action} ${edge.accessRule?.groupId ?? edge.ownerId}`;
      if (isConditional && this.#searched.has(key)) continue;
      if (isConditional && !edge.request.fields) this.#searched.add(key);
      for (const senders of await listSenders(context, edge))
        for (const candidate of senders)
          if (!(isConditional ? this.#reached.has(candidate) : this.#reached.get(candidate)))
            await this.#check(candidate, edge, { goal, target });
    }
  }

  *#iterateEdges({ node, edges }: ChainTarget): Generator<RequestEdge> {
    for (const edge of edges) {
      const { alternatives } = edge;
      if (alternatives === undefined) yield edge;
      else if (this.#shared.get(alternatives)?.has(node.scope.id) !== true) {
        this.#shared.set(alternatives, (this.#shared.get(alternatives) ?? new Set<string>()).add(node.scope.id));
        yield* alternatives;
      }
    }
  }

  /** Adds the namespaces whose administrators can allow themselves the request, but do not administer the goal. */
  #addNamespaces(goal: Goal, target: ChainTarget, edge: RequestEdge): void {
    const step = describeAdministeredStep(this.#context, edge, target, goal.conditions);
    if (step === undefined) return;
    for (const scope of listLineage(this.#context, edge.from.scope))
      if (!isWithin(goal.node.scope, scope.id))
        this.add({
          node: { kind: 'namespace', scope, name: '' },
          scope,
          steps: [step, ...goal.steps],
          conditions: [],
          continues: () => true,
        });
  }

  /** Adds the roles whose logins have the goal's entity. */
  async #addRoles(goal: Goal, { reference }: ChainTarget): Promise<void> {
    const { scope } = goal.node;
    const login = { kind: 'logs-in-as', action: 'log in as', namespace: scope.path, path: '', to: reference } as const;
    for (const { from } of await this.#context.graph.listEdges('to', goal.node, ['logs-in-as'])) {
      const name = from.kind === 'role' ? from.name : await findLogin(this.#context, from, 'role');
      const steps = [{ ...login, conditions: goal.conditions }, ...goal.steps];
      if (name !== undefined)
        this.add({ ...goal, node: { kind: 'role', scope, name }, steps, conditions: [], policies: undefined });
    }
  }

  async #check(
    candidate: Candidate,
    edge: RequestEdge,
    { goal, target }: { readonly goal: Goal; readonly target: ChainTarget },
  ): Promise<void> {
    const context = this.#context;
    const { scope } = edge.from;
    await this.#count();
    const holder = resolveHolder(context, candidate, scope);
    const sender = holder && { access: holder.access, role: candidate.role, entityId: candidate.subject.entityId };
    const taken = sender && (await takeStep(context, sender, edge, target));
    if (holder === undefined || taken === undefined) return;
    const conditions = new Set([...taken.step.conditions, ...goal.conditions]);
    if (!this.#canContinue(goal, target, taken.entityId))
      conditions.add("the token's entity is enabled, and no policy of it denies the access");
    const steps = [{ ...taken.step, conditions: [...conditions] }, ...goal.steps];
    const continues = (access: Access): boolean => {
      const allowed = findAllowedRequest(context, access, { ...edge, kind: taken.step.kind });
      if (allowed?.conditions.every((one) => conditions.has(one)) !== true) return false;
      return !inheritsEntity(target) || this.#canContinue(goal, target, access.grants[0]?.identity?.entity.id ?? '');
    };
    const chain = {
      principal: holder.principal,
      conditions: holder.conditions,
      capabilities: this.#capabilities,
      steps,
    };
    this.reach({ ...chain, candidate }, { scope, continues });
  }

  /** A token has the policies of its role and of its entity, and either can deny what the other grants. */
  #canContinue(goal: Goal, { role }: ChainTarget, entityId: string): boolean {
    if (role === undefined || entityId === '') return true;
    const subject = { scope: goal.node.scope, entityId, policies: goal.policies ?? listRolePolicies(role) };
    const access = resolveAccess(this.#context.current, subject, goal.scope);
    return access !== undefined && goal.continues(access);
  }
}
