// Formats a scenario's measurements. The columns have fixed widths, because each row is printed as soon as it is
// measured.
import type { RateSearch, Verdict } from './rate-search.ts';
import { getResultName, type Scenario } from './scenarios.ts';
import type { LoadSummary } from './summary.ts';

interface RateRow extends LoadSummary {
  /** Counts each certificate of a batch. */
  readonly results_per_minute: number;
  readonly generator_busy_percent: number;
  readonly failures: { readonly [reason: string]: number };
  readonly offered_per_second: number | undefined;
  readonly verdict: Verdict;
}

const headings = ['Offered/s', 'Served/s', 'Per minute', 'p50 ms', 'p99 ms', 'Failed', 'Generator busy'];

export const rateTableHeading: string = [...headings, 'Result'].join('  ');

/** Returns a row, followed by a line for each kind of failure. */
export function formatRateRow(row: RateRow): string {
  const cells = [
    ...[row.offered_per_second, row.rate_per_second, row.results_per_minute].map(formatCount),
    ...[row.p50_ms, row.p99_ms].map(formatMs),
    formatCount(row.refused + row.unknown),
    `${row.generator_busy_percent}%`,
  ].map((cell, at) => cell.padStart(headings[at]?.length ?? 0));
  const failures = Object.entries(row.failures).map(([reason, count]) => `    ${count} failed: ${reason}`);
  return [[...cells, row.verdict].join('  '), ...failures].join('\n');
}

export function describeRate(scenario: Scenario, { results_per_minute, p99_ms }: RateRow): string {
  return `${formatCount(results_per_minute)} ${getResultName(scenario)} a minute, with a p99 latency of ${formatMs(p99_ms)} ms.`;
}

export function describeSearch(scenario: Scenario, boundMs: number, { highest, limit }: RateSearch<RateRow>): string {
  const result =
    highest === undefined
      ? `No measured rate had a p99 latency within ${boundMs} ms and no failed request.`
      : `Highest rate within ${boundMs} ms: ${describeRate(scenario, highest)}`;
  if (limit === undefined)
    return `${result}\nThe search ended below the cluster's limit. Raise --connections to start higher.`;
  if (limit.verdict !== 'generator limit') return result;
  return `${result}\nThe load generator was the limit, so the cluster may be faster. Run it on an idle or faster machine.`;
}

/** Rounds to a whole number with thousands separators. A missing figure becomes a dash. */
export function formatCount(count: number | undefined): string {
  return count === undefined || Number.isNaN(count) ? '-' : Math.round(count).toLocaleString('en-US');
}

const formatMs = (ms: number): string => (ms < 10 ? ms.toFixed(1) : formatCount(ms));
