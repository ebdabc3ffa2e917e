import { computeClusterRatioPerRound, summarizeRatios, type ThroughputRatioSummary } from '../ratios.ts';

export const headlineScenarios = ['pki-issue', 'kv-write', 'kv-read'] as const;
export type HeadlineScenario = (typeof headlineScenarios)[number];

/** One figure of both systems, for each round. */
export interface PairedRounds {
  readonly lockstep: readonly number[];
  readonly openbao: readonly number[];
}

/** The figures of one scenario. A CPU time is that of one request. */
export interface ScenarioResult {
  readonly cold_per_second: PairedRounds;
  readonly per_second: PairedRounds;
  readonly all_nodes_cpu_us: PairedRounds;
  readonly busiest_node_cpu_us: PairedRounds;
  /** The rate at which `p99_ms` is measured. */
  readonly fixed_per_second: number;
  readonly p99_ms: PairedRounds;
  readonly one_client_per_second: PairedRounds;
}

export interface HeadlineResults {
  readonly scenarios: { readonly [name in HeadlineScenario]?: ScenarioResult };
}

/** Returns Lockstep's figure divided by OpenBao's. */
export function summarizeRounds({ lockstep, openbao }: PairedRounds): ThroughputRatioSummary {
  return summarizeRatios('Lockstep over OpenBao', computeClusterRatioPerRound(lockstep, openbao, Number));
}

export function findMedian(values: readonly number[]): number {
  return summarizeRatios('median', values).measured;
}

/** Returns a Markdown table with the medians of both systems, and the median of their ratios. */
export function formatResults(scenario: string, result: ScenarioResult): string {
  const figures: readonly (readonly [string, PairedRounds])[] = [
    ['Requests a second after 60 s', result.per_second],
    ['Requests a second after 15 s', result.cold_per_second],
    ['Requests a second of one client', result.one_client_per_second],
    [`p99 at ${result.fixed_per_second} a second, ms`, result.p99_ms],
    ['CPU time of all nodes, µs', result.all_nodes_cpu_us],
    ['CPU time of the busiest node, µs', result.busiest_node_cpu_us],
  ];
  const rows = figures.map(([name, rounds]) => {
    const { measured, rounds: count, rounds_from: from, rounds_to: to } = summarizeRounds(rounds);
    const ratio = count > 1 ? `${measured} (${from} to ${to})` : measured;
    return `| ${name} | ${findMedian(rounds.lockstep)} | ${findMedian(rounds.openbao)} | ${ratio} |`;
  });
  return [`| \`${scenario}\` | Lockstep | OpenBao | Ratio |`, '|---|---|---|---|', ...rows].join('\n');
}
