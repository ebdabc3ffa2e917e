// Removes the unused grants of a policy. Only the most specific rule applies to a path, so removing a rule can uncover
// a broader one, and a narrower rule can override another policy's `deny`. Each step therefore considers the policies
// that accompany this one.
import type { TightenedRule } from '@lockstep/reports/access-reports';
import type { Capability } from '@lockstep/contract/engine';
import { filterYielding } from '@lockstep/contract/work-budget';
import type { CompiledPolicy } from './compile.ts';
import { RuleMatcher } from './matcher.ts';
import { canPatternsOverlap, getTemplateBound } from './pattern-overlap.ts';
import { comparePatterns, type PathPattern, parsePathPattern, type Permissions, type Rule } from './rule.ts';
import { capabilityNames } from './rule-body.ts';
import { formatRuleAsHcl } from './rule-text.ts';

/** The requests that one rule has decided. */
export interface RuleUsage {
  readonly capabilities: ReadonlySet<Capability>;
  /** The capabilities that were used on each path. Undefined if the paths are too many or not known exactly. */
  readonly paths: ReadonlyMap<string, ReadonlySet<Capability>> | undefined;
}

export interface TightenInput {
  readonly policy: CompiledPolicy;
  /** The other policies that a token can have together with `policy`. */
  readonly companions: readonly CompiledPolicy[];
  /** The usage of each rule, by its path. */
  readonly usage: ReadonlyMap<string, RuleUsage>;
  /** The paths whose uses are not recorded. */
  readonly unrecorded: readonly PathPattern[];
  /** True to remove only capabilities, which leaves the same rule in effect on every path. */
  readonly keepsPaths: boolean;
  /** Awaited before each rule, to yield to the event loop or to cancel the work. */
  readonly pace: () => Promise<void>;
}

/** A template's pattern covers all of its expansions, and its priority is unknown. */
type OtherRule = Rule & { readonly isTemplate?: true };
type Outcome = Omit<TightenedRule, 'rule'> & { readonly replacements: readonly Rule[] };

/** Returns the HCL of a policy that allows the used requests and nothing new, and what became of each rule. */
export async function tightenPolicy(
  input: TightenInput,
): Promise<{ readonly text: string; readonly rules: readonly TightenedRule[] }> {
  const { policy, companions } = input;
  const { rules } = new RuleMatcher(policy.rules);
  const fixed = [
    ...companions.flatMap((companion) => companion.rules),
    ...[policy, ...companions]
      .flatMap(({ templates }) => templates)
      .map((rule): OtherRule => ({ ...rule, pattern: getTemplateBound(rule), isTemplate: true })),
  ];
  const outcomes = new Map<Rule, Outcome>();
  // Broader rules come first, because a rule that has been removed cannot be uncovered.
  for (const rule of rules.toSorted((a, b) => comparePatterns(a.pattern, b.pattern))) {
    await input.pace();
    const own = rules.flatMap((other) => (other === rule ? [] : (outcomes.get(other)?.replacements ?? other)));
    const others = await filterYielding([...own, ...fixed], ({ pattern }) => canPatternsOverlap(pattern, rule.pattern));
    outcomes.set(rule, tightenRule(rule, others, input));
  }
  const blocks = [
    ...rules.flatMap((rule) => outcomes.get(rule)?.replacements ?? []).map((one) => formatRule(one.pattern.text, one)),
    ...policy.templates.map((rule) => formatRule(rule.text, rule)),
  ];
  return {
    text: `${blocks.join('\n\n') || '# No rule of this policy has a recorded use.'}\n`,
    rules: [
      ...[...outcomes].map(([{ pattern }, { action, reason }]) => ({ rule: pattern.text, action, reason })),
      ...policy.templates.map(({ text }) => ({ rule: text, action: 'kept' as const, reason: 'it is a template' })),
    ],
  };
}

function tightenRule(rule: Rule, others: readonly OtherRule[], input: TightenInput): Outcome {
  const reason = findReasonToKeep(rule, others, input.unrecorded);
  if (reason !== undefined) return { action: 'kept', reason, replacements: [rule] };
  const usage = input.usage.get(rule.pattern.text);
  const reduced = keepUsedCapabilities(rule, usage?.capabilities ?? new Set());
  const hidesGrant = others.some(
    (other) =>
      (other.isTemplate === true || comparePatterns(other.pattern, rule.pattern) < 0) &&
      [...other.capabilities].some((name) => !rule.capabilities.has(name)),
  );
  const isRemovable = !hidesGrant && !input.keepsPaths;
  if (reduced.capabilities.size === 0)
    return isRemovable
      ? { action: 'removed', reason: 'it has no recorded use', replacements: [] }
      : { action: 'narrowed', reason: 'it has no recorded use, but overrides a broader rule', replacements: [reduced] };
  const exact = isRemovable && usage !== undefined ? replaceWildcard(rule, usage, others) : undefined;
  if (exact !== undefined)
    return { action: 'narrowed', reason: 'only some of its paths were used', replacements: exact };
  const unused = [...rule.capabilities].filter((name) => !reduced.capabilities.has(name));
  return unused.length === 0
    ? { action: 'kept', reason: 'it is in use', replacements: [rule] }
    : { action: 'narrowed', reason: `no recorded use of ${unused.join(', ')}`, replacements: [reduced] };
}

function findReasonToKeep(
  { capabilities, constraints, pattern }: Rule,
  others: readonly OtherRule[],
  unrecorded: readonly PathPattern[],
): string | undefined {
  if (capabilities.size === 0) return 'it denies access';
  if (constraints !== undefined) return 'it has constraints';
  // Constraints bind the other paths to an action only for the capabilities of the merged rule.
  const canMerge = (other: OtherRule): boolean =>
    other.isTemplate === true || other.pattern.text.toLowerCase() === pattern.text.toLowerCase();
  if (others.some((other) => other.constraints !== undefined && canMerge(other)))
    return 'another rule adds constraints to it';
  return unrecorded.some((other) => canPatternsOverlap(other, pattern))
    ? 'it covers paths whose uses are not recorded'
    : undefined;
}

/** The request that updated an object needs `create` if the object is deleted. */
function keepUsedCapabilities(rule: Rule, used: ReadonlySet<Capability>): Rule {
  const isNeeded = (name: Capability): boolean => used.has(name === 'create' ? 'update' : name) || used.has(name);
  return { ...rule, capabilities: new Set([...rule.capabilities].filter(isNeeded)) };
}

/** Returns one rule for each used path, unless one of them would override a rule that `rule` does not. */
function replaceWildcard(rule: Rule, usage: RuleUsage, others: readonly OtherRule[]): readonly Rule[] | undefined {
  const { capabilities, paths } = usage;
  if (paths === undefined || !Number.isFinite(rule.pattern.firstWildcardAt)) return undefined;
  // A caller that creates or deletes objects will use other names next time.
  if (capabilities.has('create') || capabilities.has('delete')) return undefined;
  if ([...paths.keys()].some((path) => /[*+{}]|[^ -~]/.test(path))) return undefined;
  const exact = [...paths]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([path, used]) => ({ ...keepUsedCapabilities(rule, used), pattern: parsePathPattern(path) }));
  const isOverridden = (other: OtherRule): boolean =>
    (other.isTemplate === true || comparePatterns(other.pattern, rule.pattern) >= 0) &&
    exact.some(({ pattern }) => canPatternsOverlap(pattern, other.pattern));
  return others.some(isOverridden) ? undefined : exact;
}

function formatRule(path: string, { isDeny, capabilities, constraints }: Permissions): string {
  const granted = capabilityNames.filter((name) => capabilities.has(name));
  return formatRuleAsHcl(path, { capabilities: isDeny ? ['deny'] : granted, constraints });
}
