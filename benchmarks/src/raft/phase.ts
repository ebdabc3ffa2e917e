import type { BenchProcess } from './child.ts';
import { pause } from '@lockstep/test/support/wait';
import { BackgroundCpuMeter } from '../busy-cores.ts';
import { Histogram } from '@lockstep/test/support/histogram';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { type DiskSyncStats, measureDiskSyncRate } from './disk-rate.ts';
import type { RaftLoadOptions, LoadPacing, BenchNodeStats } from './protocol.ts';

export interface BenchPhaseDurations {
  /** Duration of the disk measurement before each phase. */
  readonly diskMs: number;
  /** Warm-up time, which lets the JIT compile and flow-control windows grow. */
  readonly warmUpMs: number;
  readonly measureMs: number;
}

/** The load and the processes for one measurement. */
export interface BenchPhase {
  readonly name: string;
  readonly what: RaftLoadOptions['what'];
  readonly pace: LoadPacing;
  readonly bytes: number;
  /** All processes of the cluster, the leader first. */
  readonly children: readonly BenchProcess[];
  /** Processes that generate the load, in equal shares. */
  readonly loadGenerators: readonly BenchProcess[];
}

export interface BenchPhaseResult extends DiskSyncStats {
  readonly per_second: number;
  readonly p50_ms: number;
  readonly p99_ms: number;
  readonly refused: number;
  readonly unknown: number;
  /** CPU time per operation on the leader and on the average follower. */
  readonly cpu_microseconds: { readonly leader: number; readonly follower: number };
  /** Average number of writes batched into one log entry, or 0 when measuring reads. */
  readonly per_entry: number;
  readonly per_leader_sync: number;
  readonly other_busy_cores: number;
}

/** Runs one phase and returns its results. Write throughput is measured at the leader, using its clock. */
export async function runBenchPhase(
  phase: BenchPhase,
  at: { readonly directory: string; readonly times: BenchPhaseDurations },
): Promise<BenchPhaseResult> {
  const { diskMs, warmUpMs, measureMs } = at.times;
  const disk = measureDiskSyncRate(at.directory, diskMs);
  const others = new BackgroundCpuMeter([process.pid, ...phase.children.map(({ pid }) => pid)]);
  const callers = phase.loadGenerators.map((child, position) => ({ child, pace: splitPace(phase, position) }));
  for (const { child, pace } of callers)
    await child.request({ kind: 'load', load: { what: phase.what, pace, bytes: phase.bytes, warmUpMs } });
  await pause(warmUpMs);
  const before = await readUsages(phase.children);
  others.read();
  await pause(measureMs);
  const after = await readUsages(phase.children);
  const otherCores = others.read();
  const stats = await Promise.all(callers.map(({ child }) => child.endLoad()));
  const histogram = new Histogram();
  for (const { histogram: counts } of stats) histogram.addAll(counts);
  const sum = (input: (one: (typeof stats)[number]) => number): number =>
    stats.reduce((total, one) => total + input(one), 0);
  return {
    ...summarize(phase, { before, after, perSecond: sum(({ done, measuredMs: warmMs }) => (done * 1000) / warmMs) }),
    p50_ms: roundToHundredths(histogram.quantile(0.5)),
    p99_ms: roundToHundredths(histogram.quantile(0.99)),
    refused: sum(({ refused }) => refused),
    unknown: sum(({ unknown }) => unknown),
    ...disk,
    other_busy_cores: otherCores,
  };
}

function splitPace({ pace, loadGenerators: callersIn }: BenchPhase, position: number): LoadPacing {
  if ('perSecond' in pace) return { perSecond: pace.perSecond / callersIn.length };
  const least = Math.floor(pace.inFlight / callersIn.length);
  return { inFlight: least + (position < pace.inFlight % callersIn.length ? 1 : 0) };
}

function readUsages(children: readonly BenchProcess[]): Promise<BenchNodeStats[]> {
  return Promise.all(children.map((child) => child.usage()));
}

function summarize(
  phase: BenchPhase,
  input: {
    readonly before: readonly BenchNodeStats[];
    readonly after: readonly BenchNodeStats[];
    readonly perSecond: number;
  },
): Pick<BenchPhaseResult, 'per_second' | 'cpu_microseconds' | 'per_entry' | 'per_leader_sync'> {
  const change = (at: number, field: 'atMs' | 'cpuMicros' | 'transactions' | 'lastIndex' | 'syncs'): number =>
    (input.after[at]?.[field] ?? 0) - (input.before[at]?.[field] ?? 0);
  const done = phase.what === 'writes' ? change(0, 'transactions') : (input.perSecond * change(0, 'atMs')) / 1000;
  const cpu = phase.children.map((_, at) => change(at, 'cpuMicros') / Math.max(1, done));
  const followers = cpu.slice(1);
  const mean = followers.reduce((total, one) => total + one, 0) / Math.max(1, followers.length);
  return {
    per_second: Math.round((done * 1000) / change(0, 'atMs')),
    cpu_microseconds: { leader: roundToTenths(cpu[0] ?? 0), follower: roundToTenths(mean) },
    per_entry: ratio(done, change(0, 'lastIndex'), phase),
    per_leader_sync: ratio(done, change(0, 'syncs'), phase),
  };
}

function ratio(done: number, by: number, { what }: BenchPhase): number {
  return what === 'writes' && by > 0 ? roundToTenths(done / by) : 0;
}

export function roundToTenths(value: number): number {
  return Math.round(value * 10) / 10;
}
