import { statfs } from 'node:fs/promises';
import { auditLowSpaceThresholdBytesMax, auditLowSpaceThresholdRatio } from '../../../limits.ts';
import type { Logger } from '../../../telemetry/log.ts';

/** Interval between measurements of the free space on the audit volumes. */
const auditSpaceCheckIntervalMs = 10_000;

/** Free space on a volume that holds audit files. */
export interface AuditVolumeFreeSpace {
  readonly directory: string;
  readonly freeBytes: number;
  /** The volume is low on space if `freeBytes` is below this value. */
  readonly warnBytes: number;
}

export interface AuditSpaceMonitorOptions {
  readonly directories: readonly string[];
  readonly log: Logger;
  readonly setTimer: (ms: number, run: () => void) => () => void;
  /** Measures a file system. Defaults to `fs.statfs`. */
  readonly statfs?: (
    directory: string,
  ) => Promise<{ readonly bsize: number; readonly blocks: number; readonly bavail: number }>;
}

/** Measures the free space on the audit volumes periodically, and logs when it becomes low or recovers. */
export class AuditSpaceMonitor {
  readonly #options: AuditSpaceMonitorOptions;
  #space: AuditVolumeFreeSpace | undefined;
  #cancelTimer: () => void = () => undefined;
  #isStopped = false;

  constructor(options: AuditSpaceMonitorOptions) {
    this.#options = options;
  }

  /**
   * Free space on the audit volume that is closest to its warning threshold, or undefined if the node writes no audit
   * file.
   */
  get space(): AuditVolumeFreeSpace | undefined {
    return this.#space;
  }

  get isLow(): boolean {
    return this.#space !== undefined && this.#space.freeBytes < this.#space.warnBytes;
  }

  /** Takes a measurement and schedules the next one. Never rejects. */
  async measure(): Promise<void> {
    const { directories, log, setTimer } = this.#options;
    const wasLow = this.isLow;
    const volumes = (await Promise.all(directories.map((directory) => this.#measureVolume(directory)))).flat();
    const [space] = volumes.toSorted((a, b) => a.freeBytes - a.warnBytes - (b.freeBytes - b.warnBytes));
    this.#space = space;
    if (this.#isStopped) return;
    if (this.isLow && !wasLow) log.warn('audit-disk-low', { ...space });
    if (!this.isLow && wasLow) log.info('audit-disk-ok', { ...space });
    this.#cancelTimer = setTimer(auditSpaceCheckIntervalMs, () => void this.measure());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  async #measureVolume(directory: string): Promise<readonly AuditVolumeFreeSpace[]> {
    // Skip a directory that cannot be measured. The audit device reports that error when it next writes.
    const measured = await (this.#options.statfs ?? statfs)(directory).catch(() => undefined);
    if (measured === undefined) return [];
    const { bsize, blocks, bavail } = measured;
    const warnBytes = Math.min(
      Math.floor(blocks * bsize * auditLowSpaceThresholdRatio),
      auditLowSpaceThresholdBytesMax,
    );
    return [{ directory, freeBytes: bavail * bsize, warnBytes }];
  }
}
