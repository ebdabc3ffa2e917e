import type { Capability } from '@lockstep/contract/engine';
import type { VersionedMount } from '@lockstep/contract/cluster-view';
import type { Acl } from './acl.ts';
import { findConstraintViolation } from './constraints.ts';
import type { AclRequestInput } from './acl-request.ts';
import type { Rule } from './rule.ts';

/** A request's path as policies see it. The path of a list ends in a slash. */
export interface AclRequestPath {
  /** The request path, with each path parameter in the form that the handler receives. */
  readonly path: string;
  /**
   * The normalized, lower-case path, for routes that treat several paths as equivalent (such as `role/Web` and
   * `role/web`). Otherwise undefined.
   */
  readonly canonicalPath?: string | undefined;
  /** Other paths to the same action. Their `deny` rules and constraints bind the request, but they grant nothing. */
  readonly equivalentPaths?: readonly EquivalentPath[];
  /** Set for a path of a KV version 2 mount, where a `deny` rule without `data/` also binds the request. */
  readonly versionedMount?: VersionedMount | undefined;
}

/** The path at which an alias or the single form of a batch would receive the same request. */
export interface EquivalentPath {
  readonly path: string;
  /** The request's body fields whose values are part of `path`. That form of the request would not send them. */
  readonly movedFields?: readonly string[];
}

/** A rule for an equivalent path that refuses a request. */
export interface EquivalentPathRefusal {
  readonly path: string;
  readonly rule: Rule;
  /** The violated constraint, or undefined if the rule is a `deny`. */
  readonly violation: string | undefined;
}

export interface AclPathCheck {
  readonly acl: Acl;
  readonly path: string;
}

/**
 * Returns the ACL checks that a request must pass. The path is always checked as the client sent it. Its lower-case
 * form is also checked if any rule matches that form case-insensitively. For example, a rule for `role/Web` can
 * restrict `role/web` but cannot grant access to it.
 */
export function listRequiredAclChecks(
  acl: Acl,
  { path, canonicalPath }: AclRequestPath,
): readonly [AclPathCheck, ...AclPathCheck[]] {
  if (canonicalPath === undefined) return [{ acl, path }];
  const canonical = { acl: acl.inLowerCase(), path: canonicalPath };
  return canonical.acl.findEffectiveRule(canonicalPath) === undefined ? [{ acl, path }] : [{ acl, path }, canonical];
}

/** Returns the rules that apply to a request's equivalent paths and not to its own path. */
export function listEquivalentPathRules(
  acl: Acl,
  { path, canonicalPath, equivalentPaths = [], versionedMount }: AclRequestPath,
): readonly (EquivalentPath & { readonly rule: Rule })[] {
  const folded = canonicalPath === undefined || equivalentPaths.length === 0 ? undefined : acl.inLowerCase();
  const rules = equivalentPaths.flatMap((other) =>
    [
      ...acl.findRulesOfEquivalentPath(other.path, path),
      ...(folded?.findRulesOfEquivalentPath(other.path.toLowerCase(), canonicalPath ?? path) ?? []),
    ].map((rule) => ({ ...other, rule })),
  );
  const denial = versionedMount && acl.findUnprefixedDenial(path, versionedMount);
  if (versionedMount === undefined || denial === undefined) return rules;
  const { mountPath } = versionedMount;
  return [...rules, { path: mountPath + path.slice(path.indexOf('/', mountPath.length) + 1), rule: denial }];
}

/**
 * Returns the first rule for an equivalent path that refuses a request, if any. A rule refuses if it is a `deny`, or if
 * it grants one of `anyOf` under constraints that the request violates.
 */
export function findEquivalentPathRefusal(
  acl: Acl,
  target: AclRequestPath,
  { anyOf, given }: { readonly anyOf: readonly Capability[]; readonly given: AclRequestInput },
): EquivalentPathRefusal | undefined {
  const checked = new Set<Rule>();
  for (const { path, movedFields = [], rule } of listEquivalentPathRules(acl, target)) {
    if (rule.isDeny) return { path, rule, violation: undefined };
    const capability = anyOf.find((name) => rule.capabilities.has(name));
    if (rule.constraints === undefined || capability === undefined || checked.has(rule)) continue;
    checked.add(rule);
    const parameters = Object.fromEntries(
      Object.entries(given.parameters).filter(([name]) => !movedFields.includes(name)),
    );
    const required = rule.constraints.required.filter((name) => !isInPath(name, given));
    const constraints = { ...rule.constraints, required };
    const violation = findConstraintViolation(constraints, { capability, given: { ...given, parameters } });
    if (violation !== undefined) return { path, rule, violation };
  }
  return undefined;
}

/** Reports whether the request's path supplies a parameter, under its own name or an alias. */
function isInPath(name: string, { fields = {}, pathParameters = {} }: AclRequestInput): boolean {
  return Object.entries(pathParameters).some(
    ([key, value]) => value !== '' && (key === name || fields[key]?.aliasOf === name),
  );
}

/**
 * Returns the capabilities granted on both the request path and its canonical form.
 * Returns `['deny']` if there are none, or if an equivalent path is denied.
 */
export function getEffectiveCapabilities(acl: Acl, target: AclRequestPath): ReturnType<Acl['capabilities']> {
  if (listEquivalentPathRules(acl, target).some(({ rule }) => rule.isDeny)) return ['deny'];
  const granted = listRequiredAclChecks(acl, target)
    .map((check) => check.acl.capabilities(check.path))
    .reduce((some, others) => some.filter((name) => others.includes(name)));
  return granted.length === 0 ? ['deny'] : granted;
}
