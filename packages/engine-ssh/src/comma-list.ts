/** Splits a comma-separated list into unique, trimmed, non-empty items. */
export function splitCommaList(text: string): readonly string[] {
  return [
    ...new Set(
      text
        .split(',')
        .map((part) => part.trim())
        .filter((part) => part !== ''),
    ),
  ];
}
