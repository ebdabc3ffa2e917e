import { BenchmarkError } from '../benchmark.ts';
import type { LoadResult } from '../load.ts';
import { describeMachine } from '@lockstep/test/support/machine';
import { type ThroughputRatioSummary, summarizeRatios, computeClusterRatioPerRound } from '../ratios.ts';
import { type BenchmarkOutput, withBenchmarkScenarios } from './bench-scenario.ts';
import { LoadClientPool, type LoadClientOptions } from './clients.ts';
import { buildLoadTestPlotSeries } from './page.ts';
import { type RunningBenchmarkCluster } from '@lockstep/test/support/targets/running-target';
import { getBatchSize, getOpenBaoScenario, type Scenario } from './scenarios.ts';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import { startReferenceServer } from '@lockstep/test/support/reference-server';
import { type LoadSummary, summarizeLoadResult } from './summary.ts';

export interface ClusterComparisonOptions {
  readonly getLoad: (scenario: Scenario) => LoadClientOptions;
  readonly nodes: number;
  readonly scenarios: readonly Scenario[];
  /** Measurement time per cluster and round. */
  readonly seconds: number;
  readonly rounds: number;
  /** Time under load of each cluster before each scenario. */
  readonly warmUpSeconds: number;
  /** OpenBao's program. */
  readonly bao: string;
}

type ComparedCluster = Omit<RunningBenchmarkCluster, 'killLeader'>;
type Report = (line: string) => void;

/**
 * Alternates the same load between two clusters, so that both see the same conditions, and reports the median ratio.
 */
export async function runClusterComparison(
  options: ClusterComparisonOptions,
  report: Report,
): Promise<BenchmarkOutput> {
  const targets: ComparedCluster[] = [];
  try {
    targets.push(await startLockstep({ nodes: options.nodes }));
    targets.push(await startOpenBao(options, report));
    const compared = await compareClusters(targets, { ...options, getOtherScenario: getOpenBaoScenario }, report);
    const { nodes, seconds, rounds, getLoad } = options;
    return {
      result: {
        bench: `against ${targets[1]?.name ?? ''}`,
        nodes,
        seconds,
        rounds,
        warm_up_seconds: options.warmUpSeconds,
        machine: describeMachine(),
        scenarios: Object.fromEntries(
          compared.map(({ scenario, figures }) => [scenario, { ...getLoad(scenario), ...figures }]),
        ),
      },
      curves: compared.flatMap(({ scenario, results }) =>
        targets.map((target, at) => buildLoadTestPlotSeries(`${scenario}, ${target.name}`, results[at] ?? [])),
      ),
    };
  } finally {
    await Promise.all(targets.map((target) => target.stop()));
  }
}

type RoundOptions = Pick<ClusterComparisonOptions, 'scenarios' | 'seconds' | 'rounds' | 'warmUpSeconds' | 'getLoad'> & {
  /** Returns the scenario that the second cluster runs. Defaults to that of the first. */
  readonly getOtherScenario?: (scenario: Scenario) => Scenario;
};

/**
 * Sets up the scenarios on two running clusters, and measures the clusters in turn.
 *
 * @throws {BenchmarkError} If a request fails, also during a warm-up. An error takes less time than a result.
 */
export async function compareClusters(
  targets: readonly ComparedCluster[],
  options: RoundOptions,
  report: Report,
): Promise<readonly Comparison[]> {
  const [one, other] = targets;
  if (one === undefined || other === undefined) throw new Error('expected two clusters');
  const { getOtherScenario = (scenario) => scenario } = options;
  const compared: Comparison[] = [];
  await withBenchmarkScenarios(one, options.scenarios, async (firstRequests) => {
    await withBenchmarkScenarios(other, options.scenarios.map(getOtherScenario), async (otherRequests) => {
      for (const scenario of options.scenarios) {
        const clients = [
          new LoadClientPool(one, firstRequests(scenario), options.getLoad(scenario)),
          // OpenBao has no batches, and the plain HTTP sender costs its side less.
          new LoadClientPool(other, otherRequests(getOtherScenario(scenario)), {
            ...options.getLoad(scenario),
            ...(other.cluster === undefined && { transport: 'http' }),
          }),
        ];
        const comparison = await compare(scenario, { targets, clients }, { ...options, report });
        const batchSizes = [scenario, getOtherScenario(scenario)].map(getBatchSize);
        const certificates = batchSizes.some((size) => size > 1)
          ? compareCertificateRates(comparison, targets, batchSizes, report)
          : {};
        compared.push({ ...comparison, figures: { ...certificates, ...comparison.figures } });
      }
    });
  });
  return compared;
}

async function startOpenBao(options: ClusterComparisonOptions, report: Report): Promise<ComparedCluster> {
  report(`starting ${options.nodes} nodes of OpenBao`);
  const bao = await startReferenceServer({ program: options.bao, raftNodes: options.nodes, tls: true, audit: true });
  return { name: 'OpenBao', addresses: bao.addresses, ca: bao.ca, token: bao.rootToken, stop: bao.close };
}

export interface Comparison {
  readonly scenario: Scenario;
  readonly figures: object;
  /** Results indexed by target, then by round. */
  readonly results: readonly (readonly LoadResult[])[];
}

async function compare(
  scenario: Scenario,
  { targets, clients }: { readonly targets: readonly ComparedCluster[]; readonly clients: readonly LoadClientPool[] },
  { seconds, rounds, warmUpSeconds, report }: RoundOptions & { readonly report: Report },
): Promise<Comparison> {
  const results: LoadResult[][] = targets.map(() => []);
  const names = targets.map((target) => target.name);
  try {
    for (const each of clients) await each.run(warmUpSeconds * 1000);
    for (let round = 1; round <= rounds; round++)
      for (const [at, each] of clients.entries()) {
        const result = await each.run(seconds * 1000);
        results[at]?.push(result);
        const { rate_per_second: rate, p99_ms: p99 } = summarizeLoadResult(result);
        report(`${scenario}, round ${round}: ${names[at]}: ${rate}/s, p99 ${p99} ms`);
      }
  } finally {
    for (const each of clients) each.close();
  }
  const failures = clients.flatMap(({ refusals }, at) =>
    Object.entries(refusals.toJson()).map(([reason, count]) => `${names[at]} failed ${count} times: ${reason}`),
  );
  if (failures.length > 0) throw new BenchmarkError(`the comparison of ${scenario} is void: ${failures.join('; ')}`);
  return { scenario, results, figures: summarizeRounds(names, results) };
}

/** Compares certificates instead of requests, for scenarios that return several in each response. */
function compareCertificateRates(
  { scenario, results }: Comparison,
  targets: readonly ComparedCluster[],
  batchSizes: readonly number[],
  report: Report,
): object {
  const rates = results.map((rounds, at) =>
    rounds.map((round) => 60 * (batchSizes[at] ?? 1) * summarizeLoadResult(round).rate_per_second),
  );
  const medians = targets.map(({ name }, at) => [name, summarizeRatios(name, rates[at] ?? []).measured] as const);
  const ratio = summarizeRatios('certificates a minute', computeClusterRatioPerRound(rates[0], rates[1], Number));
  report(
    `${scenario}: certificates a minute: ${medians.map((pair) => pair.join(' ')).join(', ')}; ratio ${ratio.measured}`,
  );
  return { certificates_per_minute: Object.fromEntries(medians), certificate_ratio: ratio };
}

function summarizeRounds(names: readonly string[], results: readonly (readonly LoadResult[])[]): object {
  const [ours = [], theirs = []] = results.map((rounds) => rounds.map(summarizeLoadResult));
  const ratio = (name: string, figure: (summary: LoadSummary) => number): ThroughputRatioSummary =>
    summarizeRatios(name, computeClusterRatioPerRound(ours, theirs, figure));
  return {
    ratios: [
      ratio(`requests a second, ${names.join(' over ')}`, (summary) => summary.rate_per_second),
      ratio('median latency', (summary) => summary.p50_ms),
      ratio('p99', (summary) => summary.p99_ms),
    ],
    rounds: Object.fromEntries(names.map((name, at) => [name, at === 0 ? ours : theirs])),
  };
}
