import { createReadStream, statSync } from 'node:fs';
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { SavedSnapshotParser } from '@lockstep/storage/snapshot-archive/saved-file';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import { syncPath } from '@lockstep/storage/state-directory';
import { restoreDiskReserveBytes, restoreFileBytesMax, freeSpaceCheckIntervalBytes } from './limits.ts';

// Files in the restore directory:
// - `<id>.saved`: a complete, verified file, whose id is its hash.
// - `<id>.part`: a partial download from a peer.
// - `<id>.opened`: the decrypted snapshot, in the state database's format.
// - `uploading`: a partial upload from an operator.

/** Stores snapshot files for restores on this node and for download by peers. Works while the node is sealed. */
export class RestoreFileStore {
  readonly #path: string;
  readonly #freeBytes: (directory: string) => Promise<number>;

  private constructor(path: string, freeBytes: (directory: string) => Promise<number>) {
    this.#path = path;
    this.#freeBytes = freeBytes;
  }

  /**
   * Opens or creates the directory.
   *
   * @param freeBytes - Returns the bytes available to this process in a directory.
   */
  static async open(path: string, freeBytes: (directory: string) => Promise<number>): Promise<RestoreFileStore> {
    await mkdir(path, { recursive: true, mode: 0o700 });
    return new RestoreFileStore(path, freeBytes);
  }

  has(id: string): boolean {
    return getFileSize(this.savedPath(id)) !== undefined;
  }

  savedPath(id: string): string {
    return this.#file(id, 'saved');
  }

  decryptedPath(id: string): string {
    return this.#file(id, 'opened');
  }

  /**
   * Stores an uploaded file and runs all checks that need no key. Deletes the partial file on failure.
   *
   * @param validateHeader - Called with the file's header. Throws to reject the upload early.
   * @throws {LockstepError} `invalid-input` if the file is malformed, `too-large`, or `disk-full` if free space runs
   * low.
   */
  async write(
    data: AsyncIterable<Uint8Array>,
    validateHeader: (saved: SavedSnapshot) => void,
  ): Promise<{ readonly id: string; readonly saved: SavedSnapshot }> {
    const uploading = join(this.#path, 'uploading');
    await rm(uploading, { force: true });
    try {
      const result = await this.#writeUpload(data, { uploading, validateHeader });
      await rename(uploading, this.savedPath(result.id));
      await syncPath(this.#path);
      return result;
    } catch (error) {
      await rm(uploading, { force: true });
      throw error;
    }
  }

  async #writeUpload(
    data: AsyncIterable<Uint8Array>,
    to: { readonly uploading: string; readonly validateHeader: (saved: SavedSnapshot) => void },
  ): Promise<{ readonly id: string; readonly saved: SavedSnapshot }> {
    const parser = new SavedSnapshotParser({ onHeader: to.validateHeader });
    const file = await open(to.uploading, 'wx', 0o600);
    try {
      let bytes = 0;
      let checked = 0;
      await this.requireSpace(0);
      for await (const piece of data) {
        parser.push(piece);
        bytes += piece.length;
        if (bytes > restoreFileBytesMax)
          throw new LockstepError('too-large', `the file has more than ${restoreFileBytesMax} bytes`);
        if (bytes - checked >= freeSpaceCheckIntervalBytes) {
          checked = bytes;
          await this.requireSpace(0);
        }
        for (let at = 0; at < piece.length; ) at += (await file.write(piece, at)).bytesWritten;
      }
      const result = parser.finish();
      await file.sync();
      return result;
    } finally {
      await file.close();
    }
  }

  /** Throws `disk-full` if writing `bytes` more would leave less than the reserve. */
  async requireSpace(bytes: number): Promise<void> {
    const free = await this.#freeBytes(this.#path);
    if (free < bytes + restoreDiskReserveBytes)
      throw new LockstepError(
        'disk-full',
        `the disk has ${free} bytes free, the restore needs ${bytes} and leaves ${restoreDiskReserveBytes}; nothing was changed`,
      );
  }

  receivedBytes(id: string): number {
    return getFileSize(this.#file(id, 'part')) ?? 0;
  }

  /** Appends a chunk from a peer. Throws `invalid-input` for an unexpected offset, `too-large` or `disk-full`. */
  async receive(at: { readonly id: string; readonly offset: number; readonly data: Uint8Array }): Promise<void> {
    const { id, offset, data } = at;
    if (offset !== this.receivedBytes(id))
      throw new LockstepError(
        'invalid-input',
        `chunk offset ${offset} does not match the ${this.receivedBytes(id)} bytes received`,
      );
    if (offset + data.length > restoreFileBytesMax)
      throw new LockstepError('too-large', `the file has more than ${restoreFileBytesMax} bytes`);
    if (offset % freeSpaceCheckIntervalBytes < data.length) await this.requireSpace(0);
    const file = await open(this.#file(id, 'part'), 'a', 0o600);
    try {
      for (let done = 0; done < data.length; ) done += (await file.write(data, done)).bytesWritten;
    } finally {
      await file.close();
    }
  }

  /**
   * Finishes a download. Returns true once the file is verified and durable. Deletes a corrupt file and returns false.
   */
  async complete(id: string): Promise<boolean> {
    const part = this.#file(id, 'part');
    if ((await this.#computeId(part)) !== id) {
      await rm(part, { force: true });
      return false;
    }
    await syncPath(part);
    await rename(part, this.savedPath(id));
    await syncPath(this.#path);
    return true;
  }

  /** Reads a range of a stored file. Returns undefined if the file is missing or ends before `offset`. */
  async read(at: {
    readonly id: string;
    readonly offset: number;
    readonly bytesMax: number;
  }): Promise<{ readonly data: Uint8Array; readonly total: number } | undefined> {
    const total = getFileSize(this.savedPath(at.id));
    if (total === undefined || at.offset > total) return undefined;
    const file = await open(this.savedPath(at.id), 'r');
    try {
      const data = Buffer.allocUnsafe(Math.min(at.bytesMax, total - at.offset));
      const { bytesRead } = await file.read(data, 0, data.length, at.offset);
      return { data: data.subarray(0, bytesRead), total };
    } finally {
      await file.close();
    }
  }

  async remove(id: string): Promise<void> {
    for (const kind of ['saved', 'part', 'opened'] as const) await rm(this.#file(id, kind), { force: true });
  }

  async removeDecrypted(id: string): Promise<void> {
    await rm(this.decryptedPath(id), { force: true });
  }

  /** Deletes all files except those with the given ids and any upload in progress. */
  async keepOnly(ids: ReadonlySet<string>): Promise<void> {
    for (const name of await readdir(this.#path)) {
      const id = /^([0-9a-f]{64})\./.exec(name)?.[1];
      if (id !== undefined && !ids.has(id)) await rm(join(this.#path, name), { force: true });
    }
  }

  async #computeId(path: string): Promise<string | undefined> {
    const parser = new SavedSnapshotParser({ onHeader: () => undefined });
    try {
      const file: AsyncIterable<Buffer> = createReadStream(path);
      for await (const data of file) parser.push(data);
      return parser.finish().id;
    } catch (error) {
      if (error instanceof LockstepError && error.code === 'invalid-input') return undefined;
      throw error;
    }
  }

  #file(id: string, kind: 'saved' | 'part' | 'opened'): string {
    if (!/^[0-9a-f]{64}$/.test(id))
      throw new LockstepError('invalid-input', 'the id of a saved snapshot must be a hexadecimal SHA-256 hash');
    return join(this.#path, `${id}.${kind}`);
  }
}

function getFileSize(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.size;
}
