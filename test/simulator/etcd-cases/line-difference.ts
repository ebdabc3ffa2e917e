/** Describes the first line that differs from the expected output, or returns undefined if all lines match. */
export function lineDifference(shown: readonly string[], expected: readonly string[]): string | undefined {
  const length = Math.max(shown.length, expected.length);
  for (let at = 0; at < length; at += 1) {
    if (shown[at] !== expected[at])
      return `got ${shown[at] ?? 'end of output'}, expected ${expected[at] ?? 'end of output'}`;
  }
  return undefined;
}
