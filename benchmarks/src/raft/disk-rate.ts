import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { Histogram } from '@lockstep/test/support/histogram';

const blockBytes = 4096;

export interface DiskSyncStats {
  readonly fdatasync_per_second: number;
  readonly fdatasync_p50_ms: number;
  readonly fdatasync_p99_ms: number;
}

/** Measures sequential 4 KiB appends, each followed by fdatasync, for `ms` milliseconds. */
export function measureDiskSyncRate(directory: string, ms: number): DiskSyncStats {
  const path = join(directory, 'disk-rate');
  const file = openSync(path, 'a', 0o600);
  const histogram = new Histogram();
  const block = Buffer.alloc(blockBytes, 0x5a);
  const startedMs = performance.now();
  let nowMs = startedMs;
  while (nowMs - startedMs < ms) {
    writeSync(file, block);
    fdatasyncSync(file);
    const endedMs = performance.now();
    histogram.add(endedMs - nowMs);
    nowMs = endedMs;
  }
  closeSync(file);
  rmSync(path);
  return {
    fdatasync_per_second: Math.round((histogram.count * 1000) / (nowMs - startedMs)),
    fdatasync_p50_ms: roundToHundredths(histogram.quantile(0.5)),
    fdatasync_p99_ms: roundToHundredths(histogram.quantile(0.99)),
  };
}
