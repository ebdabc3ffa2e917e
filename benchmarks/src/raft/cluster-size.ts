import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { pause } from '@lockstep/test/support/wait';
import { describeMachine } from '@lockstep/test/support/machine';
import { computeMedianResult } from './median.ts';
import { roundToTenths, type BenchPhaseResult, type BenchPhaseDurations, runBenchPhase } from './phase.ts';
import { RaftCluster } from './raft-cluster.ts';
import type { LoadPacing } from './protocol.ts';
import { summarizeRatios, compareRatioToTarget, computeClusterRatioPerRound } from '../ratios.ts';

export interface RaftClusterSizeOptions {
  readonly nodes: number;
  readonly againstNodes: number;
  readonly times: BenchPhaseDurations;
  readonly rounds: number;
  readonly bytes: number;
  readonly directory: string;
}

/** Rates to test, in commits per second. They are the throughput targets of a three-node cluster. */
const rates = [200, 9_000, 18_000] as const;
const inFlightChoices = [1, 64, 256] as const;
/** Rounds that reach less than this fraction of the requested rate are discarded. */
const rateShareMin = 0.95;
const snapshotBytes = 1024 * 1024;
/** Warm-up time per cluster, which lets V8 finish optimizing hot code before the measurement starts. */
const jitWarmUpMs = 10_000;

interface NamedLoad {
  readonly name: string;
  readonly pace: LoadPacing;
}

const openLoopLoads: readonly NamedLoad[] = rates.map((perSecond) => ({
  name: `${perSecond}/s asked of the leader`,
  pace: { perSecond },
}));
const closedLoopLoads: readonly NamedLoad[] = inFlightChoices.map((inFlight) => ({
  name: `${inFlight} in flight on the leader`,
  pace: { inFlight },
}));

function formatPhaseName(nodes: number, load: NamedLoad): string {
  return `${nodes} nodes, ${load.name}`;
}

/**
 * Compares the leader's CPU time per commit in a small and a large cluster, in alternating runs. Fixed-rate runs
 * isolate the effect of cluster size. In fixed-concurrency runs, the larger cluster's nodes also compete for CPU.
 */
export async function benchRaftClusterSize(
  options: RaftClusterSizeOptions,
  report: (line: string) => void,
): Promise<object> {
  const directory = mkdtempSync(join(options.directory, 'lockstep-bench-width-'));
  const clusters: { readonly nodes: number; readonly cluster: RaftCluster }[] = [];
  const results = new Map<string, BenchPhaseResult[]>();
  try {
    for (const nodes of [options.nodes, options.againstNodes]) {
      const folder = join(directory, String(nodes));
      clusters.push({ nodes, cluster: await RaftCluster.start({ directory: folder, nodes, snapshotBytes }) });
    }
    for (const { cluster } of clusters) await warmUp(cluster, options.bytes);
    for (let round = 1; round <= options.rounds; round++) {
      for (const load of [...openLoopLoads, ...closedLoopLoads]) {
        for (const { nodes, cluster } of clusters) {
          const leader = await cluster.waitUntilSettled();
          const children = [leader.child, ...cluster.others(leader).map(({ child }) => child)];
          const name = formatPhaseName(nodes, load);
          const base = { name, what: 'writes', pace: load.pace, bytes: options.bytes } as const;
          const phase = { ...base, children, loadGenerators: [leader.child] };
          const result = await runBenchPhase(phase, { directory, times: options.times });
          results.set(name, [...(results.get(name) ?? []), result]);
          const { cpu_microseconds: cpu, per_second, p50_ms } = result;
          report(
            `round ${round}: ${name}: CPU ${cpu.leader} µs a commit on the leader, ${per_second}/s, p50 ${p50_ms} ms`,
          );
        }
      }
    }
    for (const { cluster } of clusters) await cluster.requireEqualStates();
  } finally {
    await Promise.all(clusters.map(({ cluster }) => cluster.stop()));
    rmSync(directory, { recursive: true, force: true });
  }
  return summarize(options, results);
}

async function warmUp(cluster: RaftCluster, bytes: number): Promise<void> {
  const { child } = await cluster.waitUntilSettled();
  await child.request({
    kind: 'load',
    load: { what: 'writes', pace: { inFlight: Math.max(...inFlightChoices) }, bytes, warmUpMs: 0 },
  });
  await pause(jitWarmUpMs);
  await child.endLoad();
}

function summarize(options: RaftClusterSizeOptions, results: ReadonlyMap<string, readonly BenchPhaseResult[]>): object {
  const figures = Object.fromEntries([...results].map(([name, rounds]) => [name, computeMedianResult(rounds)]));
  const { nodes, againstNodes } = options;
  const ratioAt = <Of>(load: NamedLoad, report: (figure: string, ratios: readonly number[]) => Of): Of => {
    const [wide, small] = [results.get(formatPhaseName(againstNodes, load)), results.get(formatPhaseName(nodes, load))];
    const name = `leader's CPU a commit, ${againstNodes} nodes over ${nodes}, ${load.name}`;
    return report(
      name,
      computeClusterRatioPerRound(wide, small, (round) => getLeaderCpu(round, load)),
    );
  };
  return {
    bench: 'raft width',
    nodes,
    against_nodes: againstNodes,
    seconds: options.times.measureMs / 1_000,
    rounds: options.rounds,
    payload_bytes: options.bytes,
    machine: describeMachine(),
    load_average: loadavg().map(roundToTenths),
    figures,
    targets: openLoopLoads.map((load) => ratioAt(load, compareRatioToTarget)),
    // These CPU ratios are informational only. With fixed concurrency, the two clusters reach different throughputs, so
    // their CPU times per commit are not comparable.
    each_at_its_own_speed: closedLoopLoads.map((load) => ratioAt(load, summarizeRatios)),
  };
}

function getLeaderCpu({ per_second, cpu_microseconds: cpu }: BenchPhaseResult, { pace }: NamedLoad): number {
  return 'perSecond' in pace && per_second < pace.perSecond * rateShareMin ? Number.NaN : cpu.leader;
}
