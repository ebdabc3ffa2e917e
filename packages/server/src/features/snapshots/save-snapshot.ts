import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { assert, LockstepError } from '@lockstep/contract/errors';
import type { LogIndex } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import { encodeSealConfiguration } from '@lockstep/seal/seal-configuration';
import type { SealKeeper } from '../../apply/seal-keeper.ts';
import { recordsInTrailer, trailerBytes } from '@lockstep/storage/snapshot-file';
import type { StateDb } from '@lockstep/storage/state-db';
import { version } from '../../version.ts';
import {
  savedChunkBytes,
  savesAtOnceMax,
  takeDeadlineMs,
  takeRetryMs,
} from '@lockstep/storage/snapshot-archive/limits';
import { chunkPlace, chunksOf, savedFileBytes, savedHead, sha256 } from '@lockstep/storage/snapshot-archive/saved-file';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';

export interface SavingParts {
  readonly state: StateDb;
  readonly keeper: SealKeeper;
  readonly consensus: ConsensusNode;
  readonly factVersion: () => number;
  readonly logTimeMs: () => number;
  readonly wallMs: () => number;
  readonly nodeName: string;
  readonly clusterId: string;
}

/** An encrypted snapshot file that is being streamed to a client. */
export interface SavedStream {
  readonly saved: SavedSnapshot;
  /** Total size of `chunks` in bytes. */
  readonly bytes: number;
  /** The file's content. Iteration throws `sealed` if the node is sealed during the download. */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Closes the underlying file. The caller must always call this. */
  readonly close: () => Promise<void>;
}

/** Saves snapshots of this node's state, with limited concurrency. */
export class SnapshotSaver {
  readonly #parts: SavingParts;
  #underWay = 0;

  constructor(parts: SavingParts) {
    this.#parts = parts;
  }

  /**
   * Returns an encrypted snapshot of the current state as a stream that buffers one chunk. The caller must first
   * confirm that the local state is up to date. The stream counts toward the concurrency limit until it is closed.
   *
   * @throws {LockstepError} `sealed`, `rate-limited` above `concurrentSnapshotSavesMax`, or `unavailable` if no
   * snapshot can be taken.
   */
  async save(): Promise<SavedStream> {
    if (this.#underWay >= savesAtOnceMax)
      throw new LockstepError('rate-limited', `${savesAtOnceMax} snapshots are being saved from this node already`);
    this.#underWay++;
    let isOpen = true;
    const end = (): void => {
      if (isOpen) this.#underWay--;
      isOpen = false;
    };
    try {
      const stream = await openStream(this.#parts);
      return { ...stream, close: () => stream.close().finally(end) };
    } catch (error) {
      end();
      throw error;
    }
  }
}

async function openStream(parts: SavingParts): Promise<SavedStream> {
  const { id, index } = await taken(parts.state);
  const term = parts.consensus.termAt(index);
  const file = await parts.state.openSnapshot(id);
  try {
    if (file === undefined || term === undefined)
      throw new LockstepError('unavailable', 'the snapshot was superseded before it could be read; try again');
    const { size: bytes } = await file.stat();
    const trailer = Buffer.alloc(trailerBytes);
    await file.read(trailer, 0, trailerBytes, bytes - trailerBytes);
    const { saved, keyVersion } = savedOf(parts, {
      snapshotId: id,
      index,
      term,
      bytes,
      records: recordsInTrailer(trailer),
    });
    const head = savedHead(saved);
    return {
      saved,
      bytes: savedFileBytes(head.length, bytes),
      chunks: sealedChunks({ file, head, bytes, keeper: parts.keeper, keyVersion }),
      close: () => file.close(),
    };
  } catch (error) {
    await file?.close();
    throw error;
  }
}

type Taken = Pick<SavedSnapshot, 'snapshotId' | 'index' | 'term' | 'bytes' | 'records'>;

function savedOf(parts: SavingParts, snapshot: Taken): { readonly saved: SavedSnapshot; readonly keyVersion: number } {
  const barrier = parts.keeper.barrier.state;
  if (barrier.state === 'sealed') throw new LockstepError('sealed', 'Vault is sealed');
  const saved = {
    ...snapshot,
    clusterId: parts.clusterId,
    logTimeMs: parts.logTimeMs(),
    savedMs: parts.wallMs(),
    factVersion: parts.factVersion(),
    program: version,
    node: parts.nodeName,
    seal: encodeSealConfiguration(barrier.configuration),
    versionOffset: parts.state.restored?.versionOffset ?? 0,
  };
  return { saved, keyVersion: barrier.keyring.activeVersion };
}

/** Takes a snapshot, retrying while another is in progress, for example for a follower. */
async function taken(state: StateDb): Promise<{ readonly id: string; readonly index: LogIndex }> {
  const deadline = performance.now() + takeDeadlineMs;
  while (performance.now() < deadline) {
    const snapshot = await new Promise<{ readonly id: string; readonly index: LogIndex } | undefined>((resolve) =>
      state.takeSnapshot(resolve),
    );
    if (snapshot !== undefined) return snapshot;
    await new Promise((resolve) => setTimeout(resolve, takeRetryMs));
  }
  throw new LockstepError('unavailable', 'no snapshot could be taken: check the node\'s log and try again');
}

async function* sealedChunks(of: {
  readonly file: FileHandle;
  readonly head: Buffer;
  readonly bytes: number;
  readonly keeper: SealKeeper;
  readonly keyVersion: number;
}): AsyncGenerator<Uint8Array> {
  const { file, head, bytes, keeper } = of;
  const hash = createHash('sha256').update(head);
  const headHash = sha256(head);
  yield head;
  const count = chunksOf(bytes);
  // Use the key version from the header even if the keyring rotates, because a forced restore has only the header's
  // keyring.
  const { keyVersion } = of;
  for (let number = 0; number < count; number++) {
    const plain = await exactly(file, Math.min(savedChunkBytes, bytes - number * savedChunkBytes));
    // Get the sealer for each chunk, because the node may be sealed at any time.
    const sealer = keeper.barrier.snapshots();
    if (sealer === undefined) throw new LockstepError('sealed', 'Vault is sealed');
    const sealed = sealer.startBatch(keyVersion).seal(chunkPlace(headHash, number, number === count - 1), plain);
    const length = Buffer.alloc(4);
    length.writeUInt32BE(sealed.length);
    hash.update(length).update(sealed);
    yield length;
    yield sealed;
  }
  const end = Buffer.alloc(4);
  yield end;
  yield hash.update(end).digest();
}

async function exactly(file: FileHandle, length: number): Promise<Buffer> {
  const target = Buffer.alloc(length);
  for (let at = 0; at < length; ) {
    const { bytesRead } = await file.read(target, at, length - at, null);
    assert(bytesRead > 0, 'the snapshot file was truncated while being read');
    at += bytesRead;
  }
  return target;
}
