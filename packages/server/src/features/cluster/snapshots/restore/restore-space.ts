import type { DiskBudget, DiskReservation } from '@lockstep/storage/disk-budget';

/** Size of a restored database as a multiple of its file's size. RocksDB adds indexes and filters. */
const restoredDatabaseSizeRatio = 1.1;

/**
 * The disk space that a node has reserved for a restore: for the file, and for the database that it builds from the
 * file. A node prepares one restore at a time, so each reservation replaces the previous one.
 */
export class RestoreSpace {
  readonly #budget: DiskBudget;
  #file: DiskReservation | undefined;
  #database: DiskReservation | undefined;

  constructor(budget: DiskBudget) {
    this.#budget = budget;
  }

  /**
   * Reserves space for a file of `bytes`, of which `storedBytes` are already on disk.
   *
   * @throws {LockstepError} `disk-full`. Nothing is reserved then.
   */
  reserve(bytes: number, storedBytes: number): void {
    this.release();
    try {
      const missingBytes = bytes - storedBytes;
      if (missingBytes > 0) this.#file = this.#budget.reserve('the file of a restore', missingBytes, 'restores');
      this.#database = this.#budget.reserve('the restored state', Math.ceil(bytes * restoredDatabaseSizeRatio));
    } catch (error) {
      this.release();
      throw error;
    }
  }

  /** Records a write to the file. Throws `disk-full` if the writer must stop. */
  recordWritten(bytes: number): void {
    this.#file?.recordWritten(bytes);
    this.#file?.signal.throwIfAborted();
  }

  /** Yields the chunks of a snapshot that is being installed. Throws `disk-full` if the installation must stop. */
  async *recordInstalled(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      this.#database?.recordWritten(chunk.length);
      this.#database?.signal.throwIfAborted();
      yield chunk;
    }
  }

  /** Like {@link recordInstalled}, for a temporary database. Its space stays reserved for the installation. */
  async *watchStaged(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      this.#database?.signal.throwIfAborted();
      yield chunk;
    }
  }

  release(): void {
    this.#file?.release();
    this.#database?.release();
    this.#file = undefined;
    this.#database = undefined;
  }
}
