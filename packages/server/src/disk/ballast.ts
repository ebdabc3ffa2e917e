import { randomBytes } from 'node:crypto';
import { open, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isMissingFileError } from '@lockstep/contract/errors';
import type { DiskSpace } from '@lockstep/core/disk/free-space';
import { syncPath } from '@lockstep/platform/files';
import type { DiskBudget, DiskReservation } from '@lockstep/storage/disk-budget';
import type { Logger } from '../telemetry/log.ts';

/** Bytes written to the ballast file between fsyncs. Small chunks avoid stalling Raft log writes on the same disk. */
const ballastFileChunkBytes = 1 * 1024 * 1024;
/**
 * The ballast file is created only if free space is at least the warning threshold plus this multiple of the file's
 * size. This keeps the file from filling the disk.
 */
export const freeSpaceToBallastSizeRatioMin = 2;

export const ballastFileName = 'ballast';

interface BallastFileOptions {
  readonly directory: string;
  readonly bytes: number;
  readonly diskBudget: DiskBudget;
  readonly log: Logger;
}

/**
 * A filler file that reserves disk space. An operator can delete it on a full disk to make room for cleanup. It is
 * created, or recreated, only while plenty of space is free.
 */
export class BallastFile {
  readonly #directory: string;
  readonly #bytes: number;
  readonly #diskBudget: DiskBudget;
  readonly #log: Logger;
  #creation: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: BallastFileOptions) {
    this.#directory = options.directory;
    this.#bytes = options.bytes;
    this.#diskBudget = options.diskBudget;
    this.#log = options.log;
  }

  /**
   * Creates the ballast file in the background if it is missing and the disk has room. Called after each free space
   * measurement.
   */
  maybeCreate({ level, freeBytes, warnBytes }: DiskSpace): void {
    if (this.#bytes === 0 || this.#isClosed || this.#creation !== undefined) return;
    const unreservedBytes = freeBytes - this.#diskBudget.reservedBytes;
    if (level !== 'ok' || unreservedBytes < warnBytes + freeSpaceToBallastSizeRatioMin * this.#bytes) return;
    this.#creation = this.#create()
      // The ballast file is optional, so the node continues without it.
      .catch((cause: unknown) => this.#log.error('ballast-failed', { error: String(cause) }))
      .finally(() => (this.#creation = undefined));
  }

  /** Stops creating the file and waits for the pending write. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#creation;
  }

  async #create(): Promise<void> {
    const path = join(this.#directory, ballastFileName);
    if (await fileExists(path)) return;
    const tempPath = `${path}.new`;
    using reservation = this.#diskBudget.reserve('the ballast file', this.#bytes, 'data');
    try {
      await this.#fill(tempPath, reservation);
      if (this.#isClosed) return;
      await rename(tempPath, path);
    } finally {
      await rm(tempPath, { force: true });
    }
    await syncPath(this.#directory);
    this.#log.info('ballast-created', { file: path, bytes: this.#bytes });
  }

  async #fill(path: string, reservation: DiskReservation): Promise<void> {
    await using file = await open(path, 'w', 0o600);
    for (let written = 0; written < this.#bytes && !this.#isClosed;) {
      reservation.signal.throwIfAborted();
      const length = Math.min(ballastFileChunkBytes, this.#bytes - written);
      // Write random bytes, because a file system may compress zeros or store them sparsely.
      const { bytesWritten } = await file.write(randomBytes(length));
      await file.datasync();
      written += bytesWritten;
      reservation.recordWritten(bytesWritten);
    }
  }
}

async function fileExists(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (cause) {
    if (isMissingFileError(cause)) return false;
    throw cause;
  }
}
