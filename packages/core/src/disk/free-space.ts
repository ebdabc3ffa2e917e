import { getErrorMessage } from '@lockstep/contract/errors';
import { criticalFreeSpaceRatio, freeSpaceCheckIntervalMs, freeSpaceRecoveryChecks } from '../limits.ts';
import type { FreeSpaceLevel } from '../peers/node-report.ts';
import type { Clock } from '../clocks/timings.ts';

/** Factor by which free space must exceed a threshold to clear the low-space or disk-full condition at once. */
const freeSpaceHysteresisFactor = 1.1;

/** Free space on the node's data disk. */
export interface DiskSpace {
  readonly level: FreeSpaceLevel;
  readonly freeBytes: number;
  /** Disk space is reported as `low` when fewer than this many bytes are free. */
  readonly warnBytes: number;
  /** Disk space is reported as `full` when fewer than this many bytes are free. */
  readonly stopBytes: number;
}

export interface FreeSpaceMonitorOptions {
  /** Directories to monitor. The one that is closest to its next threshold is reported. */
  readonly directories: readonly string[];
  /** Returns the free space below which a directory is `low`. Called for each measurement. */
  readonly warnBytes: (directory: string) => number;
  readonly stopBytes: number;
  /**
   * Returns the bytes by which a directory's `full` and `exhausted` thresholds are raised. Called for each measurement.
   */
  readonly extraBytes: (directory: string) => number;
  /** Returns the bytes available to this process in a directory. Production uses `fs.statfs`. */
  readonly freeBytes: (directory: string) => Promise<number>;
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly log: (event: string, fields: Readonly<Record<string, string | number>>) => void;
  /** Called after each measurement, with the free bytes of each of `directories`. */
  readonly onMeasured?: (space: DiskSpace, freeBytes: readonly number[]) => void;
}

/**
 * Measures free disk space every second. A low-space condition clears only when free space exceeds the threshold by a
 * margin, or for some time. Both prevent flapping caused by temporary files.
 */
export class FreeSpaceMonitor {
  readonly #options: FreeSpaceMonitorOptions;
  #space: DiskSpace;
  #cancelTimer: () => void = () => undefined;
  #isStopped = false;
  #hasFailed = false;
  /** Consecutive measurements that were better than the reported level. */
  #betterCount = 0;

  private constructor(options: FreeSpaceMonitorOptions) {
    const { stopBytes } = options;
    this.#options = options;
    this.#space = { level: 'ok', freeBytes: Number.MAX_SAFE_INTEGER, warnBytes: stopBytes, stopBytes };
  }

  /** Starts a monitor and resolves after its first measurement. */
  static async watch(options: FreeSpaceMonitorOptions): Promise<FreeSpaceMonitor> {
    const monitor = new FreeSpaceMonitor(options);
    await monitor.#measure();
    return monitor;
  }

  /** The most recent measurement. */
  get space(): DiskSpace {
    return this.#space;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  async #measure(): Promise<void> {
    const { directories, freeBytes, clock, log } = this.#options;
    try {
      const free = await Promise.all(directories.map((directory) => freeBytes(directory)));
      this.#update(free);
      this.#options.onMeasured?.(this.#space, free);
      this.#hasFailed = false;
    } catch (cause) {
      // Keep the last value. If the disk has failed, the next write will detect it.
      if (!this.#hasFailed) log('disk-space-unknown', { reason: getErrorMessage(cause) });
      this.#hasFailed = true;
    }
    if (!this.#isStopped) this.#cancelTimer = clock.setTimer(freeSpaceCheckIntervalMs, () => void this.#measure());
  }

  #update(free: readonly number[]): void {
    const { level: before } = this.#space;
    const measured = this.#options.directories.map((directory, at) => ({
      freeBytes: free[at] ?? 0,
      warnBytes: this.#options.warnBytes(directory),
      stopBytes: this.#options.stopBytes + this.#options.extraBytes(directory),
    }));
    const isAnyFull = measured.some(({ freeBytes, stopBytes }) => freeBytes < stopBytes * freeSpaceHysteresisFactor);
    const rank = (space: (typeof measured)[number]): number =>
      space.freeBytes / (isAnyFull ? space.stopBytes : space.warnBytes);
    const { freeBytes, warnBytes, stopBytes } = measured.reduce((worst, space) =>
      rank(space) < rank(worst) ? space : worst,
    );
    // The extra bytes get no margin, so that deleting the ballast file still ends an `exhausted` level.
    const extraBytes = stopBytes - this.#options.stopBytes;
    const level = this.#chooseLevel(freeBytes - extraBytes, {
      warnBytes: warnBytes - extraBytes,
      stopBytes: this.#options.stopBytes,
    });
    this.#space = { level, freeBytes, warnBytes, stopBytes };
    if (level !== before) this.#options.log('disk-space', { disk: level, freeBytes, warnBytes, stopBytes });
  }

  #chooseLevel(freeBytes: number, thresholds: Thresholds): FreeSpaceLevel {
    const { level: before } = this.#space;
    const measured = classifyFreeSpace(freeBytes, thresholds);
    this.#betterCount = severity[measured] < severity[before] ? this.#betterCount + 1 : 0;
    if (this.#betterCount === 0 || this.#betterCount >= freeSpaceRecoveryChecks) return measured;
    const withMargin = classifyFreeSpace(freeBytes / freeSpaceHysteresisFactor, thresholds);
    return severity[withMargin] < severity[before] ? withMargin : before;
  }
}

type Thresholds = Pick<DiskSpace, 'warnBytes' | 'stopBytes'>;

function classifyFreeSpace(freeBytes: number, { warnBytes, stopBytes }: Thresholds): FreeSpaceLevel {
  if (freeBytes < stopBytes * criticalFreeSpaceRatio) return 'exhausted';
  if (freeBytes < stopBytes) return 'full';
  return freeBytes < warnBytes ? 'low' : 'ok';
}

const severity: { readonly [level in FreeSpaceLevel]: number } = { ok: 0, low: 1, full: 2, exhausted: 3 };
