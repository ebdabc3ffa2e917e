import { formatMultiColumnTable } from '@lockstep/reports/text-table';
import type { NodeFigure } from './measure-node.ts';
import type { Cost } from './measure-operation.ts';

export interface MeasuredRow {
  readonly name: string;
  readonly count: number;
  readonly lockstep: Cost;
  readonly openbao: Cost;
  readonly bare?: Cost | undefined;
}

/** Each ratio is OpenBao's figure divided by the other server's, so more is better. */
export interface Summary {
  /** The rows, lowest CPU ratio first. */
  readonly operations: readonly (MeasuredRow & {
    readonly cpu_ratio: number;
    readonly latency_ratio: number;
    readonly bare_cpu_ratio: number | undefined;
  })[];
  readonly geometric_mean: { readonly cpu_ratio: number; readonly latency_ratio: number };
  /** The rows below the lowest acceptable CPU ratio, except those whose control is also below it. */
  readonly below_minimum: readonly string[];
}

const cpuRatioMin = 0.7;

export function summarizeOperations(rows: readonly MeasuredRow[]): Summary {
  const operations = rows
    .map((row) => ({
      ...row,
      cpu_ratio: row.openbao.cpu_ms / row.lockstep.cpu_ms,
      latency_ratio: row.openbao.latency_ms / row.lockstep.latency_ms,
      bare_cpu_ratio: row.bare && row.openbao.cpu_ms / row.bare.cpu_ms,
    }))
    .toSorted((a, b) => a.cpu_ratio - b.cpu_ratio);
  const computeMean = (ratio: 'cpu_ratio' | 'latency_ratio'): number =>
    Math.exp(operations.reduce((sum, row) => sum + Math.log(row[ratio]), 0) / operations.length);
  return {
    operations,
    geometric_mean: { cpu_ratio: computeMean('cpu_ratio'), latency_ratio: computeMean('latency_ratio') },
    below_minimum: operations
      .filter((row) => row.cpu_ratio < cpuRatioMin && (row.bare_cpu_ratio ?? Infinity) >= cpuRatioMin)
      .map((row) => row.name),
  };
}

export function formatOperations({ operations, geometric_mean: mean, below_minimum: below }: Summary): string {
  const table = formatMultiColumnTable(
    [
      'Operation',
      'CPU ratio',
      'Lockstep ms',
      'OpenBao ms',
      'Latency ratio',
      'Lockstep ms',
      'OpenBao ms',
      'Bare CPU ratio',
    ],
    operations.map(({ name, lockstep, openbao, ...ratios }) => [
      name,
      ratios.cpu_ratio.toFixed(2),
      formatFigure(lockstep.cpu_ms),
      formatFigure(openbao.cpu_ms),
      ratios.latency_ratio.toFixed(2),
      formatFigure(lockstep.latency_ms),
      formatFigure(openbao.latency_ms),
      ratios.bare_cpu_ratio?.toFixed(2) ?? '',
    ]),
  );
  return `${table}
Geometric mean of ${operations.length} operations: CPU time ${mean.cpu_ratio.toFixed(2)}, latency ${mean.latency_ratio.toFixed(2)}
Below ${cpuRatioMin}, unless the bare server is too: ${below.join(', ') || 'none'}
`;
}

export function formatNodeFigures(figures: readonly NodeFigure[]): string {
  return formatMultiColumnTable(
    ['Node', 'Ratio', 'Lockstep', 'OpenBao', 'Unit'],
    figures.map(({ name, unit, values: [ours = Number.NaN, theirs = Number.NaN] }) => [
      name,
      (theirs / ours).toFixed(2),
      formatFigure(ours),
      formatFigure(theirs),
      unit,
    ]),
  );
}

const formatFigure = (value: number): string => (value < 100 ? value.toPrecision(3) : value.toFixed(0));
