import type { AccessCondition, PathGrant, PathReport, ReportedRule } from '@lockstep/reports/access-reports';
import { rootPolicyName } from '@lockstep/policy/built-in';
import type { TemplateRule } from '@lockstep/policy/compile';
import { fitTemplateToPath, getTemplateBound } from '@lockstep/policy/pattern-overlap';
import { type AclRequestPath, getEffectiveCapabilities } from '@lockstep/policy/policy-path';
import { readPolicy } from '@lockstep/policy/read-policy';
import { canMatchUnderPrefix, comparePatterns, matchesPath, type Permissions } from '@lockstep/policy/rule';
import type { Scope } from '../../../../request/scope.ts';
import type { ReportContext } from './context.ts';
import {
  getLayerPrefix,
  listEffectiveRules,
  listSamplePaths,
  listSourceRules,
  type SourceRule,
} from './evaluate-use.ts';
import { iterateHolders, type VisibleHolder } from './holders.ts';
import { type Assignment, listAssignments } from './references.ts';
import { listLoginTemplates, type LoginTemplates } from './login-templates.ts';
import { type Access, getPolicyKey, resolveAccess } from './subjects.ts';
import { hasConstraints } from '@lockstep/service/allows-need';
import { type DirectGrant, findIndirectAccess } from './indirect-access.ts';
import { isReserved } from './request-rules.ts';

/** Maximum number of rules that explain one principal's access to a path. */
const rulesPerGrantMax = 10;

/** Lists the principals that can use a path, or any path below it if it ends in a slash. */
export async function findWhoCan(
  context: ReportContext,
  scope: Scope,
  target: AclRequestPath,
): Promise<Pick<PathReport, 'can' | 'indirect' | 'administrators' | 'indirect_notes'>> {
  const { offset, limit } = context.range;
  const items: PathGrant[] = [];
  const direct: DirectGrant[] = [];
  let total = 0;
  const isRelevant = (home: Scope, name: string): boolean => {
    const policy = readPolicy(context.runtime.state(home.mounts.policy), name);
    if (policy === undefined) return false;
    // A rule without the final slash allows listing the folder.
    const path = scope.path.slice(home.path.length) + target.path.replace(/\/$/, '');
    const patterns = [...policy.rules.map(({ pattern }) => pattern), ...policy.templates.map(getTemplateBound)];
    return (
      policy.isRoot || patterns.some((pattern) => (isFolder(target) ? canMatchUnderPrefix : matchesPath)(pattern, path))
    );
  };
  for await (const found of iterateHolders(context, scope, isRelevant)) {
    const holder = { ...found, ofLogin: await listLoginTemplates(context, found.access) };
    const evaluation = evaluate(context, holder, target);
    if (evaluation.capabilities.length > 0) direct.push(toDirectGrant(holder, evaluation));
    if (isRedundant(context, holder, target, evaluation)) continue;
    if (++total > offset && items.length < limit) items.push(explain(context, holder, evaluation));
  }
  return { can: { items, total }, ...(await findIndirectAccess(context, scope, direct)) };
}

function toDirectGrant(
  holder: VisibleHolder & Pick<DirectGrant, 'candidate'>,
  { capabilities, paths, templates }: Evaluation,
): DirectGrant {
  const { candidate, principal, access } = holder;
  const rules = access.grants.flatMap((layer) => paths.flatMap((path) => listEffectiveRules(access, layer, path)));
  const conditions = holder.conditions.concat(
    templates.length > 0 ? 'template' : [],
    rules.some(hasConstraints) ? 'constraints' : [],
  );
  return { candidate, principal, capabilities, conditions };
}

const isFolder = ({ path }: AclRequestPath): boolean => path.endsWith('/');

/**
 * Reports whether a holder adds nothing to its baseline. A login is kept if its role changes the access, or grants it
 * too.
 */
function isRedundant(
  context: ReportContext,
  holder: VisibleHolder,
  target: AclRequestPath,
  { capabilities, paths }: Evaluation,
): boolean {
  const { baseline, principal, tokenPolicies } = holder;
  if (baseline === undefined) return capabilities.length === 0;
  const isOwn = ({ scope, policy }: SourceRule): boolean =>
    scope.id === baseline.scope.id && tokenPolicies.includes(policy);
  const isLogin = principal.kind === 'entity';
  if (isLogin && capabilities.length > 0 && listSources(context, holder.access, paths).some(isOwn)) return false;
  const access = resolveAccess(context.current, baseline, holder.access.scope);
  const covered = access === undefined ? [] : evaluate(context, { ...holder, access }, target).capabilities;
  return isLogin ? covered.join() === capabilities.join() : capabilities.every((name) => covered.includes(name));
}

interface Evaluation {
  readonly capabilities: readonly string[];
  /** The path, or samples of the allowed paths in a folder. */
  readonly paths: readonly AclRequestPath[];
  /** The templated rules that could match the path for some identity. */
  readonly templates: readonly SourceRule[];
}

function evaluate(
  context: ReportContext,
  { access, principal, ofLogin }: VisibleHolder & { readonly ofLogin?: LoginTemplates },
  target: AclRequestPath,
): Evaluation {
  const allowed = (isFolder(target) ? listSamples(context, access, target.path) : [target])
    .map((path) => ({ path, granted: getEffectiveCapabilities(access.acl, path) }))
    .filter(({ granted }) => !granted.includes('deny'))
    .filter(
      ({ granted, path }) =>
        granted.includes('sudo') || granted.includes('root') || !isReserved(context, access, path.path),
    );
  const hasIdentity = principal.kind !== 'role' && principal.kind !== 'group';
  const templates =
    hasIdentity && !ofLogin?.size
      ? []
      : listFittingTemplates(context, access, target, hasIdentity ? ofLogin : undefined);
  const all = [
    ...allowed.flatMap(({ granted }) => granted),
    ...templates.flatMap(({ rule }) => [...rule.capabilities]),
  ];
  return {
    capabilities: [...new Set(all)].sort(),
    paths: isFolder(target) ? allowed.map(({ path }) => path) : [target],
    templates,
  };
}

function listSamples({ visibility }: ReportContext, access: Access, folder: string): readonly AclRequestPath[] {
  const samples = listSamplePaths(access, folder);
  return [folder, ...samples.filter((path) => visibility.showsPath(access.scope, path))].map((path) => ({ path }));
}

/** @param only - Replaces the templates of the policies. */
export function listFittingTemplates(
  { runtime }: ReportContext,
  access: Access,
  target: AclRequestPath,
  only?: LoginTemplates,
): readonly SourceRule[] {
  const listTemplates = (scope: Scope, policy: string): readonly TemplateRule[] =>
    (only
      ? only.get(getPolicyKey(scope, policy))
      : readPolicy(runtime.state(scope.mounts.policy), policy)?.templates) ?? [];
  return access.grants.flatMap(({ scope, acl, policies, lacksMfa }) => {
    const path = getLayerPrefix(access, { scope }) + target.path;
    const effective = acl.findEffectiveRule(path);
    return (lacksMfa === true ? [] : policies).flatMap((policy) =>
      listTemplates(scope, policy).flatMap((template) => {
        const pattern = fitTemplateToPath(template, path);
        const isOverridden =
          effective !== undefined && !template.allowsSlashes && comparePatterns(effective.pattern, pattern) > 0;
        const fits = isFolder(target)
          ? canMatchUnderPrefix(pattern, path)
          : matchesPath(pattern, path) && !isOverridden;
        return fits ? { scope, policy, text: template.text, rule: { ...template, pattern } } : [];
      }),
    );
  });
}

function listSources(context: ReportContext, access: Access, paths: readonly AclRequestPath[]): readonly SourceRule[] {
  return access.grants.flatMap((layer) => {
    const merged = paths.flatMap((path) => listEffectiveRules(access, layer, path));
    return listSourceRules(context, layer, merged);
  });
}

function explain(
  context: ReportContext,
  holder: VisibleHolder,
  { capabilities, paths, templates }: Evaluation,
): PathGrant {
  const sources = [...listSources(context, holder.access, paths), ...templates];
  const assignments = listAssignments(context, holder);
  const rules = sources
    .slice(0, rulesPerGrantMax)
    .flatMap((source) =>
      assignments
        .filter(({ scope, reported }) => scope.id === source.scope.id && reported.policy.name === source.policy)
        .map((assignment) => formatRule(assignment, source.text, source.rule, templates.includes(source))),
    );
  if (Math.max(sources.length, rules.length) > rulesPerGrantMax)
    context.notes.add(`Only the first ${rulesPerGrantMax} rules of each principal are listed.`);
  const conditions = new Set<AccessCondition>(holder.conditions);
  if (templates.length > 0) conditions.add('template');
  if (sources.some(({ rule }) => rule.constraints !== undefined)) conditions.add('constraints');
  if (rules.length > 0 && rules.every((rule) => rule.conditions.includes('external-group')))
    conditions.add('external-group');
  return {
    principal: holder.principal,
    capabilities: capabilities.length === 0 ? ['deny'] : capabilities,
    conditions: [...conditions],
    rules: [...assignments.flatMap(listRootRule), ...rules].slice(0, rulesPerGrantMax),
  };
}

/** Returns a synthetic rule for the `root` policy, which has no rules. Returns nothing for any other policy. */
export function listRootRule({ reported }: Assignment): readonly ReportedRule[] {
  const isRoot = reported.policy.name === rootPolicyName;
  return isRoot ? [{ ...reported, rule: '*', capabilities: ['root'], conditions: [] }] : [];
}

export function formatRule(assignment: Assignment, text: string, rule: Permissions, isTemplate: boolean): ReportedRule {
  const conditions: AccessCondition[] = [];
  if (isTemplate) conditions.push('template');
  if (assignment.isExternal) conditions.push('external-group');
  if (rule.constraints !== undefined) conditions.push('constraints');
  const capabilities = rule.capabilities.size === 0 ? ['deny'] : [...rule.capabilities].sort();
  return { ...assignment.reported, rule: text, capabilities, conditions };
}
