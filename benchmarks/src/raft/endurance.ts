import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { BackgroundCpuMeter } from '../busy-cores.ts';
import { pause } from '@lockstep/test/support/wait';
import { describeMachine } from '@lockstep/test/support/machine';
import { roundToTenths } from './phase.ts';
import type { BenchNodeStats } from './protocol.ts';
import { RaftCluster } from './raft-cluster.ts';

export interface EnduranceBenchOptions {
  readonly nodes: number;
  readonly minutes: number;
  readonly inFlight: number;
  readonly bytes: number;
  readonly directory: string;
}

const MiB = 1024 * 1024;
const snapshotBytes = 4 * MiB;
const sampleMs = 500;
/** Number of time windows whose medians are compared. The first `warmWindows` are warm-up. */
const windowCount = 20;
const warmWindows = 5;

interface Sample {
  readonly minute: number;
  readonly rssMiB: number;
  readonly heapMiB: number;
  readonly externalMiB: number;
  readonly diskMiB: number;
}

/** Runs a long load with compaction enabled and reports trends in memory use and log size. */
export async function benchEndurance(options: EnduranceBenchOptions, report: (line: string) => void): Promise<object> {
  const directory = mkdtempSync(join(options.directory, 'lockstep-bench-endurance-'));
  try {
    const cluster = await RaftCluster.start({ directory, nodes: options.nodes, snapshotBytes });
    try {
      return await measure({ options, directory, cluster }, report);
    } finally {
      await cluster.stop();
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function measure(
  input: { readonly options: EnduranceBenchOptions; readonly directory: string; readonly cluster: RaftCluster },
  report: (line: string) => void,
): Promise<object> {
  const { options, directory, cluster } = input;
  const others = new BackgroundCpuMeter([process.pid, ...cluster.members.map(({ child }) => child.pid)]);
  const leader = await cluster.waitUntilSettled();
  const { inFlight, bytes } = options;
  await leader.child.request({ kind: 'load', load: { what: 'writes', pace: { inFlight }, bytes, warmUpMs: 0 } });
  const samples = cluster.members.map((): Sample[] => []);
  const startMs = performance.now();
  const begun = await leader.child.usage();
  let nextReportMs = 60_000;
  for (let ranMs = 0; ranMs < options.minutes * 60_000; ranMs = performance.now() - startMs) {
    await pause(sampleMs);
    const usages = await cluster.usages();
    for (const [at, { rssBytes, heapBytes, externalBytes }] of usages.entries()) {
      samples[at]?.push({
        minute: (performance.now() - startMs) / 60_000,
        rssMiB: rssBytes / MiB,
        heapMiB: heapBytes / MiB,
        externalMiB: externalBytes / MiB,
        diskMiB: folderBytes(join(directory, `node-${at + 1}`, 'log')) / MiB,
      });
    }
    if (ranMs < nextReportMs) continue;
    nextReportMs += 60_000;
    const sizes = usages.map(({ rssBytes }) => Math.round(rssBytes / MiB));
    report(`${Math.round(ranMs / 60_000)} min: ${sizes.join(', ')} MiB`);
  }
  const ended = await leader.child.usage();
  const seen = await leader.child.endLoad();
  await cluster.requireEqualStates();
  const usages = await cluster.usages();
  const sum = (get: (usage: BenchNodeStats) => number): number =>
    usages.reduce((total, usage) => total + get(usage), 0);
  // Subtract the initial election from the count.
  const elections = sum(({ electionsStarted }) => electionsStarted) - 1;
  const lostToDisk = sum(({ stallsThatCostLeadership }) => stallsThatCostLeadership);
  return {
    bench: 'raft endurance',
    nodes: options.nodes,
    minutes: options.minutes,
    in_flight: options.inFlight,
    payload_bytes: options.bytes,
    machine: describeMachine(),
    load_average: loadavg().map(roundToTenths),
    other_busy_cores: others.read(),
    commits: ended.transactions - begun.transactions,
    commits_per_second: Math.round(((ended.transactions - begun.transactions) * 1000) / (ended.atMs - begun.atMs)),
    entries: ended.lastIndex - begun.lastIndex,
    refused: seen.refused,
    unknown: seen.unknown,
    elections,
    disk_stalls: usages.map(({ diskStalls }) => diskStalls),
    disk_stalls_that_cost_leadership: lostToDisk,
    unprovoked_elections: Math.max(0, elections - lostToDisk),
    compactions: usages.map(({ compactions }) => compactions),
    processes: samples.map((rows, at) => ({ node: at + 1, is_leader: at + 1 === leader.id, ...computeTrends(rows) })),
  };
}

/**
 * Computes the growth of each sampled size after warm-up. Uses the median of each time window to smooth out garbage
 * collections.
 */
function computeTrends(samples: readonly Sample[]): object {
  const size = Math.max(1, Math.floor(samples.length / windowCount));
  const windows = Array.from({ length: Math.floor(samples.length / size) }, (_, at) =>
    samples.slice(at * size, (at + 1) * size),
  );
  const summarizeField = (field: Exclude<keyof Sample, 'minute'>): object => {
    const medians = windows.map((window) => median(window.map((sample) => sample[field])));
    const minutes = windows.map((window) => median(window.map(({ minute }) => minute)));
    const warm = Math.min(warmWindows, medians.length - 2);
    return {
      slope_mib_per_minute: Math.round(slope(minutes.slice(warm), medians.slice(warm)) * 100) / 100,
      windows_mib: medians.map(Math.round),
    };
  };
  return {
    resident: summarizeField('rssMiB'),
    heap: summarizeField('heapMiB'),
    outside_heap: summarizeField('externalMiB'),
    log_on_disk: summarizeField('diskMiB'),
  };
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}

/** Returns the slope of the least-squares regression line. */
function slope(xs: readonly number[], ys: readonly number[]): number {
  const mean = (input: readonly number[]): number => input.reduce((sum, one) => sum + one, 0) / input.length;
  const [meanX, meanY] = [mean(xs), mean(ys)];
  let covariance = 0;
  let variance = 0;
  for (const [at, x] of xs.entries()) {
    covariance += (x - meanX) * ((ys[at] ?? 0) - meanY);
    variance += (x - meanX) ** 2;
  }
  return variance === 0 ? 0 : covariance / variance;
}

function folderBytes(path: string): number {
  let bytes = 0;
  for (const name of readdirSync(path)) bytes += statSync(join(path, name), { throwIfNoEntry: false })?.size ?? 0;
  return bytes;
}
