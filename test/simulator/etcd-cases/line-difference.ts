/** Describes the first line that differs from the expected output, or returns undefined if all lines match. */
export function findFirstLineMismatch(actual: readonly string[], expected: readonly string[]): string | undefined {
  const length = Math.max(actual.length, expected.length);
  for (let at = 0; at < length; at += 1) {
    if (actual[at] !== expected[at])
      return `got ${actual[at] ?? 'end of output'}, expected ${expected[at] ?? 'end of output'}`;
  }
  return undefined;
}
