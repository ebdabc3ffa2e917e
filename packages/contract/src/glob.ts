import { fieldError } from './errors.ts';
import { chargeWork } from './work-budget.ts';

/** Characters to look at when texts are held against patterns, each against each: at the worst 100 ms of the loop. */
export const matchedCharactersMax: number = 16 * 1024 * 1024;

const activity = 'matching glob patterns';

/** Where `*` in the pattern stands for any text, empty too. Takes time in proportion to the sum of the lengths, whatever they hold. */
export function matchesGlob(pattern: string, text: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  chargeWork(activity, 150 + 40 * rest.length + pattern.length);
  const last = rest.pop();
  if (last === undefined) return pattern === text;
  if (text.length < first.length + last.length || !text.startsWith(first) || !text.endsWith(last)) return false;
  const end = text.length - last.length;
  let at = first.length;
  if (rest.length > 0) chargeWork(activity, 150 * rest.length + 6 * (pattern.length + text.length));
  // Each piece where it first fits: what follows then has the most room.
  for (const piece of rest) {
    at = endOf(piece, text, at);
    if (at > end) return false;
  }
  return true;
}

/** Where the first `piece` in `text` from `from` on ends; Infinity without one. Knuth, Morris, Pratt: `indexOf` takes the product of the lengths. */
function endOf(piece: string, text: string, from: number): number {
  if (piece === '') return from;
  const borders = bordersOf(piece);
  let matched = 0;
  for (let at = from; at < text.length; at++) {
    while (matched > 0 && piece.charCodeAt(matched) !== text.charCodeAt(at)) matched = borders[matched - 1] ?? 0;
    if (piece.charCodeAt(matched) === text.charCodeAt(at)) matched++;
    if (matched === piece.length) return at + 1;
  }
  return Number.POSITIVE_INFINITY;
}

/** For each beginning of the text, how long its longest proper beginning is that is its end too. */
function bordersOf(text: string): Uint32Array {
  const borders = new Uint32Array(text.length);
  let length = 0;
  for (let at = 1; at < text.length; at++) {
    while (length > 0 && text.charCodeAt(length) !== text.charCodeAt(at)) length = borders[length - 1] ?? 0;
    if (text.charCodeAt(length) === text.charCodeAt(at)) length++;
    borders[at] = length;
  }
  return borders;
}

/** Refuses texts that would hold the node up while each is held against each pattern. To be asked before the first is. */
export function requireMatchable(
  field: string,
  { patterns, texts }: { readonly patterns: readonly string[]; readonly texts: readonly string[] },
): void {
  const characters = characterCount(patterns) * texts.length + characterCount(texts) * patterns.length;
  if (characters > matchedCharactersMax)
    throw fieldError(field, 'are too many or too long to match against the allowed patterns');
}

function characterCount(texts: readonly string[]): number {
  return texts.reduce((sum, text) => sum + text.length, 0);
}
