import type { Capability } from '@lockstep/contract/engine';
import { type Acl, aclOf, filledIn } from './acl.ts';
import { type CompiledPolicy, compilePolicy } from './compile.ts';
import { brokenDemand, type Given } from './demands.ts';
import type { TemplateIdentity } from '@lockstep/contract/identity-template';
import { matchesPath, patternOf, type Rule } from './rule.ts';
import { capabilityNames } from './rule-body.ts';
import { ruleText } from './rule-text.ts';
import { effectiveCapabilities, pathChecks, type PolicyPath } from './policy-path.ts';

export interface NamedPolicy {
  readonly name: string;
  readonly policy: CompiledPolicy;
}

/** The access that a request requires. */
export interface Needed extends PolicyPath {
  /** Capabilities of which at least one is required. */
  readonly anyOf: readonly Capability[];
  readonly needsSudo: boolean;
  /** The request's parameters and wrapping TTL, or undefined if they are unavailable. */
  readonly given: Given | undefined;
  /**
   * The constraint violation recorded when the request was denied, or empty. Used if its parameters are unavailable.
   */
  readonly brokenThen?: string;
}

export interface MatchedRule {
  readonly policy: string;
  /** The rule's path as written in the policy. */
  readonly path: string;
  readonly capabilities: readonly (Capability | 'deny')[];
  /** Whether this rule determines the outcome. Less specific matches have no effect. */
  readonly decides: boolean;
}

export interface Explanation {
  readonly isAllowed: boolean;
  readonly reason: string;
  readonly missing: readonly Capability[];
  readonly matched: readonly MatchedRule[];
  /** The minimal additional HCL rule that would allow the request, or undefined if there is none. */
  readonly suggestion: string | undefined;
}

/** Explains why policies allow or deny a request, and suggests a rule for any missing capabilities. */
export function explain(
  needed: Needed,
  { policies, identity }: { readonly policies: readonly NamedPolicy[]; readonly identity: TemplateIdentity },
): Explanation {
  const acl = aclOf(policies.map(({ policy }) => policy)).of(identity);
  const rule = decidingRule(acl, needed);
  const matched = policies.flatMap((policy) => matchedRules(policy, { needed, identity, deciding: rule }));
  const missing = missingOn(acl, needed);
  const broken = missing.length > 0 ? undefined : brokenBy(rule, needed);
  const isAllowed = missing.length === 0 && broken === undefined;
  return {
    isAllowed,
    reason: isAllowed ? 'the policies allow it' : (broken ?? reasonOf(needed, { rule, missing, matched })),
    missing,
    matched,
    suggestion: missing.length === 0 ? undefined : suggestionFor(needed, { acl, missing, policies, identity }),
  };
}

/** Returns the rule of the first check that fails, or of the first check if all pass. */
function decidingRule(acl: Acl, needed: Needed): Rule | undefined {
  const checks = pathChecks(acl, needed);
  const failed = checks.find(
    (check) =>
      missingOn(check.acl, { ...needed, path: check.path, canonicalPath: undefined }).length > 0 ||
      brokenBy(check.acl.deciding(check.path), needed) !== undefined,
  );
  const check = failed ?? checks[0];
  return check.acl.deciding(check.path);
}

function missingOn(acl: Acl, { anyOf, needsSudo, ...target }: Needed): readonly Capability[] {
  const granted = effectiveCapabilities(acl, target);
  if (granted.includes('root')) return [];
  const [first] = anyOf;
  const isGranted = first === undefined || anyOf.some((name) => granted.includes(name));
  return [...(isGranted ? [] : [first]), ...(needsSudo && !granted.includes('sudo') ? (['sudo'] as const) : [])];
}

function brokenBy(rule: Rule | undefined, { anyOf, given, brokenThen = '' }: Needed): string | undefined {
  const capability = anyOf.find((name) => rule?.capabilities.has(name));
  if (rule?.demands === undefined || capability === undefined) return undefined;
  const broken = given === undefined ? brokenThen : (brokenDemand(rule.demands, { capability, given }) ?? '');
  return broken === '' ? undefined : `${broken}, according to the rule for "${rule.pattern.text}"`;
}

function reasonOf(
  { path }: Needed,
  found: {
    readonly rule: Rule | undefined;
    readonly missing: readonly Capability[];
    readonly matched: readonly MatchedRule[];
  },
): string {
  const { rule, missing, matched } = found;
  if (rule === undefined) return `no rule matches "${path}"`;
  const names = [...new Set(matched.filter(({ decides }) => decides).map(({ policy }) => policy))].join(', ');
  if (rule.isDeny) return `the rule for "${rule.pattern.text}" denies it (in ${names})`;
  const granted = [...rule.capabilities].join(', ') || 'nothing';
  return `the rule for "${rule.pattern.text}" (in ${names}) grants ${granted}, but not ${missing.join(' and ')}`;
}

function matchedRules(
  { name, policy }: NamedPolicy,
  asked: { readonly needed: Needed; readonly identity: TemplateIdentity; readonly deciding: Rule | undefined },
): readonly MatchedRule[] {
  const { needed, identity, deciding } = asked;
  const written = [
    ...policy.rules.map((rule) => ({ rule, path: rule.pattern.text })),
    ...policy.templates.flatMap((template) =>
      filledIn(template, identity).map((rule) => ({ rule, path: template.text })),
    ),
  ];
  return written
    .filter(({ rule }) => isFor(rule, needed))
    .map(({ rule, path }) => ({
      policy: name,
      path,
      capabilities: rule.isDeny ? ['deny'] : capabilityNames.filter((one) => rule.capabilities.has(one)),
      decides: isSamePattern(rule, deciding, needed),
    }));
}

/**
 * Reports whether a rule matches a path. A `deny` ignores case, and a list matches with or without its trailing slash.
 */
function isFor(rule: Rule, { path, canonicalPath }: PolicyPath): boolean {
  const spellings = path.endsWith('/') ? [path, path.slice(0, -1)] : [path];
  const small = rule.isDeny ? spellings.map((spelling) => spelling.toLowerCase()) : [];
  if (canonicalPath !== undefined) small.push(canonicalPath);
  if (spellings.some((one) => matchesPath(rule.pattern, one))) return true;
  return small.some((one) => matchesPath(patternOf(rule.pattern.text.toLowerCase()), one));
}

function isSamePattern(rule: Rule, deciding: Rule | undefined, { canonicalPath }: PolicyPath): boolean {
  const ignoresCase = deciding?.isDeny === true || canonicalPath !== undefined;
  const text = deciding?.pattern.text;
  return rule.pattern.text === text || (ignoresCase && rule.pattern.text.toLowerCase() === text);
}

/**
 * Suggests an exact-path rule. It repeats the grants of the less specific rule that it shadows. The result is verified,
 * because a `deny` may still override it.
 */
function suggestionFor(
  needed: Needed,
  found: {
    readonly acl: Acl;
    readonly missing: readonly Capability[];
    readonly policies: readonly NamedPolicy[];
    readonly identity: TemplateIdentity;
  },
): string | undefined {
  const { acl, missing, policies, identity } = found;
  // Wildcard and template characters cannot be escaped, so no rule can match only this path.
  if (/[*+]|\{\{|\}\}/.test(needed.path)) return undefined;
  const rule = decidingRule(acl, needed);
  const isThere = rule?.pattern.text === needed.path;
  const before = isThere || rule === undefined ? [] : [...rule.capabilities];
  const text = ruleText(needed.path, {
    capabilities: capabilityNames.filter((name) => before.includes(name) || missing.includes(name)),
    demands: isThere ? undefined : rule?.demands,
  });
  const changed = aclOf([...policies.map(({ policy }) => policy), compilePolicy(text)]).of(identity);
  return missingOn(changed, needed).length === 0 ? text : undefined;
}
