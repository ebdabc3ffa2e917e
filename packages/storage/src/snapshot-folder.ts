import { statSync } from 'node:fs';
import { type FileHandle, open, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { receivedSnapshotBytesMax, retainedSnapshotsMax } from './limits.ts';
import { syncPath } from './state-directory.ts';
import { parseSnapshotIndex, type SnapshotHeader, formatSnapshotId, SnapshotWriter } from './snapshot-file.ts';

// Files in the snapshot directory:
// - <id>.snap: a complete snapshot, taken locally or installed from a peer
// - <id>.part: a snapshot that is being received
// - taking.new: a snapshot that is being written, or was interrupted by a crash

/** Stores a node's Raft snapshots. Values stay encrypted, so all methods work while the node is sealed. */
export class SnapshotFolder {
  readonly directory: string;

  constructor(directory: string) {
    this.directory = directory;
  }

  /** Writes a snapshot with the records that `fill` adds, prunes all but the newest two, and returns the ID. */
  async write(header: SnapshotHeader, fill: (writer: SnapshotWriter) => Promise<void>): Promise<string> {
    const temporary = join(this.directory, 'taking.new');
    await rm(temporary, { force: true });
    const writer = await SnapshotWriter.create(temporary, header);
    try {
      await fill(writer);
      const id = formatSnapshotId(header.applied, await writer.finish());
      await rename(temporary, this.#path(id, 'snap'));
      await syncPath(this.directory);
      await this.prune();
      return id;
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    } finally {
      await writer.close();
    }
  }

  /** Reads a chunk of a snapshot. Returns undefined if the snapshot does not exist or ends before `offset`. */
  async read(chunk: {
    readonly id: string;
    readonly offset: number;
    readonly bytesMax: number;
  }): Promise<{ readonly data: Uint8Array; readonly total: number } | undefined> {
    if (parseSnapshotIndex(chunk.id) === undefined) return undefined;
    const file = await open(this.#path(chunk.id, 'snap'), 'r').catch(ignoreMissingFile);
    if (file === undefined) return undefined;
    try {
      const { size: total } = await file.stat();
      if (chunk.offset > total) return undefined;
      const data = Buffer.allocUnsafe(Math.min(chunk.bytesMax, total - chunk.offset));
      const { bytesRead } = await file.read(data, 0, data.length, chunk.offset);
      return { data: data.subarray(0, bytesRead), total };
    } finally {
      await file.close();
    }
  }

  /** Opens a snapshot, or returns undefined if it does not exist. The handle stays readable if the file is pruned. */
  async open(id: string): Promise<FileHandle | undefined> {
    return parseSnapshotIndex(id) === undefined
      ? undefined
      : await open(this.#path(id, 'snap'), 'r').catch(ignoreMissingFile);
  }

  /** Appends a chunk to an incoming snapshot. Throws `invalid-input` for a malformed ID or an unexpected offset. */
  async receive(chunk: { readonly id: string; readonly offset: number; readonly data: Uint8Array }): Promise<void> {
    const { id, offset, data } = chunk;
    if (parseSnapshotIndex(id) === undefined)
      throw new LockstepError('invalid-input', 'invalid snapshot id: expected an index and a hash');
    const received = this.receivedBytes(id);
    if (offset !== received)
      throw new LockstepError('invalid-input', `snapshot chunk has offset ${offset}, expected ${received}`);
    if (offset + data.length > receivedSnapshotBytesMax)
      throw new LockstepError('too-large', `snapshot exceeds ${receivedSnapshotBytesMax} bytes`);
    if (offset === 0) await this.#removeParts(id);
    const file = await open(this.#path(id, 'part'), 'a', 0o600);
    try {
      for (let done = 0; done < data.length; ) done += (await file.write(data, done)).bytesWritten;
    } finally {
      await file.close();
    }
  }

  receivedBytes(id: string): number {
    if (parseSnapshotIndex(id) === undefined) return 0;
    return statSync(this.#path(id, 'part'), { throwIfNoEntry: false })?.size ?? 0;
  }

  receivedPath(id: string): string {
    return this.#path(id, 'part');
  }

  async discardReceived(id: string): Promise<void> {
    await rm(this.#path(id, 'part'), { force: true });
  }

  /** Marks a received and installed snapshot as complete, so that it can be served to peers. */
  async keepReceived(id: string): Promise<void> {
    await rename(this.#path(id, 'part'), this.#path(id, 'snap'));
    await this.prune();
  }

  async prune(): Promise<void> {
    const ids = (await readdir(this.directory)).filter((name) => name.endsWith('.snap')).toSorted();
    for (const name of ids.slice(0, -retainedSnapshotsMax)) await rm(join(this.directory, name), { force: true });
  }

  /** Deletes other partial snapshots, because only one is received at a time. */
  async #removeParts(id: string): Promise<void> {
    for (const name of await readdir(this.directory)) {
      if (name.endsWith('.part') && name !== `${id}.part`) await rm(join(this.directory, name), { force: true });
    }
  }

  #path(id: string, kind: 'snap' | 'part'): string {
    return join(this.directory, `${id}.${kind}`);
  }
}

function ignoreMissingFile(cause: unknown): undefined {
  if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return undefined;
  throw cause;
}
