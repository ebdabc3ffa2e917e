// Decides who may send the request of a step, with the real ACL and the checks that follow it in the pipeline.
import { canPatternsOverlap } from '@lockstep/policy/pattern-overlap';
import { getEffectiveCapabilities, listEquivalentPathRules } from '@lockstep/policy/policy-path';
import { matchesPath, parsePathPattern, type PathPattern, type Rule } from '@lockstep/policy/rule';
import { findTarget } from '../../../../request/nested-requests.ts';
import { canonicalizePath } from '../../../../request/routing/canonicalize.ts';
import { findReservingPolicy } from '../../../../request/services/derived-roles.ts';
import type { ReportContext } from './context.ts';
import { getLayerPrefix, listEffectiveRules, listRulesBelow } from './evaluate-use.ts';
import type { Access } from './subjects.ts';
import type { AccessStep } from '@lockstep/reports/access-reports';
import type { Step } from './steps.ts';

/**
 * Returns a step as a report shows it, or undefined if it is denied or hidden.
 *
 * @param access - Resolved in the step's namespace. If the step has `openTo`, the caller has checked that membership.
 */
export function checkStep(context: ReportContext, access: Access, step: Step): AccessStep | undefined {
  const { action, to, condition = [] } = step;
  const reported = { action, namespace: access.scope.path, path: step.path, to, conditions: [condition].flat() };
  if (step.openTo !== undefined) return reported;
  const wanted = parsePathPattern(step.path);
  const folder = wanted.stem.slice(0, wanted.firstWildcardAt);
  const samples = (Number.isFinite(wanted.firstWildcardAt) ? access.grants : []).flatMap((layer) => {
    const prefix = getLayerPrefix(access, layer);
    const full = parsePathPattern(prefix + wanted.text);
    return listRulesBelow(access, layer, folder)
      .filter((rule) => mayAllow(rule, step) && canPatternsOverlap(rule.pattern, full))
      .map(({ pattern }) => intersect(full, pattern).slice(prefix.length));
  });
  for (const path of iterateSpellings(context, access, new Set([intersect(wanted, wanted), ...samples]))) {
    const conditions = context.visibility.showsPath(access.scope, path)
      ? checkRequest(context, access, step, path)
      : undefined;
    if (conditions !== undefined) return { ...reported, path, conditions: [...reported.conditions, ...conditions] };
  }
  return undefined;
}

/**
 * Yields the paths, and then each other spelling that a rule grants and the route accepts, such as `role/Web` for
 * `role/web`.
 */
function* iterateSpellings({ runtime }: ReportContext, access: Access, paths: ReadonlySet<string>): Generator<string> {
  yield* paths;
  const [path = ''] = paths;
  const canonicalize = (one: string): string | undefined => canonicalizePath(runtime, access.scope, one).canonicalPath;
  for (const layer of access.grants) {
    const prefix = getLayerPrefix(access, layer);
    for (const { pattern } of listRulesBelow(access, layer, path.slice(0, path.indexOf('/') + 1))) {
      if (!matchesPath(toLowerCase(pattern), (prefix + path).toLowerCase())) continue;
      const given = pattern.stem.split('/').map((segment) => (segment === '+' ? '' : segment));
      const segments = (prefix + path).split('/').map((one, at) => (given[at] ?? '') + one.slice(given[at]?.length));
      const variant = segments.join('/').slice(prefix.length);
      if (variant !== path && canonicalize(variant) === path.toLowerCase()) yield variant;
    }
  }
}

function toLowerCase(pattern: PathPattern): PathPattern {
  const text = pattern.text.toLowerCase();
  return text === pattern.text ? pattern : parsePathPattern(text);
}

/** Fills the wildcards of `wanted` with the segments of an overlapping rule. */
function intersect(wanted: PathPattern, rule: PathPattern): string {
  const given = rule.text.split('/').map((segment) => (segment === '+' ? '*' : segment));
  const fill = (segment: string, at: number): string =>
    segment === '+' ? given[at] || '*' : segment === '*' ? given.slice(at).join('/') || '*' : segment;
  return wanted.text.split('/').map(fill).join('/');
}

/** Returns the conditions that the rules add, or undefined if the request is denied. */
function checkRequest(
  { runtime }: ReportContext,
  access: Access,
  step: Step,
  path: string,
): readonly string[] | undefined {
  const { scope, acl, grants } = access;
  if (acl.capabilities(path).includes('deny')) return undefined;
  const target = canonicalizePath(runtime, scope, path);
  const granted: readonly string[] = getEffectiveCapabilities(acl, target);
  const has = (name: string): boolean => granted.includes(name) || granted.includes('root');
  const route = findTarget(runtime, scope, step.isRead ? 'read' : 'write', path)?.route;
  // A name that the client chooses may not exist yet.
  const mayCreate =
    (step.mayCreate === true || /[+*]/.test(step.path)) &&
    (route?.exists !== undefined || route?.exposes === undefined);
  if (!has(step.isRead ? 'read' : 'update') && !(mayCreate && has('create'))) return undefined;
  if (!has('sudo') && (route?.needsSudo || needsSudo(access, step))) return undefined;
  const own = grants
    .flatMap((layer) => listEffectiveRules(access, layer, target))
    .filter((rule) => mayAllow(rule, step));
  if (own.length > 0 && !own.some((rule) => allowsField(rule, step))) return undefined;
  const rules = [...own, ...listEquivalentPathRules(acl, target).map(({ rule }) => rule)];
  return rules.some(({ constraints }) => constraints !== undefined) ? ["the rule's constraints allow the request"] : [];
}

function needsSudo(access: Access, step: Step): boolean {
  const { ownerId, path } = step;
  const { identity, groups = identity?.groups, lacksMfa } = access.grants.at(-1) ?? {};
  if (ownerId !== undefined) return lacksMfa === true || groups?.some(({ id }) => id === ownerId) !== true;
  // Only a token of the same namespace creates tokens without sudo.
  if (path.startsWith('auth/token/create') && access.grants[0]?.scope.id !== access.scope.id) return true;
  return step.needsSudo === true;
}

/** Reports whether a path issues from a derived role whose policy `access` lacks. Such a request needs `sudo`. */
export function isReserved(
  { runtime }: ReportContext,
  { scope, grants: [home], tokenPolicies = [] }: Access,
  path: string,
): boolean {
  const target = /\/(?:service|hosts)-/i.test(path) ? findTarget(runtime, scope, 'write', path) : undefined;
  const policy = target && findReservingPolicy(runtime, scope, target, target.parameters);
  return policy !== undefined && (home?.scope.id !== scope.id || !tokenPolicies.includes(policy));
}

function allowsField({ constraints }: Rule, { fields }: Step): boolean {
  if (constraints === undefined || fields === undefined) return true;
  const { allowed, denied } = constraints;
  const isAllowed = (name: string): boolean => allowed.size === 0 || allowed.has('*') || allowed.has(name);
  return fields.some((name) => isAllowed(name) && denied.get(name)?.length !== 0 && !denied.has('*'));
}

export function mayAllow({ capabilities }: Pick<Rule, 'capabilities'>, { isRead }: Step): boolean {
  return isRead ? capabilities.has('read') : capabilities.has('update') || capabilities.has('create');
}
