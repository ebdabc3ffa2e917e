import { randomBytes } from 'node:crypto';
import { open, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { DiskSpace } from '@lockstep/core/disk/free-space';
import { syncDirectory } from '@lockstep/core/log/sync-directory';
import type { Log } from '../telemetry/log.ts';
import { ballastChunkBytes, ballastRoom } from './limits.ts';

export const ballastName = 'ballast';

/**
 * A filler file that reserves disk space. An operator can delete it on a full disk to make room for cleanup. It is
 * created, or recreated, only while plenty of space is free.
 */
export class Ballast {
  readonly #directory: string;
  readonly #bytes: number;
  readonly #log: Log;
  #making: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: { readonly directory: string; readonly bytes: number; readonly log: Log }) {
    this.#directory = options.directory;
    this.#bytes = options.bytes;
    this.#log = options.log;
  }

  /**
   * Creates the file in the background if it is missing and there is room. Called after each free space measurement.
   */
  maybeMake({ level, freeBytes, warnBytes }: DiskSpace): void {
    if (this.#bytes === 0 || this.#isClosed || this.#making !== undefined) return;
    if (level !== 'ok' || freeBytes < warnBytes + ballastRoom * this.#bytes) return;
    this.#making = this.#make()
      // The ballast file is optional, so the node continues without it.
      .catch((cause: unknown) => this.#log.error('ballast-failed', { error: String(cause) }))
      .finally(() => (this.#making = undefined));
  }

  /** Stops creating the file and waits for the pending write. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#making;
  }

  async #make(): Promise<void> {
    const path = join(this.#directory, ballastName);
    if (await isThere(path)) return;
    const unfinished = `${path}.new`;
    const file = await open(unfinished, 'w', 0o600);
    try {
      for (let written = 0; written < this.#bytes && !this.#isClosed; ) {
        const length = Math.min(ballastChunkBytes, this.#bytes - written);
        // Write random bytes, because a file system may compress zeros or store them sparsely.
        written += (await file.write(randomBytes(length))).bytesWritten;
        await file.datasync();
      }
    } finally {
      await file.close();
    }
    if (this.#isClosed) return await rm(unfinished, { force: true });
    await rename(unfinished, path);
    await syncDirectory(this.#directory);
    this.#log.info('ballast-made', { file: path, bytes: this.#bytes });
  }
}

async function isThere(path: string): Promise<boolean> {
  try {
    await stat(path);
    return true;
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return false;
    throw cause;
  }
}
