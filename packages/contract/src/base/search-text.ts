/**
 * Returns the end offset of the first `piece` at or after `from`, or Infinity if there is none. Uses Knuth-Morris-Pratt
 * because `indexOf` is quadratic in the worst case.
 */
export function findMatchEnd(piece: string, text: string, from: number): number {
  if (piece === '') return from;
  const borders = buildPrefixTable(piece);
  let matched = 0;
  for (let at = from; at < text.length; at++) {
    while (matched > 0 && piece.charCodeAt(matched) !== text.charCodeAt(at)) matched = borders[matched - 1] ?? 0;
    if (piece.charCodeAt(matched) === text.charCodeAt(at)) matched++;
    if (matched === piece.length) return at + 1;
  }
  return Number.POSITIVE_INFINITY;
}

/**
 * Finds the prefixes of `piece` that have at least `lengthMin` characters, in linear time. Reports the longest one for
 * each end offset, so matches can overlap.
 */
export function findPrefixMatches(
  piece: string,
  text: string,
  lengthMin: number,
  onMatch: (start: number, end: number) => void,
): void {
  if (lengthMin > text.length) return;
  const borders = buildPrefixTable(piece.slice(0, text.length));
  let matched = 0;
  for (let at = 0; at < text.length; at++) {
    while (matched > 0 && piece.charCodeAt(matched) !== text.charCodeAt(at)) matched = borders[matched - 1] ?? 0;
    if (piece.charCodeAt(matched) === text.charCodeAt(at)) matched++;
    if (matched >= lengthMin) onMatch(at + 1 - matched, at + 1);
  }
}

/**
 * Builds the Knuth-Morris-Pratt table: for each prefix, the length of its longest proper prefix that is also a suffix.
 */
function buildPrefixTable(text: string): Uint32Array {
  const borders = new Uint32Array(text.length);
  let length = 0;
  for (let at = 1; at < text.length; at++) {
    while (length > 0 && text.charCodeAt(length) !== text.charCodeAt(at)) length = borders[length - 1] ?? 0;
    if (text.charCodeAt(length) === text.charCodeAt(at)) length++;
    borders[at] = length;
  }
  return borders;
}
