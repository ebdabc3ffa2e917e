// Patterns for the path of a SPIFFE ID. As in a policy's path, `+` matches one segment and a final `*` matches any
// rest.
import { fieldError } from '@lockstep/contract/errors';
import { chargeWorkBudget } from '@lockstep/contract/work-budget';
import { patternLengthMax } from './limits.ts';

/** Removes the optional leading slash. */
export const normalizePattern = (pattern: string): string => pattern.replace(/^\//, '');

export function validatePattern(pattern: string): void {
  if (!/^(?:(?:\+|[\w.-]+)\/)*(?:\+|[\w.-]+|[\w.-]*\*)$/.test(normalizePattern(pattern)))
    throw fieldError(
      'workload_id_patterns',
      `has "${pattern}", which is not a path without the trust domain; "+" must be a whole segment, and "*" must be last`,
    );
}

/** @param workloadId - The path of a SPIFFE ID, without its leading slash. */
export function matchesPattern(pattern: string, workloadId: string): boolean {
  chargeWorkBudget('matching workload ID patterns', 200 + 10 * (pattern.length + workloadId.length));
  const wanted = normalizePattern(pattern).split('/');
  const segments = workloadId.split('/');
  if (pattern.endsWith('*') ? segments.length < wanted.length : segments.length !== wanted.length) return false;
  return wanted.every((part, at) => {
    const segment = segments[at] ?? '';
    return part.endsWith('*') ? segment.startsWith(part.slice(0, -1)) : part === '+' || part === segment;
  });
}

/** Orders patterns by Vault's priority for policy paths. The result is positive if `a` takes precedence. */
export function comparePatterns(a: string, b: string): number {
  const left = normalizePattern(a);
  const right = normalizePattern(b);
  const findWildcard = (pattern: string): number => (/[+*]/.test(pattern) ? pattern.search(/[+*]/) : patternLengthMax);
  return (
    findWildcard(left) - findWildcard(right) ||
    Number(right.endsWith('*')) - Number(left.endsWith('*')) ||
    right.split('+').length - left.split('+').length ||
    left.length - right.length ||
    Number(left > right) - Number(left < right)
  );
}
