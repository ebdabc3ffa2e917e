/** Formats a table with one column per heading. */
export function formatMultiColumnTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [headings, headings.map((heading) => heading.replace(/\S/g, '-')), ...rows];
  const widths = headings.map(
    (_, column) => lines.reduce((max, line) => Math.max(max, line[column]?.length ?? 0), 0) + 4,
  );
  return lines
    .map(
      (line) =>
        `${line
          .map((cell, column) => cell.padEnd(widths[column] ?? 0))
          .join('')
          .trimEnd()}\n`,
    )
    .join('');
}
