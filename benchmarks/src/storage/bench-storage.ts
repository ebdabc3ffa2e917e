import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { BackgroundCpuMeter } from '../busy-cores.ts';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { describeMachine } from '@lockstep/test/support/machine';
import { type DiskSyncStats, measureDiskSyncRate } from '../raft/disk-rate.ts';
import { roundToTenths } from '../raft/phase.ts';
import { LogStoreLoadGenerator, type LogWriteMeasurement, type LogWriteWorkload } from './log-under-load.ts';
import { defaultStorageVariantName, baselineStorageVariantName, storageVariants } from './variants.ts';

export interface StorageBenchOptions {
  readonly times: {
    readonly diskMs: number;
    readonly warmUpMs: number;
    readonly measureMs: number;
    /** A store's background work is considered finished after it has been idle for this long. */
    readonly settleMs: number;
  };
  readonly rounds: number;
  readonly directory: string;
}

/** Write patterns: small entries in several batch sizes, and one large entry as produced under heavy load. */
const kinds: readonly LogWriteWorkload[] = [
  { entries: 1, bytes: 256 },
  { entries: 8, bytes: 256 },
  { entries: 64, bytes: 256 },
  { entries: 512, bytes: 256 },
  { entries: 1, bytes: 16 * 1024 },
];
/**
 * The write pattern that decides whether the benchmark passes. The CPU time saved with this pattern must be at least
 * `gainMin`.
 */
const targetKind = formatPattern({ entries: 64, bytes: 256 });
const gainMin = 0.3;

interface WriteStats {
  readonly cpu_microseconds_per_entry: number;
  readonly entries_per_second: number;
  readonly write_p50_ms: number;
  readonly write_p99_ms: number;
}

/** Compares log layouts and LevelDB settings through the `LogStore` interface, interleaved in one run. */
export async function benchStorage(options: StorageBenchOptions, report: (line: string) => void): Promise<object> {
  const { diskMs, warmUpMs, measureMs, settleMs } = options.times;
  const directory = mkdtempSync(join(options.directory, 'lockstep-bench-storage-'));
  const stores: { readonly name: string; readonly log: LogStoreLoadGenerator }[] = [];
  const costs = new Map<string, LogWriteMeasurement[]>();
  const reads = new Map<string, number>();
  const disk: DiskSyncStats[] = [];
  try {
    for (const [at, { name, open }] of storageVariants.entries())
      stores.push({ name, log: new LogStoreLoadGenerator(await open(join(directory, String(at))), settleMs) });
    for (const { log } of stores) for (const kind of kinds) await log.writeFor(warmUpMs, kind);
    const others = new BackgroundCpuMeter([process.pid]);
    for (let round = 1; round <= options.rounds; round++) {
      disk.push(measureDiskSyncRate(directory, diskMs));
      for (const kind of kinds) {
        for (const { name, log } of stores) {
          const cost = await log.writeFor(measureMs, kind);
          const key = `${formatPattern(kind)}/${name}`;
          costs.set(key, [...(costs.get(key) ?? []), cost]);
          report(
            `round ${round}: ${formatPattern(kind)}: ${name}: ${roundToTenths(cost.cpuMicros / cost.entries)} µs an entry`,
          );
        }
      }
    }
    for (const { name, log } of stores) {
      const { entries, cpuMicros } = await log.readAll();
      reads.set(name, roundToTenths(cpuMicros / entries));
    }
    return summarize(options, { costs, reads, disk, otherCores: others.read() });
  } finally {
    for (const { log } of stores) await log.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

function formatPattern({ entries, bytes }: LogWriteWorkload): string {
  return `${entries} × ${bytes} B a write`;
}

function summarize(
  options: StorageBenchOptions,
  input: {
    readonly costs: ReadonlyMap<string, readonly LogWriteMeasurement[]>;
    readonly reads: ReadonlyMap<string, number>;
    readonly disk: readonly DiskSyncStats[];
    readonly otherCores: number;
  },
): object {
  const figures = Object.fromEntries(
    kinds.map((kind) => [
      formatPattern(kind),
      Object.fromEntries(
        storageVariants.map(({ name }) => [
          name,
          summarizeCosts(input.costs.get(`${formatPattern(kind)}/${name}`) ?? []),
        ]),
      ),
    ]),
  );
  const cpu = (kind: string, name: string): number => figures[kind]?.[name]?.cpu_microseconds_per_entry ?? Number.NaN;
  const gain = (kind: string): number =>
    Math.round((1 - cpu(kind, defaultStorageVariantName) / cpu(kind, baselineStorageVariantName)) * 100) / 100;
  return {
    bench: 'storage',
    seconds: options.times.measureMs / 1_000,
    rounds: options.rounds,
    machine: describeMachine(),
    load_average: loadavg().map(roundToTenths),
    other_busy_cores: input.otherCores,
    disk: input.disk,
    what_is_measured:
      'one write in flight, each with hard state and an fsync; compaction every 10,000 entries, retaining 5,000; process CPU time including LevelDB background work; median of the rounds',
    figures,
    read_in_order_cpu_microseconds_per_entry: Object.fromEntries(input.reads),
    gain_of_the_default_over_the_naive_layout: Object.fromEntries(
      kinds.map((kind) => [formatPattern(kind), gain(formatPattern(kind))]),
    ),
    targets: [
      {
        figure: `processor time saved by the default, ${targetKind}`,
        least: gainMin,
        measured: gain(targetKind),
        is_met: gain(targetKind) >= gainMin,
      },
    ],
  };
}

function summarizeCosts(costs: readonly LogWriteMeasurement[]): WriteStats {
  const median = (input: (cost: LogWriteMeasurement) => number): number => {
    const sorted = costs.map(input).toSorted((a, b) => a - b);
    return sorted[Math.floor((sorted.length - 1) / 2)] ?? Number.NaN;
  };
  return {
    cpu_microseconds_per_entry: Math.round(median(({ cpuMicros, entries }) => cpuMicros / entries) * 100) / 100,
    entries_per_second: Math.round(median(({ entries, elapsedMs }) => (entries * 1000) / elapsedMs)),
    write_p50_ms: roundToHundredths(median(({ histogram }) => histogram.quantile(0.5))),
    write_p99_ms: roundToHundredths(median(({ histogram }) => histogram.quantile(0.99))),
  };
}
