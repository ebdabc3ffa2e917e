import type { LogDatabase } from './log-database.ts';
import { LogEntryKeyEncoder } from './log-records.ts';

/**
 * Frees the disk space of deleted log records by running a LevelDB compaction in the background.
 *
 * LevelDB on its own compacts a level only when it is full, so a 100 MB log can retain gigabytes of deleted data. The
 * manual compaction is cheap: all records in the range are deleted, so nothing is rewritten.
 */
export class LevelDbSpaceReclaimer {
  readonly #database: LogDatabase;
  readonly #bytesMin: number;
  /**
   * Size of deleted records that triggers the next compaction. It is at least twice the size that remained after the
   * previous compaction.
   */
  #thresholdBytes: number;
  #running: Promise<void> | undefined;
  /** Last index of the deleted records that have not been considered yet. */
  #pendingLast: number | undefined;

  constructor(database: LogDatabase, bytesMin: number) {
    this.#database = database;
    this.#bytesMin = bytesMin;
    this.#thresholdBytes = bytesMin;
  }

  /**
   * Compacts the deleted records through index `last` if their size has reached the threshold. If a
   * compaction is running, returns at once, and another one follows it. Rejects if LevelDB fails.
   */
  async reclaimThrough(last: number): Promise<void> {
    this.#pendingLast = last;
    if (this.#running !== undefined) return;
    this.#running = this.#reclaimPending();
    try {
      await this.#running;
    } finally {
      this.#running = undefined;
    }
  }

  /** Resolves when no compaction is running. */
  async waitUntilIdle(): Promise<void> {
    await this.#running?.catch(() => undefined);
  }

  async #reclaimPending(): Promise<void> {
    while (this.#pendingLast !== undefined) {
      const last = this.#pendingLast;
      this.#pendingLast = undefined;
      await this.#reclaim(last);
    }
  }

  async #reclaim(last: number): Promise<void> {
    const database = this.#database;
    const from = new LogEntryKeyEncoder().encode(0);
    const until = new LogEntryKeyEncoder().encode(last);
    if ((await database.approximateSize(from, until)) < this.#thresholdBytes) return;
    await database.compactRange(from, until);
    this.#thresholdBytes = Math.max(this.#bytesMin, 2 * (await database.approximateSize(from, until)));
  }
}
