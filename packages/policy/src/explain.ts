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

/** What a request needed. */
export interface Needed extends PolicyPath {
  /** One of these is enough. */
  readonly anyOf: readonly Capability[];
  readonly needsSudo: boolean;
  /** Undefined where it isn't known what the request brought. */
  readonly given: Given | undefined;
  /** What it broke when it was refused, where that is all that is known; empty for nothing. */
  readonly brokenThen?: string;
}

export interface MatchedRule {
  readonly policy: string;
  /** As it is written. */
  readonly path: string;
  readonly capabilities: readonly (Capability | 'deny')[];
  /** The others are less specific, and don't count. */
  readonly decides: boolean;
}

export interface Explanation {
  readonly isAllowed: boolean;
  readonly reason: string;
  readonly missing: readonly Capability[];
  readonly matched: readonly MatchedRule[];
  /** In HCL: the smallest rule that would allow it beside those that are there. Undefined where no rule could. */
  readonly suggestion: string | undefined;
}

/** Why these policies allow a request or not. */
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
  return broken === '' ? undefined : `${broken}, says the rule for "${rule.pattern.text}"`;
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
  if (rule === undefined) return `no rule is for "${path}"`;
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

/** A denial is for every spelling, and a list's for both its forms. */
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
 * A rule for just this path. It hides the less specific ones, so it repeats what they grant. Tried out, since a denial may stand
 * against any rule.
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
  // A rule can't name such a path alone.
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
