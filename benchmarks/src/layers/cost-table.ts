import { readFileSync } from 'node:fs';
import { UsageError } from '@lockstep/test/support/benchmark-args';

/** Microseconds of CPU time per request, by load. */
export type CostRow = { readonly [load: string]: number };
/** The costs of each layer. */
export type CostTable = { readonly [layer: string]: CostRow };

/** Returns the table as aligned lines. A cell that `recorded` also has shows its change in percent. */
export function formatCostTable(table: CostTable, recorded: CostTable = {}): readonly string[] {
  const loads = Object.keys(Object.values(table)[0] ?? {});
  const rows = [
    ['µs of CPU time per request', ...loads],
    ...Object.entries(table).map(([layer, row]) => [
      layer,
      ...loads.map((load) => formatCell(row[load], recorded[layer]?.[load])),
    ]),
  ];
  const getWidth = (column: number): number => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  return rows.map((row) =>
    row.map((cell, at) => (at === 0 ? cell.padEnd(getWidth(at)) : cell.padStart(getWidth(at)))).join('  '),
  );
}

function formatCell(cost: number = Number.NaN, recorded = 0): string {
  // A difference of two rows can be zero or negative in a noisy run.
  if (!(recorded > 0)) return String(cost);
  const percent = Math.round((cost / recorded - 1) * 100);
  return `${cost} (${percent < 0 ? '' : '+'}${percent}%)`;
}

/**
 * Reads the table from a file that `layers --json` has written.
 *
 * @throws {UsageError} If the file is unreadable or has other content.
 */
export function readRecordedCosts(file: string): CostTable {
  try {
    const { bench, cpu_microseconds_per_request: table } = JSON.parse(readFileSync(file, 'utf8'));
    if (bench !== 'layers') throw new Error('it is not a result of the layers benchmark');
    return table;
  } catch (error) {
    throw new UsageError(`cannot compare with ${file}: ${error instanceof Error ? error.message : String(error)}`);
  }
}
