import { randomBytes } from 'node:crypto';
import { open, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { DiskSpace } from '@lockstep/core/disk/free-space';
import { syncDirectory } from '@lockstep/core/log/sync-directory';
import type { Logger } from '../telemetry/log.ts';
import { ballastFileChunkBytes, freeSpaceToBallastSizeRatioMin } from './limits.ts';

export const ballastFileName = 'ballast';

/**
 * A filler file that reserves disk space. An operator can delete it on a full disk to make room for cleanup. It is
 * created, or recreated, only while plenty of space is free.
 */
export class BallastFile {
  readonly #directory: string;
  readonly #bytes: number;
  readonly #log: Logger;
  #creation: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: { readonly directory: string; readonly bytes: number; readonly log: Logger }) {
    this.#directory = options.directory;
    this.#bytes = options.bytes;
    this.#log = options.log;
  }

  /**
   * Creates the ballast file in the background if it is missing and the disk has room. Called after each free space
   * measurement.
   */
  maybeCreate({ level, freeBytes, warnBytes }: DiskSpace): void {
    if (this.#bytes === 0 || this.#isClosed || this.#creation !== undefined) return;
    if (level !== 'ok' || freeBytes < warnBytes + freeSpaceToBallastSizeRatioMin * this.#bytes) return;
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
    const file = await open(tempPath, 'w', 0o600);
    try {
      for (let written = 0; written < this.#bytes && !this.#isClosed; ) {
        const length = Math.min(ballastFileChunkBytes, this.#bytes - written);
        // Write random bytes, because a file system may compress zeros or store them sparsely.
        written += (await file.write(randomBytes(length))).bytesWritten;
        await file.datasync();
      }
    } finally {
      await file.close();
    }
    if (this.#isClosed) return await rm(tempPath, { force: true });
    await rename(tempPath, path);
    await syncDirectory(this.#directory);
    this.#log.info('ballast-created', { file: path, bytes: this.#bytes });
  }
}

async function fileExists(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return false;
    throw cause;
  }
}
