// Finds who can obtain access in one step, in both directions. The result of a step is never the start of another.
import type {
  AccessStep,
  IndirectGrant,
  ObjectReference,
  PathGrant,
  PathReport,
  PrincipalReport,
} from '@lockstep/reports/access-reports';
import { LockstepError } from '@lockstep/contract/errors';
import { readSourceVaultConfig } from '@lockstep/engine-system/forwarding/records';
import { getTemplateBound } from '@lockstep/policy/pattern-overlap';
import { readPolicy } from '@lockstep/policy/read-policy';
import { clusterMounts } from '@lockstep/storage/mounts';
import { type AccessNode, getNodeKey } from '../../../../request/access-edges.ts';
import { listMountedEngines } from '../../../../request/routing/resolve-mount.ts';
import { rootScope, type Scope } from '../../../../request/scope.ts';
import { listMemberIds } from './access-rules.ts';
import { listDescendants, listForwardedPaths, listLineage, type ReportContext } from './context.ts';
import { findLogin } from './dependents.ts';
import { type Candidate, iterateHolders, resolveCandidateAccess } from './holders.ts';
import { PageCollector } from './pages.ts';
import { checkStep } from './request-rules.ts';
import { StepIndex } from './step-index.ts';
import { listAdministrationSteps, listStepsTo, type Step } from './steps.ts';
import { iterateGroups, readRoles } from './subjects.ts';

/** Maximum time spent on indirect access, so that the rest of the report can meet the request's deadline. */
const indirectAccessMsMax = 15_000;

/** A principal whose own policies give it capabilities on the report's path. */
export type DirectGrant = Omit<PathGrant, 'rules'> & { readonly candidate: Candidate };
export type Actor = Pick<Candidate, 'subject' | 'role' | 'group'>;

type GrantingStep = Step & Pick<PathGrant, 'capabilities'>;
/** The capabilities with which each principal is already listed. */
type ListedCapabilities = Map<string, readonly string[]>;

const getKey = ({ namespace, path }: ObjectReference): string => namespace + path;

/** Lists the administrators of a namespace, and who can obtain the access of one of `direct`. */
export async function findIndirectAccess(
  report: ReportContext,
  scope: Scope,
  direct: readonly DirectGrant[],
): Promise<Pick<PathReport, 'indirect' | 'administrators' | 'indirect_notes'>> {
  const listed: ListedCapabilities = new Map();
  const administering: ListedCapabilities = new Map();
  const administrators = new PageCollector<IndirectGrant>(report.range);
  const indirect = new PageCollector<IndirectGrant>(
    report.range,
    ({ principal, step }) => 2 * Number(administering.has(getKey(principal))) + Number(step.conditions.length > 0),
  );
  const lineage = listLineage(report, scope).slice(report.visibility.top.ancestors.length).toReversed();
  const failures = await runWithinLimits(report, async (context) => {
    for (const home of lineage) {
      const steps = (await listAdministrationSteps(context, home)).map((step) => ({ ...step, capabilities: ['any'] }));
      for await (const grant of iterateGains(context, home, steps, administering)) administrators.add(grant);
    }
    for (const grant of direct) {
      await context.pace();
      if (grant.conditions.every((name) => name === 'login')) addListed(listed, grant);
    }
    for (const home of lineage) {
      const steps = await listGrantingSteps(
        context,
        direct.filter(({ candidate }) => candidate.subject.scope.id === home.id),
      );
      for await (const grant of iterateGains(context, home, steps, listed)) indirect.add(grant);
    }
  });
  const limit =
    'Indirect access covers one step. Whoever can issue a certificate or JWT that a listed role accepts can also log in.';
  return {
    indirect: indirect.toPage(),
    administrators: administrators.toPage(),
    indirect_notes: [...failures, limit, ...lineage.flatMap((home) => describeUnknownLogins(report, home))],
  };
}

/** Lists the roles, groups and namespaces whose access one of `actors` can obtain, in `home` and its descendants. */
export async function findObtainable(
  report: ReportContext,
  home: Scope,
  actors: readonly Actor[],
): Promise<Pick<PrincipalReport, 'can_become' | 'indirect_notes'>> {
  const page = new PageCollector<AccessStep>(report.range, ({ to, conditions }) =>
    to === null ? -1 : conditions.length,
  );
  const failures = await runWithinLimits(report, async (context) => {
    for (const scope of [home, ...(await listDescendants(context, home))])
      for await (const step of iterateObtainable(context, scope, actors)) page.add(step);
  });
  const limit =
    'Indirect access covers one step, and omits logins with a certificate or JWT that the principal can issue.';
  return { can_become: page.toPage(), indirect_notes: [...failures, limit] };
}

async function* iterateObtainable(
  context: ReportContext,
  scope: Scope,
  actors: readonly Actor[],
): AsyncGenerator<AccessStep> {
  const found = new Set<string | undefined>();
  let index: StepIndex<Step> | undefined;
  for (const actor of actors) {
    await context.pace();
    const access = resolveCandidateAccess(context, actor, scope);
    if (access === undefined) continue;
    index ??= await indexAllSteps(context, scope);
    for await (const step of index.iterate(access, actor.role)) {
      await context.pace();
      if (found.has(step.to?.path) || step.entityId === actor.subject.entityId) continue;
      const allowed = checkStep(context, access, step);
      if (allowed === undefined) continue;
      found.add(step.to?.path);
      yield allowed;
    }
  }
}

async function indexAllSteps(context: ReportContext, scope: Scope): Promise<StepIndex<Step>> {
  const index = new StepIndex(scope, context.pace);
  await index.add(await listAdministrationSteps(context, scope));
  for (const { path } of (await readRoles(context, scope)).all)
    await index.add(await listStepsTo(context, { kind: 'role', scope, name: path }));
  for await (const { id } of iterateGroups(context, scope))
    await index.add(await listStepsTo(context, { kind: 'group', scope, name: id }));
  return index;
}

async function listGrantingSteps(
  context: ReportContext,
  direct: readonly DirectGrant[],
): Promise<readonly GrantingStep[]> {
  const targets = new Map<string, readonly [AccessNode, readonly string[]]>();
  for (const { candidate, capabilities } of direct) {
    await context.pace();
    for await (const node of iterateTargets(context, candidate)) {
      const [, known = []] = targets.get(getNodeKey(node)) ?? [];
      targets.set(getNodeKey(node), [node, [...new Set([...known, ...capabilities])].sort()]);
    }
  }
  const steps: GrantingStep[] = [];
  // The widest access comes first, so that one request does not also list its sender for a part of it.
  for (const [node, capabilities] of [...targets.values()].sort(([, a], [, b]) => b.length - a.length))
    for (const step of await listStepsTo(context, node)) steps.push({ ...step, capabilities });
  return steps;
}

/** Yields a role or group itself. For an entity, it yields the roles whose logins always have that entity. */
async function* iterateTargets(context: ReportContext, { node, role }: Candidate): AsyncGenerator<AccessNode> {
  if (node === undefined) return;
  if (node.kind !== 'entity') return yield node;
  for (const { from } of await context.graph.listEdges('to', node, ['logs-in-as'])) {
    const name = from.kind === 'role' ? from.name : await findLogin(context, from, 'role');
    if (name !== undefined && (role === undefined || role.path === name)) yield { ...node, kind: 'role', name };
  }
}

/** Yields each allowed step that gives its sender a capability that is not yet in `listed`, and adds it there. */
async function* iterateGains(
  context: ReportContext,
  scope: Scope,
  steps: readonly GrantingStep[],
  listed: ListedCapabilities,
): AsyncGenerator<IndirectGrant> {
  const index = new StepIndex<GrantingStep>(scope, context.pace);
  await index.add(steps);
  const offered = [...new Set(steps.flatMap(({ capabilities }) => capabilities))];
  for await (const { principal, conditions, access, candidate } of await selectSenders(context, scope, index)) {
    const isListed = (capability: string): boolean => listed.get(getKey(principal))?.includes(capability) === true;
    for await (const step of index.iterate(access, candidate.role)) {
      await context.pace();
      if (offered.every(isListed)) break;
      if (step.capabilities.every(isListed) || step.entityId === candidate.subject.entityId) continue;
      const allowed = checkStep(context, access, step);
      if (allowed === undefined) continue;
      const grant = { principal, conditions, capabilities: step.capabilities, step: allowed };
      addListed(listed, grant);
      yield grant;
    }
  }
}

function addListed(listed: ListedCapabilities, { principal, capabilities }: Omit<PathGrant, 'rules'>): void {
  listed.set(getKey(principal), [...(listed.get(getKey(principal)) ?? []), ...capabilities]);
}

/** Selects the holders of a policy that matches a step, and those to which a step is open. */
async function selectSenders(
  context: ReportContext,
  scope: Scope,
  index: StepIndex<Step>,
): Promise<ReturnType<typeof iterateHolders>> {
  const matchesStep = async (home: Scope, name: string): Promise<boolean> => {
    const { rules = [], templates = [] } = readPolicy(context.runtime.state(home.mounts.policy), name) ?? {};
    for (const rule of [...rules, ...templates.map((one) => ({ ...one, pattern: getTemplateBound(one) }))])
      if ((await index.listMatches(home, rule)).length > 0) return true;
    return false;
  };
  const { openTo } = index;
  const memberIds = await listMemberIds(context, scope, openTo);
  return iterateHolders(context, scope, matchesStep, ({ node, role }) =>
    role === undefined ? memberIds.has(node?.name ?? '') : openTo.has(role.path),
  );
}

/** Only a plugin or the source Vault knows who can log in there. */
function describeUnknownLogins(context: ReportContext, scope: Scope): readonly string[] {
  const { runtime, visibility } = context;
  const undeclared = listMountedEngines(runtime, scope).filter(({ engine }) =>
    engine.routes.some(({ exposes }) => exposes === undefined),
  );
  const trustsSource =
    scope.id === rootScope.id && readSourceVaultConfig(runtime.state(clusterMounts.forwarding))?.isTrusted;
  return [...undeclared.map(({ path }) => path), ...listForwardedPaths(context, scope)]
    .filter((path) => path.startsWith('auth/'))
    .concat(trustsSource ? 'sys/forwarding' : [])
    .filter((path) => visibility.showsPath(scope, `${path}*`))
    .map((path) => `It is unknown who can obtain access through ${scope.path}${path}. Review that separately.`);
}

/** Returns a note if `run` stops at a limit, so that the report still answers its other questions. */
async function runWithinLimits(
  context: ReportContext,
  run: (context: ReportContext) => Promise<void>,
): Promise<readonly string[]> {
  const deadline = performance.now() + indirectAccessMsMax;
  const pace = (): Promise<void> => {
    if (performance.now() > deadline) throw new LockstepError('too-large', 'its evaluation took too long');
    return context.pace();
  };
  try {
    await run({ ...context, pace });
    return [];
  } catch (error) {
    if (!(error instanceof LockstepError) || error.code !== 'too-large') throw error;
    return [`Indirect access is INCOMPLETE, because ${error.message}.`];
  }
}
