import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { pause } from '@lockstep/test/support/wait';
import { Histogram } from '@lockstep/test/support/histogram';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { describeMachine } from '@lockstep/test/support/machine';
import { measureDiskSyncRate } from './disk-rate.ts';
import { roundToTenths } from './phase.ts';
import type { RaftLoadStats, BenchNodeStats } from './protocol.ts';
import { type BenchClusterMember, RaftCluster } from './raft-cluster.ts';

export interface CatchUpBenchOptions {
  readonly nodes: number;
  /** Number of entries that the follower misses. */
  readonly entries: number;
  readonly bytes: number;
  readonly snapshotMiB: number;
  readonly directory: string;
}

const MiB = 1024 * 1024;
const inFlight = 64;
/** Duration of the baseline measurement before the follower restarts. */
const baselineMs = 5_000;
const pollMs = 50;
const diskMs = 1_000;
/**
 * The follower is considered caught up if it lags by fewer entries than this. The margin allows for entries in flight.
 */
const caughtUpLagMax = 1_000;
const catchUpMsMax = 600_000;
const snapshotsMax = 2;

/** Kills a follower, appends entries, restarts it, and measures its catch-up while the leader is under load. */
export async function benchCatchUp(options: CatchUpBenchOptions, report: (line: string) => void): Promise<object> {
  const directory = mkdtempSync(join(options.directory, 'lockstep-bench-catch-up-'));
  const disk = measureDiskSyncRate(directory, diskMs);
  try {
    const { nodes, snapshotMiB } = options;
    const cluster = await RaftCluster.start({ directory, nodes, snapshotBytes: snapshotMiB * MiB });
    try {
      return { ...(await measure(cluster, options, report)), ...disk };
    } finally {
      await cluster.stop();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function measure(
  cluster: RaftCluster,
  options: CatchUpBenchOptions,
  report: (line: string) => void,
): Promise<object> {
  const { entries, bytes } = options;
  const behind = cluster.others(await cluster.waitUntilSettled()).at(-1);
  if (behind === undefined) throw new Error('a cluster of one has no follower');
  await cluster.kill(behind);
  report(`killed node ${behind.id}; appending ${entries} entries`);
  const leader = await appendEntries(cluster.others(behind), { cluster, entries, bytes });

  const load = { what: 'writes', pace: { inFlight }, bytes, warmUpMs: 0 } as const;
  await leader.child.request({ kind: 'load', load });
  await pause(baselineMs);
  const alone = await leader.child.endLoad();
  await leader.child.request({ kind: 'load', load });
  await cluster.restart(behind);
  const before = await leader.child.usage();
  const caughtUp = await waitForCatchUp({ cluster, leader, behind }, report);
  const during = await leader.child.endLoad();
  await cluster.requireEqualStates();
  const [after, follower] = await cluster.usages([leader, behind]);
  return summarize(options, { alone, during, before, after, follower, ms: caughtUp });
}

/** Appends the entries and returns the leader. Continues with the next leader if a slow disk causes an election. */
async function appendEntries(
  members: readonly BenchClusterMember[],
  options: { readonly cluster: RaftCluster; readonly entries: number; readonly bytes: number },
): Promise<BenchClusterMember> {
  let leader = await options.cluster.waitUntilSettled(members);
  for (let left = options.entries; left > 0; leader = await options.cluster.waitUntilSettled(members)) {
    const response = await leader.child.request({ kind: 'control-entries', count: left, bytes: options.bytes });
    const { taken }: { readonly taken: number } = JSON.parse(JSON.stringify(response));
    left -= taken;
  }
  return leader;
}

/** Waits until the follower has caught up with the leader, and returns the elapsed milliseconds. */
async function waitForCatchUp(
  options: { readonly cluster: RaftCluster; readonly leader: BenchClusterMember; readonly behind: BenchClusterMember },
  report: (line: string) => void,
): Promise<number> {
  const startMs = performance.now();
  let reportedMs = startMs;
  while (performance.now() - startMs < catchUpMsMax) {
    const [leader, behind] = await options.cluster.usages([options.leader, options.behind]);
    const lag = (leader?.lastIndex ?? 0) - (behind?.appliedIndex ?? 0);
    if (lag < caughtUpLagMax) return performance.now() - startMs;
    if (performance.now() - reportedMs > 2_000) {
      reportedMs = performance.now();
      report(`${lag} entries behind, ${behind?.snapshotsInstalled ?? 0} snapshots installed`);
    }
    await pause(pollMs);
  }
  throw new Error(`the follower did not catch up in ${catchUpMsMax} ms`);
}

function summarize(
  options: CatchUpBenchOptions,
  seen: {
    readonly alone: RaftLoadStats;
    readonly during: RaftLoadStats;
    readonly before: BenchNodeStats;
    readonly after: BenchNodeStats | undefined;
    readonly follower: BenchNodeStats | undefined;
    readonly ms: number;
  },
): object {
  const snapshots = seen.follower?.snapshotsInstalled ?? Number.NaN;
  const longestGapMs = Math.max(0, ...seen.during.gaps.map(([fromMs, toMs]) => toMs - fromMs));
  return {
    bench: 'catch-up',
    nodes: options.nodes,
    entries_behind: options.entries,
    entry_bytes: options.bytes,
    snapshot_mib: options.snapshotMiB,
    machine: describeMachine(),
    load_average: loadavg().map(roundToTenths),
    what_is_measured:
      'a killed follower restarts after the leader has compacted most of the missed entries, and catches up while 64 clients keep writing',
    caught_up_after_ms: Math.round(seen.ms),
    snapshots_installed: snapshots,
    snapshots_taken: (seen.after?.snapshotsTaken ?? 0) - seen.before.snapshotsTaken,
    leader_alone: summarizeLoad(seen.alone),
    leader_meanwhile: { ...summarizeLoad(seen.during), longest_time_without_a_commit_ms: Math.round(longestGapMs) },
    elections: (seen.after?.term ?? 0) - seen.before.term,
    targets: [
      { figure: 'snapshots installed', most: snapshotsMax, measured: snapshots, is_met: snapshots <= snapshotsMax },
      { figure: 'commits meanwhile', least: 1, measured: seen.during.done, is_met: seen.during.done > 0 },
    ],
  };
}

function summarizeLoad(seen: RaftLoadStats): object {
  const histogram = new Histogram();
  histogram.addAll(seen.histogram);
  return {
    commits_per_second: Math.round((seen.done * 1000) / seen.measuredMs),
    p50_ms: roundToHundredths(histogram.quantile(0.5)),
    p99_ms: roundToHundredths(histogram.quantile(0.99)),
    refused: seen.refused,
    unknown: seen.unknown,
  };
}
