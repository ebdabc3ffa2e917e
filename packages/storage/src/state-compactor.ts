import { LockstepError } from '@lockstep/contract/errors';
import type { FreeSpaceLevel } from '@lockstep/core/peers/node-report';
import type { CompactionScope, DatabaseFiles } from './state-database.ts';
import type { StateDb } from './state-db.ts';

/**
 * Share of the blob files, oldest first, whose values every compaction copies (`blob_garbage_collection_age_cutoff`).
 */
const oldestBlobFilesRatio = 0.25;
/** Tables that one step of a manual compaction rewrites: RocksDB's `max_compaction_bytes`, and one more table. */
const manuallyCompactedTableBytesMax = 1664 * 1024 * 1024;
/** Garbage below this size, or below this share of the live values, does not justify a compaction. */
const compactedGarbageBytesMin = 1 * 1024 * 1024;
const compactedGarbageRatioMin = 0.02;
/** On a low disk, the state is compacted once this size and this share of it have been deleted or overwritten. */
const lowDiskGarbageBytesMin = 32 * 1024 * 1024;
const lowDiskGarbageRatioMin = 0.5;
/** Bytes that the steps of one compaction may write in all, as a multiple of the state's live size. */
const compactionWriteRatioMax = 2;
/**
 * A compaction can make the disk `exhausted`, which refuses deletions. So it waits for a pause in them, up to a limit.
 */
const deletionPauseMs = 2_000;
export const compactionDelayMsMax = 20_000;

export interface StateCompactorOptions {
  readonly state: Pick<StateDb, 'discardedBytes' | 'describeFiles' | 'compact'>;
  /** Measures the disk space that a compaction may use, in bytes. A disk that is not full yet has a larger margin. */
  readonly measureSpareBytes: (isDiskFull: boolean) => Promise<number>;
  /** Returns monotonic time in milliseconds. */
  readonly nowMs: () => number;
  readonly onCompacted: (freedBytes: number) => void;
  readonly onFailure: (error: unknown) => void;
}

interface CompactionStep {
  readonly scope: CompactionScope;
  /** The most that the step writes. RocksDB deletes the old files only when the step has ended. */
  readonly bytes: number;
}

/**
 * Frees the space of deleted values while the disk is short of it.
 * RocksDB compacts only in response to new writes, which a full node refuses.
 *
 * A compaction runs when the disk becomes full, and again only after further deletions. On a low disk, it runs after
 * the deletion of much of the state. Each of its steps starts only if its whole output fits on the disk.
 */
export class StateCompactor {
  readonly #options: StateCompactorOptions;
  #running: Promise<void> | undefined;
  #isClosed = false;
  /** `discardedBytes` when the last compaction began. */
  #compactedBytes = 0;
  /** Whether the disk has been full ever since the last compaction. */
  #isStillFull = false;
  /** The last change of `discardedBytes`. */
  #lastDeletion = { discardedBytes: 0, atMs: 0 };
  /** The last time at which no compaction was due. */
  #idleMs = 0;
  /** Whether the last attempt failed. A lack of space is reported only once. */
  #hasFailed = false;
  /** Disk space that the running step may need, in bytes. Client writes must not use it. */
  neededBytes = 0;

  constructor(options: StateCompactorOptions) {
    this.#options = options;
  }

  /**
   * Starts a compaction in the background if one is due. Call it after each measurement of the free space.
   *
   * @param stateBytes - Size of the state on disk.
   */
  poll(level: FreeSpaceLevel, stateBytes: number): void {
    const { discardedBytes } = this.#options.state;
    const nowMs = this.#options.nowMs();
    if (discardedBytes !== this.#lastDeletion.discardedBytes) this.#lastDeletion = { discardedBytes, atMs: nowMs };
    if (!isFull(level)) this.#isStillFull = false;
    if (!this.#isDue(level, stateBytes) || this.#isClosed || this.#running !== undefined) {
      this.#idleMs = nowMs;
      return;
    }
    const isPaused = !this.#hasFailed && nowMs - this.#lastDeletion.atMs >= deletionPauseMs;
    if (!isPaused && nowMs - this.#idleMs < compactionDelayMsMax) return;
    this.#running = this.#run(level).finally(() => {
      this.#running = undefined;
    });
  }

  /** Starts no further step, and waits for the running one. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#running;
  }

  #isDue(level: FreeSpaceLevel, stateBytes: number): boolean {
    const garbageBytes = this.#options.state.discardedBytes - this.#compactedBytes;
    if (isFull(level)) return !this.#isStillFull || garbageBytes >= compactedGarbageBytesMin;
    return level === 'low' && garbageBytes >= Math.max(lowDiskGarbageBytesMin, stateBytes * lowDiskGarbageRatioMin);
  }

  async #run(level: FreeSpaceLevel): Promise<void> {
    const { state, nowMs, onCompacted, onFailure } = this.#options;
    const { discardedBytes } = state;
    try {
      const bytesBefore = sumFileBytes(state.describeFiles());
      await this.#compact(isFull(level));
      this.#compactedBytes = discardedBytes;
      this.#isStillFull = isFull(level);
      this.#hasFailed = false;
      onCompacted(Math.max(0, bytesBefore - sumFileBytes(state.describeFiles())));
    } catch (error) {
      if (!this.#hasFailed) onFailure(error);
      this.#hasFailed = true;
    }
    this.neededBytes = 0;
    this.#idleMs = nowMs();
  }

  async #compact(isDiskFull: boolean): Promise<void> {
    const { state, measureSpareBytes } = this.#options;
    // The first step reveals which values are garbage.
    const first = planStep(state.describeFiles(), 'oldest-blobs');
    const spareBytes = await measureSpareBytes(isDiskFull);
    if (first.bytes > spareBytes && !isDiskFull) return;
    if (first.bytes > spareBytes)
      throw new LockstepError(
        'disk-full',
        `not enough disk space to compact the state; free another ${Math.ceil((first.bytes - spareBytes) / 2 ** 20)} MiB`,
      );
    await this.#runStep(first);
    let allowedBytes = compactionWriteRatioMax * planStep(state.describeFiles(), 'all-blobs').bytes;
    while (allowedBytes > 0 && !this.#isClosed) {
      const next = chooseStep(state.describeFiles(), await measureSpareBytes(isDiskFull));
      if (next === undefined) return;
      await this.#runStep(next);
      if (next.scope === 'all-blobs') return;
      allowedBytes -= next.bytes;
    }
  }

  async #runStep({ scope, bytes }: CompactionStep): Promise<void> {
    this.neededBytes = bytes;
    await this.#options.state.compact(scope);
  }
}

function isFull(level: FreeSpaceLevel): boolean {
  return level === 'full' || level === 'exhausted';
}

/** Returns the size of the values in blob files that are known to be deleted. */
export function sumGarbageBytes({ blobFiles }: DatabaseFiles): number {
  return blobFiles.reduce((sum, { garbageBytes }) => sum + garbageBytes, 0);
}

/**
 * Returns a step that frees the garbage in blob files, or undefined if there is little or no step fits.
 * If all live values do not fit, repeated steps for the oldest files reach every file in turn.
 */
function chooseStep(files: DatabaseFiles, spareBytes: number): CompactionStep | undefined {
  const all = planStep(files, 'all-blobs');
  if (sumGarbageBytes(files) < Math.max(compactedGarbageBytesMin, all.bytes * compactedGarbageRatioMin))
    return undefined;
  if (all.bytes <= spareBytes) return all;
  const oldest = planStep(files, 'oldest-blobs');
  const hasOldestFiles = files.blobFiles.length * oldestBlobFilesRatio >= 1;
  return hasOldestFiles && oldest.bytes <= spareBytes ? oldest : undefined;
}

function planStep({ tableBytes, blobFiles }: DatabaseFiles, scope: CompactionScope): CompactionStep {
  // The step first flushes the write buffers, which can add two files.
  const oldestCount = Math.floor((blobFiles.length + 2) * oldestBlobFilesRatio);
  const copied = scope === 'all-blobs' ? blobFiles : blobFiles.slice(0, oldestCount);
  const blobBytes = copied.reduce((sum, { liveBytes }) => sum + liveBytes, 0);
  return { scope, bytes: Math.min(tableBytes, manuallyCompactedTableBytesMax) + blobBytes };
}

function sumFileBytes({ tableBytes, blobFiles }: DatabaseFiles): number {
  return blobFiles.reduce((sum, { liveBytes, garbageBytes }) => sum + liveBytes + garbageBytes, tableBytes);
}
