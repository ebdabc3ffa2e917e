import type { Capability } from '@lockstep/contract/engine';
import { chargeWorkBudget } from '@lockstep/contract/work-budget';
import { mergeConstraints } from './constraints.ts';
import type { RuleConstraints } from './rule-constraints.ts';

/** The capabilities and constraints of a rule, without its path. */
export interface Permissions {
  /** Whether the rule denies access, which overrides grants with the same pattern. */
  readonly isDeny: boolean;
  readonly capabilities: ReadonlySet<Capability>;
  readonly constraints: RuleConstraints | undefined;
}

/** The permissions for all paths that match `pattern`. */
export interface Rule extends Permissions {
  readonly pattern: PathPattern;
}

/** Merges the permissions of two rules with the same pattern. A `deny` wins. */
export function mergePermissions(a: Permissions, b: Permissions): Permissions {
  if (a.isDeny || b.isDeny) return denyPermissions;
  return {
    isDeny: false,
    capabilities: new Set([...a.capabilities, ...b.capabilities]),
    constraints: mergeConstraints(a.constraints, b.constraints),
  };
}

export const denyPermissions: Permissions = { isDeny: true, capabilities: new Set(), constraints: undefined };

/** A parsed rule path. A trailing `*` matches any suffix, and a `+` segment matches any one segment. */
export interface PathPattern {
  readonly text: string;
  /** The pattern without its trailing `*`. */
  readonly stem: string;
  readonly isPrefix: boolean;
  /** The segments of `stem`, or undefined if none of them is `+`. */
  readonly segments: readonly string[] | undefined;
  /** Offset of the first `+` or `*`, or Infinity for an exact path. */
  readonly firstWildcardAt: number;
  readonly wildcardSegments: number;
}

export function parsePathPattern(text: string): PathPattern {
  const isPrefix = text.endsWith('*');
  const stem = isPrefix ? text.slice(0, -1) : text;
  const segments = stem.includes('+') ? stem.split('/') : [];
  const firstPlus = segments.indexOf('+');
  const plusAt =
    firstPlus < 0 ? undefined : segments.slice(0, firstPlus).reduce((at, segment) => at + segment.length + 1, 0);
  return {
    text,
    stem,
    isPrefix,
    segments: plusAt === undefined ? undefined : segments,
    firstWildcardAt: plusAt ?? (isPrefix ? stem.length : Number.POSITIVE_INFINITY),
    wildcardSegments: segments.filter((segment) => segment === '+').length,
  };
}

/**
 * Compares patterns by Vault's "priority matching" rules. In order, it prefers an exact path, a later first wildcard,
 * no trailing `*`, fewer `+` segments, the longer pattern and the lexicographically greater one.
 *
 * @returns A positive number if `a` is more specific, a negative number if `b` is, and 0 if they are equal.
 */
export function comparePatterns(a: PathPattern, b: PathPattern): number {
  if (a.firstWildcardAt !== b.firstWildcardAt) return a.firstWildcardAt < b.firstWildcardAt ? -1 : 1;
  if (a.isPrefix !== b.isPrefix) return a.isPrefix ? -1 : 1;
  if (a.wildcardSegments !== b.wildcardSegments) return b.wildcardSegments - a.wildcardSegments;
  if (a.text.length !== b.text.length) return a.text.length - b.text.length;
  return a.text === b.text ? 0 : a.text < b.text ? -1 : 1;
}

/** Reports whether one pattern matches a path. Use `RuleMatcher` to search many patterns. */
export function matchesPath({ stem, isPrefix, segments: patternSegments }: PathPattern, path: string): boolean {
  if (patternSegments === undefined) return isPrefix ? path.startsWith(stem) : path === stem;
  const segments = path.split('/');
  if (isPrefix ? segments.length < patternSegments.length : segments.length !== patternSegments.length) return false;
  return patternSegments.every((want, at) => {
    const got = segments[at] ?? '';
    return want === '+' || got === want || (isPrefix && at === patternSegments.length - 1 && got.startsWith(want));
  });
}

/** Whether the pattern matches any path that begins with `prefix`. */
export function canMatchUnderPrefix(pattern: PathPattern, prefix: string): boolean {
  const { stem, segments: patternSegments } = pattern;
  chargeWorkBudget('matching policy paths', patternSegments === undefined ? 50 : 300 + 10 * prefix.length);
  if (patternSegments === undefined) return stem.startsWith(prefix) || (pattern.isPrefix && prefix.startsWith(stem));
  const prefixSegments = prefix.split('/');
  const shorter = Math.min(patternSegments.length, prefixSegments.length);
  for (let i = 0; i < shorter; i++) {
    const want = patternSegments[i] ?? '';
    const got = prefixSegments[i] ?? '';
    if (want === '+') continue;
    const isPatternPartial = pattern.isPrefix && i === patternSegments.length - 1;
    const isPrefixPartial = i === prefixSegments.length - 1;
    const matches =
      want === got || (isPatternPartial && got.startsWith(want)) || (isPrefixPartial && want.startsWith(got));
    if (!matches) return false;
  }
  // A pattern with fewer segments than the prefix can match only if it ends in `*`.
  return patternSegments.length >= prefixSegments.length || pattern.isPrefix;
}
