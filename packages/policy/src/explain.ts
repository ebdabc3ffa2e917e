import type { Capability } from '@lockstep/contract/engine';
import { type Acl, buildAcl, expandTemplateRule } from './acl.ts';
import { type CompiledPolicy, compilePolicy } from './compile.ts';
import { findConstraintViolation } from './constraints.ts';
import type { AclRequestInput } from './acl-request.ts';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import { matchesPath, parsePathPattern, type Rule } from './rule.ts';
import { capabilityNames } from './rule-body.ts';
import { formatRuleAsHcl } from './rule-text.ts';
import {
  getEffectiveCapabilities,
  listEquivalentPathRules,
  listRequiredAclChecks,
  type AclRequestPath,
} from './policy-path.ts';

export interface NamedPolicy {
  readonly name: string;
  readonly policy: CompiledPolicy;
}

/** The access that a request requires. */
export interface RequiredAccess extends AclRequestPath {
  /** Capabilities of which at least one is required. */
  readonly anyOf: readonly Capability[];
  readonly needsSudo: boolean;
  /** The request's parameters and wrapping TTL, or undefined if they are unavailable. */
  readonly given: AclRequestInput | undefined;
  /**
   * Description of the constraint that the original request violated, or empty. Used to explain a past denial if the
   * request's parameters are no longer available.
   */
  readonly brokenThen?: string;
}

export interface MatchedRule {
  readonly policy: string;
  /** The rule's path as written in the policy. */
  readonly path: string;
  readonly capabilities: readonly (Capability | 'deny')[];
  /** Whether this rule determines the outcome. Less specific matching rules have no effect. */
  readonly decides: boolean;
}

export interface AccessExplanation {
  readonly isAllowed: boolean;
  readonly reason: string;
  readonly missing: readonly Capability[];
  readonly matched: readonly MatchedRule[];
  /** The minimal additional HCL rule that would allow the request, or undefined if there is none. */
  readonly suggestion: string | undefined;
}

/** Explains why policies allow or deny a request, and suggests a rule for any missing capabilities. */
export function explainAccess(
  required: RequiredAccess,
  { policies, identity }: { readonly policies: readonly NamedPolicy[]; readonly identity: TemplateIdentity },
): AccessExplanation {
  const acl = buildAcl(policies.map(({ policy }) => policy)).forIdentity(identity);
  const rule = findDecidingRule(acl, required);
  const matched = policies.flatMap((policy) =>
    listMatchedRules(policy, { needed: required, identity, deciding: rule }),
  );
  const missing = findMissingCapabilities(acl, required);
  const violation = missing.length > 0 ? undefined : describeViolation(rule, required);
  const isAllowed = missing.length === 0 && violation === undefined;
  return {
    isAllowed,
    reason: isAllowed ? 'the policies allow it' : (violation ?? describeDenial(required, { rule, missing, matched })),
    missing,
    matched,
    suggestion: missing.length === 0 ? undefined : suggestRule(required, { acl, missing, policies, identity }),
  };
}

/**
 * Returns the rule that allows or denies a request. This is normally the rule for the path as sent. If only the
 * normalized path is denied, or an equivalent path, returns the rule for that path instead.
 */
function findDecidingRule(acl: Acl, required: RequiredAccess): Rule | undefined {
  const others = listEquivalentPathRules(acl, required).map(({ rule }) => rule);
  const checks = listRequiredAclChecks(acl, required);
  const failed = checks.find(
    (check) =>
      findMissingCapabilities(check.acl, {
        ...required,
        path: check.path,
        canonicalPath: undefined,
        equivalentPaths: [],
        versionedMount: undefined,
      }).length > 0 || describeViolation(check.acl.findEffectiveRule(check.path), required) !== undefined,
  );
  const check = failed ?? checks[0];
  const refusing = others.find((rule) => rule.isDeny || describeViolation(rule, required) !== undefined);
  return refusing ?? check.acl.findEffectiveRule(check.path);
}

function findMissingCapabilities(acl: Acl, { anyOf, needsSudo, ...target }: RequiredAccess): readonly Capability[] {
  const granted = getEffectiveCapabilities(acl, target);
  if (granted.includes('root')) return [];
  const [first] = anyOf;
  const isGranted = first === undefined || anyOf.some((name) => granted.includes(name));
  return [...(isGranted ? [] : [first]), ...(needsSudo && !granted.includes('sudo') ? (['sudo'] as const) : [])];
}

function describeViolation(rule: Rule | undefined, required: RequiredAccess): string | undefined {
  const { anyOf, given, brokenThen = '' } = required;
  const capability = anyOf.find((name) => rule?.capabilities.has(name));
  if (rule?.constraints === undefined || capability === undefined) return undefined;
  const violation =
    given === undefined ? brokenThen : (findConstraintViolation(rule.constraints, { capability, given }) ?? '');
  if (violation === '') return undefined;
  return `${violation}, according to the rule for "${rule.pattern.text}"${describeEquivalence(rule, required)}`;
}

/** Returns a clause that explains why a rule for another path applies, or '' if the rule matches the request's path. */
function describeEquivalence(rule: Rule, { path, canonicalPath }: AclRequestPath): string {
  return appliesTo(rule, { path, canonicalPath }) ? '' : ', because that path leads to the same action';
}

function describeDenial(
  required: RequiredAccess,
  context: {
    readonly rule: Rule | undefined;
    readonly missing: readonly Capability[];
    readonly matched: readonly MatchedRule[];
  },
): string {
  const { rule, missing, matched } = context;
  if (rule === undefined) return `no rule matches "${required.path}"`;
  const names = [...new Set(matched.filter(({ decides }) => decides).map(({ policy }) => policy))].join(', ');
  if (rule.isDeny)
    return `the rule for "${rule.pattern.text}" denies it (in ${names})${describeEquivalence(rule, required)}`;
  const granted = [...rule.capabilities].join(', ') || 'nothing';
  return `the rule for "${rule.pattern.text}" (in ${names}) grants ${granted}, but not ${missing.join(' and ')}`;
}

function listMatchedRules(
  { name, policy }: NamedPolicy,
  request: {
    readonly needed: RequiredAccess;
    readonly identity: TemplateIdentity;
    readonly deciding: Rule | undefined;
  },
): readonly MatchedRule[] {
  const { needed: required, identity, deciding } = request;
  const candidates = [
    ...policy.rules.map((rule) => ({ rule, path: rule.pattern.text })),
    ...policy.templates.flatMap((template) =>
      expandTemplateRule(template, identity).map((rule) => ({ rule, path: template.text })),
    ),
  ];
  return candidates
    .filter(({ rule }) => appliesTo(rule, required) || (rule.isDeny && isSamePattern(rule, deciding, required)))
    .map(({ rule, path }) => ({
      policy: name,
      path,
      capabilities: rule.isDeny ? ['deny'] : capabilityNames.filter((one) => rule.capabilities.has(one)),
      decides: isSamePattern(rule, deciding, required),
    }));
}

/**
 * Reports whether a rule matches a path. A `deny` ignores case, and a list matches with or without its trailing slash.
 */
function appliesTo(rule: Rule, { path, canonicalPath, equivalentPaths = [] }: AclRequestPath): boolean {
  if ((rule.isDeny || rule.constraints !== undefined) && equivalentPaths.some((other) => appliesTo(rule, other)))
    return true;
  const spellings = path.endsWith('/') ? [path, path.slice(0, -1)] : [path];
  const lowerCase = rule.isDeny ? spellings.map((spelling) => spelling.toLowerCase()) : [];
  if (canonicalPath !== undefined) lowerCase.push(canonicalPath);
  if (spellings.some((one) => matchesPath(rule.pattern, one))) return true;
  return lowerCase.some((one) => matchesPath(parsePathPattern(rule.pattern.text.toLowerCase()), one));
}

function isSamePattern(rule: Rule, deciding: Rule | undefined, { canonicalPath }: AclRequestPath): boolean {
  const ignoresCase = deciding?.isDeny === true || canonicalPath !== undefined;
  const text = deciding?.pattern.text;
  return rule.pattern.text === text || (ignoresCase && rule.pattern.text.toLowerCase() === text);
}

/**
 * Suggests an exact-path rule that would allow the request. Such a rule overrides any wildcard rule for the path, so it
 * repeats the wildcard rule's capabilities. Returns undefined if the request would still be denied.
 */
function suggestRule(
  required: RequiredAccess,
  context: {
    readonly acl: Acl;
    readonly missing: readonly Capability[];
    readonly policies: readonly NamedPolicy[];
    readonly identity: TemplateIdentity;
  },
): string | undefined {
  const { acl, missing, policies, identity } = context;
  // Suggest nothing if the path contains wildcard or template characters. They cannot be escaped in a rule.
  if (/[*+]|\{\{|\}\}/.test(required.path)) return undefined;
  const rule = findDecidingRule(acl, required);
  const hasExactRule = rule?.pattern.text === required.path;
  const before = hasExactRule || rule === undefined ? [] : [...rule.capabilities];
  const text = formatRuleAsHcl(required.path, {
    capabilities: capabilityNames.filter((name) => before.includes(name) || missing.includes(name)),
    constraints: hasExactRule ? undefined : rule?.constraints,
  });
  const changed = buildAcl([...policies.map(({ policy }) => policy), compilePolicy(text)]).forIdentity(identity);
  return findMissingCapabilities(changed, required).length === 0 ? text : undefined;
}
