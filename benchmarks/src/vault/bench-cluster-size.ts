import { readCpuSeconds } from '@lockstep/test/support/cpu-time';
import { describeMachine } from '@lockstep/test/support/machine';
import { computeClusterRatioPerRound, compareRatioToTarget } from '../ratios.ts';
import { type ScenarioOptions, scenarioWarmUpMs, withBenchmarkScenarios } from './bench-scenario.ts';
import { LoadClientPool } from './clients.ts';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';

export interface ClusterSizeOptions extends ScenarioOptions {
  readonly nodes: number;
  readonly againstNodes: number;
  readonly rounds: number;
}

type Cluster = Awaited<ReturnType<typeof startLockstep>>;
type Report = (line: string) => void;

interface Sample {
  /** The leader's CPU time in microseconds, divided by the number of requests to the whole cluster. */
  readonly leaderMicros: number;
  readonly perSecond: number;
}

/**
 * Compares the leader's CPU time per request in a small and a large cluster, in alternating runs with load on all
 * nodes.
 */
export async function benchClusterSize(options: ClusterSizeOptions, report: Report): Promise<object> {
  const { scenario, nodes, againstNodes, ...settings } = options;
  const clusters: Cluster[] = [];
  const start = async (count: number): Promise<Cluster> => {
    const cluster = await startLockstep({ nodes: count });
    clusters.push(cluster);
    return cluster;
  };
  try {
    const small = await start(nodes);
    const large = await start(againstNodes);
    const [ofSmall, ofWide] = await sampleBoth([small, large], options, report);
    return {
      bench: `${scenario} width`,
      nodes,
      againstNodes,
      ...settings,
      machine: describeMachine(),
      figures: { [`${nodes} nodes`]: summarizeSamples(ofSmall), [`${againstNodes} nodes`]: summarizeSamples(ofWide) },
      targets: [
        compareRatioToTarget(
          `leader's CPU a request, ${againstNodes} nodes over ${nodes}, ${options.transport}`,
          computeClusterRatioPerRound(ofWide, ofSmall, ({ leaderMicros }) => leaderMicros),
        ),
      ],
    };
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

async function sampleBoth(
  [small, large]: readonly [Cluster, Cluster],
  options: ClusterSizeOptions,
  report: Report,
): Promise<readonly [readonly Sample[], readonly Sample[]]> {
  return await withBenchmarkScenarios(small, [options.scenario], async (ofSmall) => {
    return await withBenchmarkScenarios(large, [options.scenario], async (ofWide) => {
      const pair = [
        {
          target: small,
          clients: new LoadClientPool(small, ofSmall(options.scenario), options),
          samples: [] as Sample[],
        },
        {
          target: large,
          clients: new LoadClientPool(large, ofWide(options.scenario), options),
          samples: [] as Sample[],
        },
      ] as const;
      report(`warming up for ${(pair.length * scenarioWarmUpMs) / 1000} s`);
      for (const { clients } of pair) await clients.run(scenarioWarmUpMs);
      for (let round = 1; round <= options.rounds; round++)
        for (const { target, clients, samples } of pair) {
          const sample = await takeSample(target, clients, options.seconds);
          samples.push(sample);
          const { leaderMicros, perSecond } = sample;
          report(
            `round ${round}: ${target.addresses.length} nodes: CPU ${leaderMicros} µs a request on the leader, ${perSecond}/s`,
          );
        }
      for (const { clients } of pair) clients.close();
      return [pair[0].samples, pair[1].samples];
    });
  });
}

async function takeSample({ cluster }: Cluster, clients: LoadClientPool, seconds: number): Promise<Sample> {
  const leader = await cluster.waitForLeader();
  const pid = leader.process.pid ?? 0;
  const before = readCpuSeconds(pid) ?? Number.NaN;
  const { counts, elapsedMs } = await clients.run(seconds * 1000);
  const spent = (readCpuSeconds(pid) ?? Number.NaN) - before;
  if ((await cluster.findLeader())?.name !== leader.name)
    throw new Error(`${leader.name} lost leadership during the measurement; run the benchmark again`);
  return {
    leaderMicros: Math.round((spent * 1e6) / Math.max(1, counts.applied)),
    perSecond: Math.round((counts.applied * 1000) / elapsedMs),
  };
}

function summarizeSamples(samples: readonly Sample[]): object {
  return {
    leader_cpu_microseconds_per_request: samples.map(({ leaderMicros }) => leaderMicros),
    rate_per_second: samples.map(({ perSecond }) => perSecond),
  };
}
