import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { describeMachine } from '@lockstep/test/support/machine';
import { computeMedianResult } from './median.ts';
import {
  roundToTenths,
  type BenchPhase,
  type BenchPhaseResult,
  type BenchPhaseDurations,
  runBenchPhase,
} from './phase.ts';
import { RaftCluster } from './raft-cluster.ts';
import { throughputTargets } from './targets.ts';

export interface RaftBenchOptions {
  readonly nodes: number;
  readonly times: BenchPhaseDurations;
  readonly rounds: number;
  readonly bytes: number;
  /** Directory for the nodes' files, on the disk to be measured. */
  readonly directory: string;
}

export type ProgressReporter = (line: string) => void;

const inFlightChoices = [1, 64, 256] as const;
const snapshotBytes = 1024 * 1024;

/**
 * Measures commits and linearizable reads per second on a local cluster, and the disk's sync rate for comparison.
 * Reports the median of several rounds to reduce noise from other processes.
 */
export async function benchRaft(options: RaftBenchOptions, report: ProgressReporter): Promise<object> {
  const directory = mkdtempSync(join(options.directory, 'lockstep-bench-raft-'));
  try {
    const cluster = await RaftCluster.start({ directory, nodes: options.nodes, snapshotBytes });
    try {
      const results = await runRounds({ options, directory, cluster }, report);
      await cluster.requireEqualStates();
      const elections = (await cluster.usages()).reduce((sum, { electionsStarted }) => sum + electionsStarted, 0);
      return summarize(options, results, elections - 1);
    } finally {
      await cluster.stop();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function runRounds(
  params: {
    readonly options: RaftBenchOptions;
    readonly directory: string;
    readonly cluster: RaftCluster;
  },
  report: ProgressReporter,
): Promise<ReadonlyMap<string, readonly BenchPhaseResult[]>> {
  const { options, directory, cluster } = params;
  const results = new Map<string, BenchPhaseResult[]>();
  for (let round = 1; round <= options.rounds; round++) {
    for (const phase of await buildPhases({ cluster, bytes: options.bytes })) {
      const result = await runBenchPhase(phase, { directory, times: options.times });
      results.set(phase.name, [...(results.get(phase.name) ?? []), result]);
      report(`round ${round}: ${line(phase.name, result)}`);
    }
  }
  return results;
}

/** Builds the measurements for one round. Looks up the leader again, because it may change between rounds. */
async function buildPhases(options: {
  readonly cluster: RaftCluster;
  readonly bytes: number;
}): Promise<readonly BenchPhase[]> {
  const { cluster, bytes } = options;
  const leader = await cluster.waitUntilSettled();
  const followers = cluster.others(leader).map(({ child }) => child);
  const children = [leader.child, ...followers];
  const phases: BenchPhase[] = [];
  for (const inFlight of inFlightChoices) {
    const writes = { what: 'writes', pace: { inFlight }, bytes, children } as const;
    phases.push(
      { ...writes, name: `commits, ${inFlight} in flight on the leader`, loadGenerators: [leader.child] },
      { ...writes, name: `commits, ${inFlight} in flight on followers`, loadGenerators: followers },
    );
  }
  for (const [where, callersIn] of [
    ['the leader', [leader.child]],
    ['followers', followers],
  ] as const) {
    phases.push({
      what: 'reads',
      pace: { inFlight: 256 },
      bytes,
      children,
      name: `reads, 256 in flight on ${where}`,
      loadGenerators: callersIn,
    });
  }
  return phases.filter(({ loadGenerators: callersIn }) => callersIn.length > 0);
}

function line(name: string, result: BenchPhaseResult): string {
  const { per_second, p50_ms, p99_ms, cpu_microseconds: cpu, other_busy_cores, fdatasync_p50_ms } = result;
  return [
    `${name}: ${per_second}/s`,
    `p50 ${p50_ms} ms, p99 ${p99_ms} ms`,
    `CPU ${cpu.leader} µs on the leader, ${cpu.follower} on a follower`,
    `fdatasync ${fdatasync_p50_ms} ms`,
    `others keep ${other_busy_cores} cores busy`,
  ].join('; ');
}

function summarize(
  options: RaftBenchOptions,
  results: ReadonlyMap<string, readonly BenchPhaseResult[]>,
  electionsUnprovoked: number,
): object {
  const figures = Object.fromEntries([...results].map(([name, rounds]) => [name, computeMedianResult(rounds)]));
  return {
    bench: 'raft',
    nodes: options.nodes,
    seconds: options.times.measureMs / 1_000,
    rounds: options.rounds,
    payload_bytes: options.bytes,
    machine: describeMachine(),
    load_average: loadavg().map(roundToTenths),
    what_is_measured:
      'processes on one machine and one disk; peers over mutual TLS, the log in LevelDB with fsync on, a state machine that counts. A commit is a payload that its caller proposed and then saw applied in its own process; all that arrive in one turn share an entry',
    unprovoked_elections: electionsUnprovoked,
    figures,
    targets: throughputTargets.flatMap(({ figure, least }) => {
      const found = figures[figure];
      if (found === undefined) return [];
      return [{ figure, least, measured: found.per_second, is_met: found.per_second >= least }];
    }),
  };
}
