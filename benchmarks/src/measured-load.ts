import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import { readCpuSeconds, readThreadCpuSeconds } from '@lockstep/test/support/cpu-time';
import type { LoadResult } from './load.ts';
import { fetchNodeMetrics } from '@lockstep/test/support/node-metrics';
import { sumCpuTimeByCategory } from './profile/sum-by-category.ts';
import { startCpuProfiles, type CpuProfiles } from './profile/take-profiles.ts';
import { computeCpuBreakdown } from './profile/cpu-breakdown.ts';

export interface LoadMeasurement {
  readonly result: LoadResult;
  /** Resource usage, keyed by the field names of the result file. */
  readonly costs: { readonly [name: string]: object };
}

/** Runs a load and measures the CPU time of each process, and each node's log entries and fsyncs. */
export async function measureLoad(
  cluster: TestCluster,
  load: () => Promise<LoadResult>,
  options: { readonly profileInto: string | undefined },
): Promise<LoadMeasurement> {
  const pids = [...cluster.nodes.map((node) => node.process.pid ?? 0), process.pid];
  const names = [...cluster.nodes.map((node) => node.name), 'client'];
  const countersBefore = await readCounters(cluster);
  const stopProfiles =
    options.profileInto === undefined ? undefined : await startCpuProfiles(options.profileInto, pids.slice(0, -1));
  const before = pids.map(readProcessorTime);
  const result = await load();
  const spent = pids.map((pid, at) => difference(readProcessorTime(pid), before[at]));
  const profiles = await stopProfiles?.();
  const countersAfter = await readCounters(cluster);
  const requests = Math.max(1, result.counts.applied);
  return {
    result,
    costs: {
      cpu_microseconds_per_request: Object.fromEntries(
        names.map((name, at) => [name, Math.round(((spent[at]?.all ?? Number.NaN) * 1e6) / requests)]),
      ),
      log: Object.fromEntries(
        cluster.nodes.map((node, at) => [
          node.name,
          computeLogCosts(countersBefore[at], countersAfter[at], { requests, seconds: result.elapsedMs / 1000 }),
        ]),
      ),
      ...(profiles === undefined ? {} : { where_time_goes: attributeCpuTime({ names, spent, profiles, requests }) }),
    },
  };
}

interface ProcessorTime {
  readonly all: number;
  readonly threads: ReadonlyMap<string, number>;
}

function readProcessorTime(pid: number): ProcessorTime {
  return { all: readCpuSeconds(pid) ?? Number.NaN, threads: readThreadCpuSeconds(pid) };
}

function difference(after: ProcessorTime, before: ProcessorTime | undefined): ProcessorTime {
  return {
    all: after.all - (before?.all ?? Number.NaN),
    threads: new Map([...after.threads].map(([kind, seconds]) => [kind, seconds - (before?.threads.get(kind) ?? 0)])),
  };
}

function attributeCpuTime(options: {
  readonly names: readonly string[];
  readonly spent: readonly ProcessorTime[];
  readonly profiles: CpuProfiles;
  readonly requests: number;
}): object {
  const shares = [...options.profiles.nodes, options.profiles.own].map(sumCpuTimeByCategory);
  return computeCpuBreakdown(
    options.names.map((name, at) => ({
      name,
      threads: options.spent[at]?.threads ?? new Map(),
      shares: shares[at] ?? new Map(),
    })),
    options.requests,
  );
}

type Counters = ReadonlyMap<string, number>;

async function readCounters(cluster: TestCluster): Promise<readonly Counters[]> {
  return await Promise.all(cluster.nodes.map((node) => fetchNodeMetrics(cluster, node)));
}

function computeLogCosts(
  before: Counters | undefined,
  after: Counters | undefined,
  per: { readonly requests: number; readonly seconds: number },
): object {
  const counted = (name: string): number => (after?.get(name) ?? Number.NaN) - (before?.get(name) ?? Number.NaN);
  const entries = counted('lockstep_raft_committed_entries_total');
  const perSecond = (count: number): number => Math.round(count / per.seconds);
  return {
    entries_per_second: perSecond(entries),
    requests_per_entry: Math.round((per.requests * 10) / Math.max(1, entries)) / 10,
    writes_per_second: perSecond(counted('lockstep_log_writes_total')),
    fsyncs_per_second: perSecond(counted('lockstep_log_syncs_total')),
  };
}
