import { isDeepStrictEqual } from 'node:util';
import { chargeWork } from '@lockstep/contract/work-budget';

const activity = "checking the policy's parameter constraints";

/** Whether a parameter's value matches a value or pattern that a policy lists. */
export function isSame(value: unknown, listed: unknown): boolean {
  chargeWork(activity, 150);
  if (isScalar(value) && isScalar(listed)) return matchesEnds(String(listed), String(value));
  if (typeof value === 'object' && typeof listed === 'object')
    chargeWork(activity, 1_000 + 80 * JSON.stringify(value).length);
  return isDeepStrictEqual(value, listed);
}

/** Reports whether a value is a scalar. Scalars are compared as strings, because fields treat `5` and `"5"` alike. */
export function isScalar(value: unknown): value is string | number | boolean {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';
}

/** Matches a pattern with an optional leading or trailing `*`. As in Vault, a lone `*` is a literal. */
function matchesEnds(pattern: string, text: string): boolean {
  if (pattern.length < 2) return pattern === text;
  const [isOpenBefore, isOpenAfter] = [pattern.startsWith('*'), pattern.endsWith('*')];
  const middle = pattern.slice(isOpenBefore ? 1 : 0, isOpenAfter ? -1 : undefined);
  chargeWork(activity, isOpenBefore && isOpenAfter ? text.length * (10 + middle.length) : middle.length);
  if (isOpenBefore && isOpenAfter) return text.includes(middle);
  if (isOpenBefore) return text.endsWith(middle);
  return isOpenAfter ? text.startsWith(middle) : text === pattern;
}
