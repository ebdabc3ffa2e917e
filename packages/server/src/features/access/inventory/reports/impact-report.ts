// The report runs the real handlers of policies and identities over an overlay of the state. It derives the effects on
// roles, mounts and secrets from their routes (`changes` and `uses`), and reports any other change as not evaluated. A
// `depends-on` edge is evaluated like a use, and its failure passes to what depends on its source.
// docs/reference/access-reports.md lists what the report misses.
import { findAliasByName, readEntity } from '@lockstep/auth/identity/read-identity';
import type { ImpactedUse, ImpactReport } from '@lockstep/reports/access-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import { findMountById } from '@lockstep/engine-system/mount-table';
import { policyStorageKey } from '@lockstep/policy/keys';
import { findValidToken, readIdentity } from '../../../../request/authorize/authenticate.ts';
import { createAclCache } from '../../../../request/services/review-grant.ts';
import { isServicePolicyName } from '../../../../request/authorize/service-policies.ts';
import { isWithin, type Scope } from '../../../../request/scope.ts';
import { identifyCaller } from '../../../../request/inventory/identify-caller.ts';
import { listDescendants, listRelatives, type ReportBody, type ReportContext } from './context.ts';
import { hasEnded } from './dependents.ts';
import { findDerivationSource } from './derivation.ts';
import { listFolders, listConsumedObjects, mayIssue } from './engine-objects.ts';
import { findLoss, type Loss } from './evaluate-use.ts';
import { formatUse, isCallerVisible, isUseVisible } from './format-uses.ts';
import { findOwnerLoss } from './owner-impact.ts';
import { PageCollector } from './pages.ts';
import { type ChangeInput, getRoleKey, listRemovedPolicies, planChanges } from './planned-changes.ts';
import {
  cacheAccess,
  type Caller,
  isContained,
  isFolder,
  iterateCallers,
  iterateCallerUses,
  iterateExactPathUses,
  iteratePathUses,
  type Use,
} from './recorded-uses.ts';
import { type DependencyJudge, reportDependents } from './impacted-dependents.ts';
import type { Effect, Plan, RoleChange, Stage as PlanStage } from './plan.ts';
import { listPoliciesIn } from './policy-uses.ts';
import { listLogins } from './references.ts';
import { iterateTokens, listVariants, type Login, resolveAccess, type Subject } from './subjects.ts';
import { listGrantedVariants } from './access-rules.ts';
import {
  checkToken,
  countRevokedLeases,
  findNarrowedTokens,
  getLeaseGroup,
  predictToken,
  type TracedToken,
} from './token-impact.ts';

interface Stage extends PlanStage {
  /** The result of `findNarrowedTokens`. */
  readonly narrowedTokens: ReadonlyMap<string, TracedToken>;
}

type Verdict = Pick<ImpactedUse, 'outcome' | 'reason'>;
type Finding = Verdict & { readonly use: Use; readonly hasTokens: boolean };

const outcomes: readonly Verdict['outcome'][] = ['denied', 'denied-at-next-login', 'may-be-denied'];

/** Reports the recorded uses and the declared needs that would or might fail after the changes. */
export async function reportImpact(
  context: ReportContext,
  changes: readonly ChangeInput[],
): Promise<ReportBody<ImpactReport>> {
  const plan = await planChanges(context, changes);
  await extendToChildTokens(context, plan);
  const planned = createStage({ plan, acls: createAclCache(), narrowedTokens: new Map() }, changes.length - 1);
  const last = { ...planned, narrowedTokens: await findNarrowedTokens(context, planned) };
  const found = new PageCollector<Finding>(
    context.range,
    ({ outcome, use }) => outcomes.indexOf(outcome) * 2 ** 48 - use.lastMs,
  );
  const callerIds = new Set<string>();
  const mayHaveTokens = createTokenTest(context);
  const ended = new Map<string, boolean>();
  const add = async (use: Use, verdict: Verdict | undefined, hasTokens: boolean): Promise<void> => {
    if (verdict === undefined || !isUseVisible(context, use) || isOwnInspection(context, plan, use)) return;
    if (!ended.has(use.caller.id)) ended.set(use.caller.id, await isFormerHost(context, use.caller));
    if (isContained(context, use) || ended.get(use.caller.id) === true) return;
    found.add({ outcome: verdict.outcome, reason: verdict.reason, use, hasTokens });
    callerIds.add(use.caller.id);
  };
  const judged = new Set<string>();
  for await (const caller of iterateAffectedCallers(context, last)) {
    const hasTokens = await mayHaveTokens(caller);
    const judge = createJudge(context, last, caller, hasTokens);
    for await (const use of iterateCallerUses(context, caller)) await add(use, judge(use), hasTokens);
    judged.add(caller.id);
  }
  for await (const use of iterateAffectedUses(context, plan)) {
    const { id, isRoleDeleted } = use.caller;
    if (judged.has(id) || (isRoleDeleted && !(await mayHaveTokens(use.caller)))) continue;
    await add(use, pickWorst(undefined, listPathEffects(context, last, use), 'denied'), true);
  }
  const { items, total } = found.toPage();
  const leaseCounts = await countRevokedLeases(context, last, judged);
  const impacted = await mapYielding(items, async (finding) => {
    const { use, outcome, reason } = finding;
    const change = await findCause(context, last, finding);
    const leaseCount = leaseCounts.get(getLeaseGroup(use.caller.id, use.scope, use.path)) ?? 0;
    return { ...formatUse(context, use), outcome, reason, change, lease_count: leaseCount };
  });
  const dependents = await reportDependents(context, plan, createDependencyJudge(context, last));
  return {
    impacted: { items: impacted, total },
    caller_count: callerIds.size,
    lease_count: [...leaseCounts.values()].reduce((sum, count) => sum + count, 0),
    dependents,
    unevaluated: plan.unevaluated,
  };
}

/** Reports whether a caller is a removed host, or a service on one. Only a derived role causes a read of the graph. */
async function isFormerHost(context: ReportContext, caller: Caller): Promise<boolean> {
  const source = caller.role && findDerivationSource(context, caller.scope, caller.role.path);
  return source !== undefined && (await hasEnded(context, caller));
}

function createStage({ plan, acls, narrowedTokens }: Omit<Stage, 'state' | 'step'>, step: number): Stage {
  return { plan, step, acls, narrowedTokens, state: (mount) => plan.overlay.read(mount, step) };
}

/** Returns the index of the change that causes an outcome, by binary search. */
async function findCause(context: ReportContext, last: Stage, { use, hasTokens, outcome }: Finding): Promise<number> {
  let low = 0;
  let high = last.step;
  while (low < high) {
    await context.pace();
    const middle = (low + high) >> 1;
    if (createJudge(context, createStage(last, middle), use.caller, hasTokens)(use)?.outcome === outcome) high = middle;
    else low = middle + 1;
  }
  return high;
}

function createDependencyJudge(context: ReportContext, last: Stage): DependencyJudge {
  return async (use) => {
    const verdict = (await isAffected(context, last, use.caller))
      ? createJudge(context, last, use.caller, true)(use)
      : pickWorst(undefined, listPathEffects(context, last, use), 'denied');
    if (verdict === undefined) return undefined;
    const change = await findCause(context, last, { ...verdict, use, hasTokens: true });
    return { is_certain: verdict.outcome !== 'may-be-denied', reason: verdict.reason, change };
  };
}

/**
 * Applies the effects on an entity's logins to its child tokens, which have no role.
 * Terraform always uses a child token.
 */
async function extendToChildTokens(context: ReportContext, { logins, roleChanges }: Plan): Promise<void> {
  if (roleChanges.size === 0) return;
  for await (const caller of iterateCallers(context, await listRelatives(context, context.scope))) {
    const { entityId, loginMount } = caller;
    for (const key of entityId === '' || loginMount === '' ? [] : listLoginKeys(caller)) {
      const effect = logins.get(key);
      const changes = roleChanges.get(key);
      if (effect !== undefined) logins.set(entityId, { ...effect, isCertain: false });
      if (changes !== undefined)
        roleChanges.set(entityId, [...new Set([...(roleChanges.get(entityId) ?? []), ...changes])]);
    }
  }
}

/** Reports whether a use is the client's own listing of a mount that it removes. `plan --prune` always makes one. */
function isOwnInspection({ runtime, call }: ReportContext, { removed }: Plan, use: Use): boolean {
  if (use.capability !== 'list' || !removed.has(use.mount ?? '') || call.presentedToken === undefined) return false;
  const token = findValidToken(runtime, call.presentedToken, call.now);
  return token !== undefined && identifyCaller(token).id === use.caller.id;
}

/** Yields each use of a path whose object changes, once. */
async function* iterateAffectedUses(context: ReportContext, plan: Plan): AsyncGenerator<Use> {
  const merged = new Set<string>();
  for await (const use of searchPlannedPaths(context, plan)) {
    const id = use.isMerged ? `${use.caller.id} ${use.capability} ${use.scope.path}${use.path}` : '';
    if (id === '' || !merged.has(id)) yield use;
    merged.add(id);
  }
}

/** Yields the uses of a plan's paths and folders. A merged use is yielded for each of them that it covers. */
async function* searchPlannedPaths(context: ReportContext, { paths }: Plan): AsyncGenerator<Use> {
  const exact = new Map<string, { readonly scope: Scope; readonly paths: string[] }>();
  for (const [key, { scope, path }] of paths) {
    await context.pace();
    if (listFolders(key.slice(0, -1)).some((folder) => paths.has(folder))) continue;
    if (isFolder(path)) {
      for (const level of path === '' ? [scope, ...(await listDescendants(context, scope))] : [scope])
        yield* iteratePathUses(context, level, path);
    } else {
      const group = exact.get(scope.id) ?? { scope, paths: [] };
      group.paths.push(path);
      exact.set(scope.id, group);
    }
  }
  for (const group of exact.values()) yield* iterateExactPathUses(context, group.scope, group.paths);
}

/** Yields the callers whose login or permissions depend on something that changes. */
async function* iterateAffectedCallers(context: ReportContext, stage: Stage): AsyncGenerator<Caller> {
  const { scopes, removed, roleChanges } = stage.plan;
  if (scopes.size + removed.size + roleChanges.size === 0) return;
  for await (const caller of iterateCallers(context, await listRelatives(context, context.scope)))
    if (isCallerVisible(context, caller) && (await isAffected(context, stage, caller))) yield caller;
}

async function isAffected(context: ReportContext, stage: Stage, caller: Caller): Promise<boolean> {
  const { overlay, scopes, logins, roleChanges } = stage.plan;
  if (stage.narrowedTokens.has(caller.id)) return true;
  const { hits } = overlay;
  for (const scope of scopes.values()) {
    if (!isWithin(scope, caller.scope.id)) continue;
    await context.pace();
    for (const subject of listVariants(caller)) readPermissionInputs(context, stage, subject, scope);
    for (const subject of listGrantedVariants(context, caller)) resolveAccess(stage, subject, scope);
  }
  const hasChangedLogin = listLoginKeys(caller).some((key) => logins.has(key) || roleChanges.has(key));
  const hasOtherEntity = findNextEntityId(context, stage, caller) !== caller.entityId;
  return overlay.hits > hits || hasChangedLogin || hasOtherEntity || listLostMounts(context, stage, caller).length > 0;
}

/**
 * Reads the keys on which a subject's permissions depend. If only its namespace's policies change, that needs no ACL.
 */
function readPermissionInputs(context: ReportContext, stage: Stage, subject: Subject, scope: Scope): void {
  const { identity, policy } = scope.mounts;
  const isSimple = scope.id === subject.scope.id && !stage.plan.overlay.hasWrites(identity);
  const names = isSimple ? listPoliciesIn(context, scope, subject) : undefined;
  if (names === undefined || names.some(isServicePolicyName)) resolveAccess(stage, subject, scope);
  else for (const name of names) stage.state(policy).version(policyStorageKey(name));
}

/**
 * Returns a function that reports whether tokens with a caller's recorded policies can still exist. After a role has
 * gained a policy, its old list matters only until those tokens expire.
 */
function createTokenTest(context: ReportContext): (caller: Caller) => Promise<boolean> {
  const scanned = new Set<string>();
  const live = new Set<string>();
  const isStale = (one: Subject & Login): boolean => one.isRoleDeleted || listVariants(one).length > 1;
  const identify = (one: Subject & Login): string => [one.loginMount, one.entityId, ...one.policies].join();
  return async (caller) => {
    const { role, scope, loginMount } = caller;
    const mount = findMountById(context.runtime.state(scope.mounts.system), loginMount);
    if (loginMount !== '' && mount === undefined) return false;
    if (caller.isRoleDeleted && mount?.plugin === undefined) return false;
    const types = [role?.data['token_type'], mount?.view.tokenKind];
    if (!isStale(caller) || types.includes('batch') || types.includes('default-batch')) return true;
    if (!scanned.has(scope.id))
      for await (const token of iterateTokens(context, scope)) if (isStale(token)) live.add(identify(token));
    scanned.add(scope.id);
    return live.has(identify(caller));
  };
}

/** Returns a function that finds the worst outcome for each use of a caller. */
function createJudge(
  context: ReportContext,
  stage: Stage,
  caller: Caller,
  hasTokens: boolean,
): (use: Use) => Verdict | undefined {
  const compare = (before: Subject, after: Subject): ((use: Use) => Loss | undefined) => {
    const had = cacheAccess(context.current, before);
    const has = cacheAccess(stage, after);
    return (use) => findLoss(context, use, had(use), has(use));
  };
  const current = { ...caller, policies: caller.nextPolicies ?? caller.policies };
  const isSame = (other: Subject): boolean =>
    other.entityId === caller.entityId && other.policies.join() === caller.policies.join();
  const isExact = caller.nextPolicies !== undefined;
  const removed = isExact && caller.role ? listRemovedPolicies(stage, getRoleKey(caller.scope, caller.role.path)) : [];
  const findCreatorLoss = createCreatorJudge(context, stage, caller);
  // A token loses a policy with its role, and gains none before its next login.
  const withTokens = [...(hasTokens ? [caller] : []), ...listGrantedVariants(context, current)].map((one) =>
    compare(one, { ...one, policies: one.policies.filter((name) => !removed.includes(name)) }),
  );
  const afterLogin = (caller.isRoleDeleted ? [] : listNextSubjects(context, stage, current))
    .filter((next) => !isSame(next) || !isSame(current))
    .map((next) => ({ find: compare(current, next), hasSameEntity: next.entityId === caller.entityId }));
  const ofMounts = pickWorst(undefined, listApplied(stage, listLostMounts(context, stage, caller)), 'denied');
  const loginEffects = listLoginKeys(caller).map((key) => stage.plan.logins.get(key));
  const ofLogin = pickWorst(ofMounts, listApplied(stage, loginEffects), 'denied');
  return (use) => {
    if (!hasTokens && caller.isRoleDeleted) return undefined;
    const now = pickWorst(
      ofLogin,
      [
        ...listPathEffects(context, stage, use),
        findOwnerLoss(context, stage, use),
        ...withTokens.map((find) => find(use)),
        findCreatorLoss?.(use),
      ],
      'denied',
    );
    return afterLogin.reduce((worst, { find, hasSameEntity }) => {
      const outcome = hasSameEntity ? 'denied' : 'denied-at-next-login';
      return pickWorst(worst, [find(use)], isExact ? outcome : 'may-be-denied');
    }, now);
  };
}

/** Returns a function that finds what a child token or orphan loses with its creator, if the caller is such a token. */
function createCreatorJudge(
  context: ReportContext,
  stage: Stage,
  caller: Caller,
): ((use: Use) => Loss | undefined) | undefined {
  const traced = stage.narrowedTokens.get(caller.id);
  const before = traced && checkToken(context.current, traced.lineage);
  if (traced === undefined || before === undefined) return undefined;
  const after = predictToken(stage, traced);
  const had = cacheAccess(context.current, { ...caller, policies: before.policies });
  const has = after && cacheAccess(stage, { ...caller, policies: after.policies });
  const reason = after === undefined ? "its creator's login ends" : 'its creator can no longer grant its policies';
  return (use) => {
    const loss = findLoss(context, use, had(use), has?.(use));
    return loss && { ...loss, reason };
  };
}

function pickWorst(
  known: Verdict | undefined,
  losses: readonly (Loss | undefined)[],
  ifCertain: Verdict['outcome'],
): Verdict | undefined {
  let worst = known;
  for (const loss of losses) {
    if (loss === undefined) continue;
    const outcome = loss.isCertain ? ifCertain : 'may-be-denied';
    if (worst === undefined || outcomes.indexOf(outcome) < outcomes.indexOf(worst.outcome))
      worst = { outcome, reason: loss.reason };
  }
  return worst;
}

function listApplied({ step }: Stage, effects: readonly (Effect | undefined)[]): readonly Effect[] {
  return effects.filter((effect): effect is Effect => effect !== undefined && effect.change <= step);
}

function listPathEffects(context: ReportContext, stage: Stage, use: Use): readonly Effect[] {
  const { removed, objects, paths } = stage.plan;
  if (paths.size === 0) return [];
  const { scope, isMissing } = use;
  const consumed = isMissing || objects.size === 0 ? [] : listConsumedObjects(context, use);
  const effects = consumed.map((object) => objects.get(scope.path + object));
  return listApplied(stage, [
    ...[...scope.ancestors, scope.id, use.mount ?? '']
      .map((id) => removed.get(id))
      .filter((effect) => effect?.isIssuanceOnly !== true || mayIssue(context, use)),
    ...effects.filter((effect) => (use.revision?.version ?? 0) <= (effect?.version ?? Infinity)),
    findWriteEffect(stage, use),
  ]);
}

/**
 * Returns a deletion's effect on a recorded write: a deleted secret cannot be patched, and writing it again needs
 * `create`.
 */
function findWriteEffect(stage: Stage, { scope, path, capability, caller }: Use): Effect | undefined {
  const effect = stage.plan.writes.get(`${capability} ${scope.path}${path}`);
  if (effect === undefined || capability === 'patch') return effect;
  const canCreate = (subject: Subject): boolean =>
    resolveAccess(stage, subject, scope)
      ?.acl.capabilities(path)
      .some((name) => name === 'create' || name === 'root') === true;
  return listVariants(caller).every(canCreate)
    ? undefined
    : { ...effect, reason: `${effect.reason}, and the caller lacks create` };
}

/**
 * Lists the deletions of auth mounts that affect a caller. They revoke tokens with their children, and end external
 * memberships.
 */
function listLostMounts(context: ReportContext, { plan: { removed } }: Stage, caller: Caller): readonly Effect[] {
  if (removed.size === 0) return [];
  const own = removed.get(caller.loginMount);
  if (own !== undefined) return [own];
  const identity = readIdentity(context.runtime, caller.scope, caller.entityId);
  if (caller.loginMount !== '' && identity?.groups.some(({ isExternal }) => isExternal) !== true) return [];
  return listLogins(context, caller.scope, identity?.entity)
    .flatMap(({ mountId }) => removed.get(mountId) ?? [])
    .map((effect) => ({ ...effect, isCertain: false }));
}

function listLoginKeys(caller: Caller): readonly string[] {
  const { scope, role } = caller;
  return [...(role === undefined ? [] : [getRoleKey(scope, role.path)]), getIssuerKey(caller)];
}

/** Returns the auth mount or the entity that issues a caller's tokens. An orphan has only a link to its creator. */
function getIssuerKey({ loginMount, entityId, linkedEntities }: Caller): string {
  return loginMount || entityId || (linkedEntities.at(-1)?.entityId ?? '');
}

/**
 * Lists the subjects that a caller may become at its next login.
 * A change of a directory group or a parent's role may not apply.
 */
function listNextSubjects(context: ReportContext, stage: Stage, caller: Caller): readonly Subject[] {
  const list = (key: string): readonly RoleChange[] =>
    stage.plan.roleChanges.get(key)?.filter(({ change }) => change <= stage.step) ?? [];
  const policies = new Set(caller.policies);
  for (const { added, removed } of caller.role === undefined ? [] : list(getRoleKey(caller.scope, caller.role.path))) {
    for (const name of removed) policies.delete(name);
    for (const name of added) policies.add(name);
  }
  const shared = list(getIssuerKey(caller));
  for (const name of shared.flatMap(({ removed }) => removed)) policies.delete(name);
  const next = {
    scope: caller.scope,
    hasOnlyNamedPolicies: caller.hasOnlyNamedPolicies === true,
    entityId: findNextEntityId(context, stage, caller),
    policies: [...policies].sort(),
  };
  const added = shared.flatMap((change) => change.added);
  return added.length === 0 ? [next] : [next, { ...next, policies: [...policies, ...added] }];
}

/**
 * Returns the entity of a caller's next login. The ID is empty if its alias is deleted, because a new entity has no
 * policies.
 */
function findNextEntityId(context: ReportContext, stage: Stage, { scope, entityId, loginMount }: Caller): string {
  if (!stage.plan.overlay.hasWrites(scope.mounts.identity)) return entityId;
  const before = context.runtime.state(scope.mounts.identity);
  const after = stage.state(scope.mounts.identity);
  const login = listLogins(context, scope, readEntity(before, entityId)).find(({ mountId }) => mountId === loginMount);
  return login === undefined ? entityId : (findAliasByName(after, login.alias)?.ownerId ?? '');
}
