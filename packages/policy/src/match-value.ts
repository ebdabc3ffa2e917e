import { isDeepStrictEqual } from 'node:util';
import { chargeWorkBudget } from '@lockstep/contract/work-budget';

const activity = "checking the policy's parameter constraints";
const comparisonNanoseconds = 150;

/** Whether a parameter's value matches a value or pattern that a policy lists. */
export function matchesParameterValue(value: unknown, listed: unknown): boolean {
  chargeWorkBudget(activity, comparisonNanoseconds);
  return compare(value, listed);
}

/**
 * Whether any value matches any listed one. Charges all pairs first, so that too many are refused before they are
 * compared.
 */
export function matchesAnyPair(values: readonly unknown[], listed: readonly unknown[]): boolean {
  chargeWorkBudget(activity, comparisonNanoseconds * values.length * listed.length);
  return values.some((value) => listed.some((one) => compare(value, one)));
}

function compare(value: unknown, listed: unknown): boolean {
  if (isScalar(value) && isScalar(listed)) return matchesEdgeGlob(String(listed), String(value));
  if (typeof value === 'object' && typeof listed === 'object')
    chargeWorkBudget(activity, 1_000 + 80 * JSON.stringify(value).length);
  return isDeepStrictEqual(value, listed);
}

/** Reports whether a value is a scalar. Scalars are compared as strings, because fields treat `5` and `"5"` alike. */
export function isScalar(value: unknown): value is string | number | boolean {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';
}

/** Matches a pattern with an optional leading or trailing `*`. As in Vault, a lone `*` is a literal. */
function matchesEdgeGlob(pattern: string, text: string): boolean {
  if (pattern.length < 2) return pattern === text;
  const hasLeadingStar = pattern.startsWith('*');
  const hasTrailingStar = pattern.endsWith('*');
  const middle = pattern.slice(hasLeadingStar ? 1 : 0, hasTrailingStar ? -1 : undefined);
  chargeWorkBudget(activity, hasLeadingStar && hasTrailingStar ? text.length * (10 + middle.length) : middle.length);
  if (hasLeadingStar && hasTrailingStar) return text.includes(middle);
  if (hasLeadingStar) return text.endsWith(middle);
  return hasTrailingStar ? text.startsWith(middle) : text === pattern;
}
