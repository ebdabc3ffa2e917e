import { createReadStream, statSync } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { syncPath } from '@lockstep/platform/files';
import { savedSnapshotChunkBytes } from '@lockstep/storage/snapshot-archive/limits';
import { SavedSnapshotParser } from '@lockstep/storage/snapshot-archive/saved-file';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';

/** Maximum size of a snapshot file received from an operator or a peer. Far above any practical state size. */
const restoreFileBytesMax = 1024 * 1024 * 1024 * 1024;
/** Bytes of a restore file between syncs. One sync of a whole file would delay the log's syncs for seconds. */
const restoreSyncIntervalBytes = 16 * 1024 * 1024;

// Files in the restore directory:
// - `<id>.saved`: a complete, verified file, whose id is its hash.
// - `<id>.part`: a partial download from a peer.
// - `uploading`: a partial upload from an operator, or a corrected snapshot that is being written.
// - `staging/`: the database in which the leader corrects a snapshot.

export interface UploadHooks {
  /** Called with the file's header. Throws to reject the upload early. */
  readonly validateHeader?: (saved: SavedSnapshot) => void;
  /** Called before each write, with the bytes stored so far and the bytes to add. Throws if they do not fit. */
  readonly beforeWrite?: (storedBytes: number, bytes: number) => Promise<void>;
}

/** A complete restore file. */
export interface RestoreFile {
  readonly id: string;
  readonly saved: SavedSnapshot;
  readonly bytes: number;
}

/** Stores snapshot files for restores on this node and for download by peers. Works while the node is sealed. */
export class RestoreFileStore {
  readonly #path: string;

  private constructor(path: string) {
    this.#path = path;
  }

  /** Opens or creates the directory, and deletes the work that a crash interrupted. */
  static async open(path: string): Promise<RestoreFileStore> {
    await mkdir(path, { recursive: true, mode: 0o700 });
    for (const name of ['uploading', 'staging']) await rm(join(path, name), { recursive: true, force: true });
    return new RestoreFileStore(path);
  }

  get stagingPath(): string {
    return join(this.#path, 'staging');
  }

  has(id: string): boolean {
    return getFileSize(this.savedPath(id)) !== undefined;
  }

  /** Reads a stored file, and returns whether it is complete and matches its id. */
  async isIntact(id: string): Promise<boolean> {
    return this.has(id) && (await this.#computeId(this.savedPath(id))) === id;
  }

  savedPath(id: string): string {
    return this.#file(id, 'saved');
  }

  /**
   * Stores an uploaded file and runs all checks that need no key. Deletes the partial file on failure.
   *
   * @throws {LockstepError} `invalid-input` if the file is malformed, `too-large`, or an error of a hook.
   */
  async write(data: AsyncIterable<Uint8Array>, hooks: UploadHooks = {}): Promise<RestoreFile> {
    const uploading = join(this.#path, 'uploading');
    try {
      const result = await writeUpload(data, uploading, hooks);
      await rename(uploading, this.savedPath(result.id));
      await syncPath(this.#path);
      return result;
    } catch (error) {
      await rm(uploading, { force: true });
      throw error;
    }
  }

  /** Returns the bytes of a file that are on disk, whether it is complete or not. */
  storedBytes(id: string): number {
    return getFileSize(this.savedPath(id)) ?? this.receivedBytes(id);
  }

  receivedBytes(id: string): number {
    return getFileSize(this.#file(id, 'part')) ?? 0;
  }

  /** Appends a chunk from a peer. Throws `invalid-input` for an unexpected offset, or `too-large`. */
  async receive(at: { readonly id: string; readonly offset: number; readonly data: Uint8Array }): Promise<void> {
    const { id, offset, data } = at;
    if (offset !== this.receivedBytes(id))
      throw new LockstepError(
        'invalid-input',
        `chunk offset ${offset} does not match the ${this.receivedBytes(id)} bytes received`,
      );
    const file = await open(this.#file(id, 'part'), 'a', 0o600);
    try {
      await append(file, offset, data);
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
    for (const kind of ['saved', 'part'] as const) await rm(this.#file(id, kind), { force: true });
  }

  async removePartial(id: string): Promise<void> {
    await rm(this.#file(id, 'part'), { force: true });
  }

  /** Deletes all files except those with the given ids and any upload in progress. Returns true if there were any. */
  async keepOnly(ids: ReadonlySet<string>): Promise<boolean> {
    const names = (await readdir(this.#path)).filter((name) => {
      const id = /^([0-9a-f]{64})\./.exec(name)?.[1];
      return id !== undefined && !ids.has(id);
    });
    for (const name of names) await rm(join(this.#path, name), { force: true });
    return names.length > 0;
  }

  async #computeId(path: string): Promise<string | undefined> {
    const parser = new SavedSnapshotParser();
    try {
      const file: AsyncIterable<Buffer> = createReadStream(path, { highWaterMark: savedSnapshotChunkBytes });
      for await (const data of file) parser.push(data);
      return parser.finish().id;
    } catch (error) {
      if (error instanceof LockstepError && error.code === 'invalid-input') return undefined;
      throw error;
    }
  }

  #file(id: string, kind: 'saved' | 'part'): string {
    if (!/^[0-9a-f]{64}$/.test(id))
      throw new LockstepError('invalid-input', 'the id of a saved snapshot must be a hexadecimal SHA-256 hash');
    return join(this.#path, `${id}.${kind}`);
  }
}

async function writeUpload(data: AsyncIterable<Uint8Array>, path: string, hooks: UploadHooks): Promise<RestoreFile> {
  const parser = new SavedSnapshotParser({ onHeader: (saved) => hooks.validateHeader?.(saved) });
  const file = await open(path, 'wx', 0o600);
  try {
    let bytes = 0;
    for await (const piece of data) {
      parser.push(piece);
      await hooks.beforeWrite?.(bytes, piece.length);
      await append(file, bytes, piece);
      bytes += piece.length;
    }
    const parsed = parser.finish();
    await file.sync();
    return { ...parsed, bytes };
  } finally {
    await file.close();
  }
}

/** Appends data to a file of `offset` bytes, and syncs it at intervals. */
async function append(file: FileHandle, offset: number, data: Uint8Array): Promise<void> {
  const end = offset + data.length;
  if (end > restoreFileBytesMax)
    throw new LockstepError('too-large', `the file has more than ${restoreFileBytesMax} bytes`);
  for (let done = 0; done < data.length;) done += (await file.write(data, done)).bytesWritten;
  if (end % restoreSyncIntervalBytes < data.length) await file.datasync();
}

function getFileSize(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.size;
}
