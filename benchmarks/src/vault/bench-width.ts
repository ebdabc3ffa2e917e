import { cpuSeconds } from '@lockstep/test/support/cpu-time';
import { machineReport } from '@lockstep/test/support/machine';
import { temporaryFolder } from '@lockstep/test/support/temporary-folder';
import { ratiosOf, ratioReport } from '../width-ratio.ts';
import { type ScenarioOptions, warmUpMs, withRequests } from './bench-scenario.ts';
import { Clients } from './clients.ts';
import { basePorts } from '@lockstep/test/support/targets/running-target';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';

export interface WidthOptions extends ScenarioOptions {
  readonly nodes: number;
  readonly againstNodes: number;
  readonly rounds: number;
}

type Cluster = Awaited<ReturnType<typeof startLockstep>>;
type Report = (line: string) => void;

interface Sample {
  /** Leader CPU time per request, counting requests to all nodes. */
  readonly leaderMicros: number;
  readonly perSecond: number;
}

/**
 * Compares the leader's CPU time per request in a small and a large cluster, in alternating runs with load on all
 * nodes.
 */
export async function benchWidth(options: WidthOptions, report: Report): Promise<object> {
  const { scenario, nodes, againstNodes, ...told } = options;
  const folder = temporaryFolder('lockstep-bench-');
  const clusters: Cluster[] = [];
  const start = async (count: number, basePort: number): Promise<Cluster> => {
    const cluster = await startLockstep({ directory: `${folder.path}/${count}`, nodes: count, basePort }, report);
    clusters.push(cluster);
    return cluster;
  };
  try {
    const small = await start(nodes, basePorts.first);
    const wide = await start(againstNodes, basePorts.second);
    const [ofSmall, ofWide] = await sampleBoth([small, wide], options, report);
    return {
      bench: `${scenario} width`,
      nodes,
      againstNodes,
      ...told,
      machine: machineReport(),
      figures: { [`${nodes} nodes`]: figuresOf(ofSmall), [`${againstNodes} nodes`]: figuresOf(ofWide) },
      targets: [
        ratioReport(
          `leader's CPU a request, ${againstNodes} nodes over ${nodes}, ${options.door}`,
          ratiosOf(ofWide, ofSmall, ({ leaderMicros }) => leaderMicros),
        ),
      ],
    };
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
    folder.remove();
  }
}

async function sampleBoth(
  [small, wide]: readonly [Cluster, Cluster],
  options: WidthOptions,
  report: Report,
): Promise<readonly [readonly Sample[], readonly Sample[]]> {
  return await withRequests(small, async (ofSmall) => {
    return await withRequests(wide, async (ofWide) => {
      const pair = [
        { target: small, clients: new Clients(small, ofSmall(options.scenario), options), samples: [] as Sample[] },
        { target: wide, clients: new Clients(wide, ofWide(options.scenario), options), samples: [] as Sample[] },
      ] as const;
      report(`warming up for ${(pair.length * warmUpMs) / 1000} s`);
      for (const { clients } of pair) await clients.run(warmUpMs);
      for (let round = 1; round <= options.rounds; round++)
        for (const { target, clients, samples } of pair) {
          const sample = await sampleOf(target, clients, options.seconds);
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

async function sampleOf({ cluster }: Cluster, clients: Clients, seconds: number): Promise<Sample> {
  const leader = await cluster.waitForLeader();
  const pid = leader.process.pid ?? 0;
  const before = cpuSeconds(pid) ?? Number.NaN;
  const { counts, elapsedMs } = await clients.run(seconds * 1000);
  const spent = (cpuSeconds(pid) ?? Number.NaN) - before;
  if ((await cluster.leader())?.name !== leader.name)
    throw new Error(`${leader.name} lost leadership during the measurement; run the benchmark again`);
  return {
    leaderMicros: Math.round((spent * 1e6) / Math.max(1, counts.applied)),
    perSecond: Math.round((counts.applied * 1000) / elapsedMs),
  };
}

function figuresOf(samples: readonly Sample[]): object {
  return {
    leader_cpu_microseconds_per_request: samples.map(({ leaderMicros }) => leaderMicros),
    rate_per_second: samples.map(({ perSecond }) => perSecond),
  };
}
