import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { pause } from '@lockstep/test/support/wait';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { describeMachine } from '@lockstep/test/support/machine';
import { measureDiskSyncRate } from './disk-rate.ts';
import { roundToTenths } from './phase.ts';
import { type RaftLoadStats, monotonicNowMs } from './protocol.ts';
import { type BenchClusterMember, RaftCluster } from './raft-cluster.ts';

export interface FailoverBenchOptions {
  readonly nodes: number;
  readonly kills: number;
  readonly bytes: number;
  readonly directory: string;
}

const inFlightPerNode = 16;
/** Time under load before each kill. Jitter is added so that kills fall anywhere between two heartbeats. */
const loadedMs = 500;
const jitterMs = 300;
/** Recovery time after which the benchmark fails. */
const recoveryMsMax = 30_000;
const recoveryPollMs = 50;
/**
 * Transactions that each surviving node must apply to count as recovered. The value exceeds the number of writes in
 * flight, so some of them must have been sent after the leader was killed.
 */
const appliedAgainMin = 10 * inFlightPerNode;
const diskMs = 1_000;
const snapshotBytes = 1024 * 1024;

const targetMs = { p50: 2_000, p99: 4_000 };

/**
 * Measures failover time by repeatedly killing the leader under load. Reports the longest time that any surviving node
 * went without an acknowledged write.
 */
export async function benchFailover(options: FailoverBenchOptions, report: (line: string) => void): Promise<object> {
  const directory = mkdtempSync(join(options.directory, 'lockstep-bench-failover-'));
  const disk = measureDiskSyncRate(directory, diskMs);
  const gaps: number[] = [];
  try {
    const cluster = await RaftCluster.start({ directory, nodes: options.nodes, snapshotBytes });
    try {
      for (let kill = 1; kill <= options.kills; kill++) {
        const gapMs = await killOnce(cluster, options.bytes);
        gaps.push(gapMs);
        report(`kill ${kill}: no write for ${Math.round(gapMs)} ms`);
      }
      await cluster.requireEqualStates();
    } finally {
      await cluster.stop();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  const sorted = gaps.toSorted((a, b) => a - b);
  const at = (share: number): number => roundToHundredths(sorted[Math.ceil(sorted.length * share) - 1] ?? Number.NaN);
  const [p50, p99] = [at(0.5), at(0.99)];
  return {
    bench: 'raft failover',
    nodes: options.nodes,
    kills: options.kills,
    machine: describeMachine(),
    load_average: loadavg().map(roundToTenths),
    ...disk,
    what_is_measured:
      'longest time without an acknowledged write on any one surviving node after a SIGKILL of the leader; default timings, continuous writes on all survivors',
    write_gap_ms: { p50, p99, longest: at(1), all: sorted.map(Math.round) },
    targets: [
      { figure: 'write gap p50 (ms)', most: targetMs.p50, measured: p50, is_met: p50 <= targetMs.p50 },
      { figure: 'write gap p99 (ms)', most: targetMs.p99, measured: p99, is_met: p99 <= targetMs.p99 },
    ],
  };
}

async function killOnce(cluster: RaftCluster, bytes: number): Promise<number> {
  const leader = await cluster.waitUntilSettled();
  const survivors = cluster.others(leader);
  for (const { child } of survivors)
    await child.request({
      kind: 'load',
      load: { what: 'writes', pace: { inFlight: inFlightPerNode }, bytes, warmUpMs: 0 },
    });
  await pause(loadedMs + Math.random() * jitterMs);
  const killedMs = monotonicNowMs();
  await cluster.kill(leader);
  await waitForRecovery(cluster, survivors);
  const seen = await Promise.all(survivors.map(({ child }) => child.endLoad()));
  await cluster.restart(leader);
  return Math.max(...seen.map((one) => findLongestGapMs(one, killedMs)));
}

async function waitForRecovery(cluster: RaftCluster, survivors: readonly BenchClusterMember[]): Promise<void> {
  const before = await cluster.usages(survivors);
  const untilMs = performance.now() + recoveryMsMax;
  while (performance.now() < untilMs) {
    const usages = await cluster.usages(survivors);
    const isServing = usages.every(
      ({ transactions }, at) => transactions >= (before[at]?.transactions ?? 0) + appliedAgainMin,
    );
    if (isServing && usages.some(({ role }) => role === 'leader')) return;
    await pause(recoveryPollMs);
  }
  throw new Error(`the survivors did not serve again in ${recoveryMsMax} ms`);
}

function findLongestGapMs({ gaps }: RaftLoadStats, killedMs: number): number {
  return Math.max(0, ...gaps.filter(([, toMs]) => toMs >= killedMs).map(([fromMs, toMs]) => toMs - fromMs));
}
