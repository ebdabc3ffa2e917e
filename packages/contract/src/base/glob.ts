import { fieldError } from '../errors.ts';
import { findMatchEnd } from './search-text.ts';
import { chargeWorkBudget } from './work-budget.ts';

/**
 * Maximum total number of characters examined when matching a list of strings against a list of glob patterns. Keeps
 * the matching under 100 ms.
 */
export const globCharactersComparedMax: number = 16 * 1024 * 1024;

const activity = 'matching glob patterns';

/**
 * Reports whether `text` matches `pattern`, in which `*` matches zero or more characters. Runs in linear time.
 *
 * @example
 * matchesGlob('*.example.com', 'a.b.example.com'); // true
 */
export function matchesGlob(pattern: string, text: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  chargeWorkBudget(activity, 150 + 40 * rest.length + pattern.length);
  const last = rest.pop();
  if (last === undefined) return pattern === text;
  if (text.length < first.length + last.length || !text.startsWith(first) || !text.endsWith(last)) return false;
  const end = text.length - last.length;
  let at = first.length;
  if (rest.length > 0) chargeWorkBudget(activity, 150 * rest.length + 6 * (pattern.length + text.length));
  // Take the earliest match of each piece, which leaves the most text for the remaining pieces.
  for (const piece of rest) {
    at = findMatchEnd(piece, text, at);
    if (at > end) return false;
  }
  return true;
}

/**
 * Throws `invalid-input` if matching all the given strings against all the glob patterns would block the event loop for
 * too long. Call before matching.
 */
export function requireGlobCostWithinLimit(
  field: string,
  { patterns, texts }: { readonly patterns: readonly string[]; readonly texts: readonly string[] },
): void {
  const characters = countCharacters(patterns) * texts.length + countCharacters(texts) * patterns.length;
  if (characters > globCharactersComparedMax)
    throw fieldError(field, 'are too many or too long to match against the allowed patterns');
}

function countCharacters(texts: readonly string[]): number {
  return texts.reduce((sum, text) => sum + text.length, 0);
}
