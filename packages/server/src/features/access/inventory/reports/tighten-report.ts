// `policy/src/tighten.ts` compares the policy with each policy that a token has, or can get by a login, together with
// it. An unused rule that overrides a broader grant stays, without capabilities. The proposal is then evaluated against
// every use, and against the needs of services and their owners.
import type { TightenReport } from '@lockstep/reports/access-reports';
import type { Capability } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { parsePolicyName } from '@lockstep/contract/policy-name';
import type { CompiledPolicy } from '@lockstep/policy/compile';
import { responseWrappingPolicyName } from '@lockstep/policy/built-in';
import { policyStorageKey } from '@lockstep/policy/keys';
import { readPolicy } from '@lockstep/policy/read-policy';
import { parsePathPattern } from '@lockstep/policy/rule';
import { encodeStoredPolicy, type PolicySource } from '@lockstep/policy/stored-policy';
import { type RuleUsage, tightenPolicy } from '@lockstep/policy/tighten';
import type { PermissionSource } from '../../../../request/authorize/authenticate.ts';
import { createAclCache } from '../../../../request/services/review-grant.ts';
import { listCompanions } from './companions.ts';
import { listForwardedPaths, type ReportBody, type ReportContext } from './context.ts';
import {
  type EvaluatedUse,
  findLoss,
  listDecidingRules,
  listNeededCapabilities,
  resolveUseTarget,
} from './evaluate-use.ts';
import { isCallerVisible } from './format-uses.ts';
import { sliceToPage } from './pages.ts';
import { iteratePolicyCallers } from './policy-uses.ts';
import { cacheAccess } from './recorded-uses.ts';
import { StateOverlay } from '@lockstep/contract/state-overlay';
import { findDerivationSource } from './derivation.ts';
import { iterateDependents } from './dependents.ts';
import { resolveCandidateAccess } from './holders.ts';
import type { Access } from './subjects.ts';
import { listRequestablePolicies } from './access-rules.ts';

/** Maximum number of exact paths that replace a wildcard. More would be harder to review than the wildcard. */
const pathsPerNarrowedRuleMax = 20;
/** Maximum size of the policies that `tighten` compares with, in bytes. They take up to twenty times as much memory. */
const companionsSizeMax = 8 * 1024 * 1024;

/**
 * Proposes the smallest form of a policy that allows its recorded uses and the needs of services, and gives nobody new
 * access.
 */
export async function reportTightened(context: ReportContext, given: string): Promise<ReportBody<TightenReport>> {
  const { runtime, scope, evidence, notes } = context;
  const name = parsePolicyName('policy', given);
  const state = runtime.state(scope.mounts.policy);
  const policy = readPolicy(state, name);
  if (policy === undefined) throw new LockstepError('not-found', `policy "${name}" does not exist`);
  if (policy.isRoot || name === responseWrappingPolicyName)
    throw fieldError('policy', 'must be one that can be changed');
  if (context.startMs < Date.parse(evidence.record_start))
    throw fieldError(
      'since',
      `is longer than the record, which starts at ${evidence.record_start}; shorten or omit it`,
    );
  const source = findDerivationSource(context, scope, `sys/policies/acl/${name}`);
  if (source !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `policy "${name}" is derived from the ${source.kind} "${source.name}"; remove unused paths from the service's definition instead`,
    );
  const requestable = await listRequestablePolicies(context, scope);
  if (requestable.has(name))
    throw new LockstepError(
      'failed-precondition',
      `an access rule grants policy "${name}" for rare needs, which recorded uses do not show; review it by hand`,
    );
  const companions = await readCompanions(context, name, requestable);
  const { usage, callerCount } = await collectUsage(context, name);
  const unrecorded = listForwardedPaths(context, scope).map((path) => parsePathPattern(`${path}*`));
  const allowsSlashes = policy.templates.some((template) => template.allowsSlashes);
  if (allowsSlashes) notes.add('Write this policy with allow_slashes_in_identity_templates, like the current one.');
  if (evidence.period_start === evidence.record_start)
    notes.add('The period is the whole record. If a job has not run in that time, the proposal removes its access.');
  if (!evidence.is_complete)
    notes.add('The record has gaps. The policy may omit access that was used only during one.');
  for (const keepsPaths of [false, true]) {
    const input = { policy, companions, usage, unrecorded, keepsPaths, pace: context.pace };
    const { text, rules } = await tightenPolicy(input);
    if (!(await allowsRecordedUses(context, name, { text, allowsSlashes }))) continue;
    const isChanged = rules.some(({ action }) => action !== 'kept');
    return {
      name,
      policy: text,
      is_changed: isChanged,
      caller_count: callerCount,
      rules: sliceToPage(rules, context.range),
    };
  }
  throw new LockstepError(
    'failed-precondition',
    `found no smaller form of policy "${name}" that allows every recorded use`,
  );
}

async function readCompanions(
  context: ReportContext,
  name: string,
  requestable: Iterable<string>,
): Promise<readonly CompiledPolicy[]> {
  const companions: CompiledPolicy[] = [];
  let size = 0;
  for (const other of new Set([...(await listCompanions(context, context.scope, name)), ...requestable])) {
    await context.pace();
    const policy = readPolicy(context.runtime.state(context.scope.mounts.policy), other);
    if (policy === undefined) continue;
    size += policy.size;
    if (size > companionsSizeMax)
      throw new LockstepError(
        'too-large',
        `the policies that accompany "${name}" exceed ${companionsSizeMax} bytes; tighten them first`,
      );
    companions.push(policy);
  }
  return companions;
}

async function collectUsage(
  context: ReportContext,
  name: string,
): Promise<{ readonly usage: ReadonlyMap<string, RuleUsage>; readonly callerCount: number }> {
  const usage = new Map<string, RuleUsage>();
  let callerCount = 0;
  const add = (access: Access | undefined, use: EvaluatedUse): boolean => {
    const rules = listDecidingRules(context, access, use).filter(
      ({ scope, policy }) => scope.id === context.scope.id && policy === name,
    );
    for (const { text } of rules) usage.set(text, addUse(context, use, usage.get(text)));
    return rules.length > 0;
  };
  for await (const dependent of iterateDependents(context, context.scope)) {
    const access = resolveCandidateAccess(context, dependent, context.scope);
    for (const need of dependent.needs) {
      await context.pace();
      if (add(access, need)) context.notes.add('The needs of declared services count as uses.');
    }
  }
  for await (const { caller, subjects, uses } of iteratePolicyCallers(context, context.scope, name)) {
    if (isCallerVisible(context, caller)) callerCount++;
    for (const resolve of subjects.map((subject) => cacheAccess(context.current, subject)))
      for (const use of uses) {
        await context.pace();
        add(resolve(use), use);
      }
  }
  return { usage, callerCount };
}

function addUse(
  context: ReportContext,
  use: EvaluatedUse,
  usage: RuleUsage = { capabilities: new Set(), paths: new Map() },
): RuleUsage {
  const add = (known: Iterable<Capability> = []): ReadonlySet<Capability> =>
    new Set([...known, ...listNeededCapabilities(use)]);
  const capabilities = add(usage.capabilities);
  if (usage.paths === undefined || use.isMerged) return { capabilities, paths: undefined };
  const target = resolveUseTarget(context, use);
  const path = use.scope.path.slice(context.scope.path.length) + target.path;
  const paths = new Map(usage.paths).set(path, add(usage.paths.get(path)));
  // Callers of such a route may use several spellings, and only one is recorded.
  const hasOneSpelling = (target.canonicalPath ?? target.path) === target.path;
  return { capabilities, paths: hasOneSpelling && paths.size <= pathsPerNarrowedRuleMax ? paths : undefined };
}

/**
 * Checks every use against the proposal. Removing a rule can activate a deny rule for a path alias or a descendant
 * namespace.
 */
async function allowsRecordedUses(context: ReportContext, name: string, proposal: PolicySource): Promise<boolean> {
  const overlay = new StateOverlay(context.runtime);
  overlay.write(context.scope.mounts.policy, 0).put(policyStorageKey(name), encodeStoredPolicy(proposal));
  const proposed: PermissionSource = { state: (mount) => overlay.read(mount), acls: createAclCache() };
  for await (const dependent of iterateDependents(context, context.scope)) {
    const [before, after] = [context.current, proposed].map((current) =>
      resolveCandidateAccess({ ...context, current }, dependent, context.scope),
    );
    for (const need of dependent.needs) {
      await context.pace();
      if (findLoss(context, need, before, after) !== undefined) return false;
    }
  }
  for await (const { subjects, uses } of iteratePolicyCallers(context, context.scope, name))
    for (const subject of subjects) {
      const before = cacheAccess(context.current, subject);
      const after = cacheAccess(proposed, subject);
      for (const use of uses) {
        await context.pace();
        if (findLoss(context, use, before(use), after(use)) !== undefined) return false;
      }
    }
  return true;
}
