import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { assert, LockstepError } from '@lockstep/contract/errors';
import type { LogIndex } from '@lockstep/contract/ids';
import type { ConsensusNode } from '@lockstep/core/node';
import { encodeSealConfiguration } from '@lockstep/seal/seal-configuration';
import type { SealController } from '../../apply/seal-controller.ts';
import { readRecordCountFromTrailer, snapshotTrailerBytes } from '@lockstep/storage/snapshot-file';
import type { StateDb } from '@lockstep/storage/state-db';
import { version } from '../../version.ts';
import {
  savedSnapshotChunkBytes,
  concurrentSnapshotSavesMax,
  takeSnapshotTimeoutMs,
  takeSnapshotRetryMs,
} from '@lockstep/storage/snapshot-archive/limits';
import {
  buildChunkAssociatedData,
  countSnapshotChunks,
  computeSnapshotFileBytes,
  encodeSavedSnapshotHeader,
  sha256,
} from '@lockstep/storage/snapshot-archive/saved-file';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';

export interface SnapshotSaverDependencies {
  readonly state: StateDb;
  readonly sealController: SealController;
  readonly consensus: ConsensusNode;
  readonly factVersion: () => number;
  readonly logTimeMs: () => number;
  readonly wallMs: () => number;
  readonly nodeName: string;
  readonly clusterId: string;
}

/** An encrypted snapshot file that is being streamed to a client. */
export interface SavedSnapshotStream {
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
  readonly #deps: SnapshotSaverDependencies;
  #inFlight = 0;

  constructor(deps: SnapshotSaverDependencies) {
    this.#deps = deps;
  }

  /**
   * Returns an encrypted snapshot of the current state as a stream that buffers one chunk. The caller must first
   * confirm that the local state is up to date. The stream counts toward the concurrency limit until it is closed.
   *
   * @throws {LockstepError} `sealed`, `rate-limited` above `concurrentSnapshotSavesMax`, or `unavailable` if no
   * snapshot can be taken.
   */
  async save(): Promise<SavedSnapshotStream> {
    if (this.#inFlight >= concurrentSnapshotSavesMax)
      throw new LockstepError(
        'rate-limited',
        `${concurrentSnapshotSavesMax} snapshots are being saved from this node already`,
      );
    this.#inFlight++;
    let isOpen = true;
    const end = (): void => {
      if (isOpen) this.#inFlight--;
      isOpen = false;
    };
    try {
      const stream = await openStream(this.#deps);
      return { ...stream, close: () => stream.close().finally(end) };
    } catch (error) {
      end();
      throw error;
    }
  }
}

async function openStream(deps: SnapshotSaverDependencies): Promise<SavedSnapshotStream> {
  const { id, index } = await takeSnapshotWithRetry(deps.state);
  const term = deps.consensus.termAt(index);
  const file = await deps.state.openSnapshot(id);
  try {
    if (file === undefined || term === undefined)
      throw new LockstepError('unavailable', 'the snapshot was superseded before it could be read; try again');
    const { size: bytes } = await file.stat();
    const trailer = Buffer.alloc(snapshotTrailerBytes);
    await file.read(trailer, 0, snapshotTrailerBytes, bytes - snapshotTrailerBytes);
    const { saved, keyVersion } = buildHeader(deps, {
      snapshotId: id,
      index,
      term,
      bytes,
      records: readRecordCountFromTrailer(trailer),
    });
    const head = encodeSavedSnapshotHeader(saved);
    return {
      saved,
      bytes: computeSnapshotFileBytes(head.length, bytes),
      chunks: encryptChunks({ file, head, bytes, sealController: deps.sealController, keyVersion }),
      close: () => file.close(),
    };
  } catch (error) {
    await file?.close();
    throw error;
  }
}

type SnapshotInfo = Pick<SavedSnapshot, 'snapshotId' | 'index' | 'term' | 'bytes' | 'records'>;

function buildHeader(
  deps: SnapshotSaverDependencies,
  snapshot: SnapshotInfo,
): { readonly saved: SavedSnapshot; readonly keyVersion: number } {
  const barrier = deps.sealController.barrier.state;
  if (barrier.state === 'sealed') throw new LockstepError('sealed', 'Vault is sealed');
  const saved = {
    ...snapshot,
    clusterId: deps.clusterId,
    logTimeMs: deps.logTimeMs(),
    savedMs: deps.wallMs(),
    factVersion: deps.factVersion(),
    program: version,
    node: deps.nodeName,
    seal: encodeSealConfiguration(barrier.configuration),
    versionOffset: deps.state.restored?.versionOffset ?? 0,
  };
  return { saved, keyVersion: barrier.keyring.activeVersion };
}

/** Takes a snapshot, retrying while another is in progress, for example for a follower. */
async function takeSnapshotWithRetry(state: StateDb): Promise<{ readonly id: string; readonly index: LogIndex }> {
  const deadline = performance.now() + takeSnapshotTimeoutMs;
  while (performance.now() < deadline) {
    const snapshot = await new Promise<{ readonly id: string; readonly index: LogIndex } | undefined>((resolve) =>
      state.takeSnapshot(resolve),
    );
    if (snapshot !== undefined) return snapshot;
    await new Promise((resolve) => setTimeout(resolve, takeSnapshotRetryMs));
  }
  throw new LockstepError('unavailable', "no snapshot could be taken: check the node's log and try again");
}

async function* encryptChunks(options: {
  readonly file: FileHandle;
  readonly head: Buffer;
  readonly bytes: number;
  readonly sealController: SealController;
  readonly keyVersion: number;
}): AsyncGenerator<Uint8Array> {
  const { file, head, bytes, sealController } = options;
  const hash = createHash('sha256').update(head);
  const headHash = sha256(head);
  yield head;
  const count = countSnapshotChunks(bytes);
  // Keep using the same key version even if the keyring rotates during the download, because a forced restore has only
  // the keyring stored in the file's header.
  const { keyVersion } = options;
  for (let number = 0; number < count; number++) {
    const plain = await readExactly(file, Math.min(savedSnapshotChunkBytes, bytes - number * savedSnapshotChunkBytes));
    // Get the cipher again for each chunk, because the node may be sealed at any time.
    const sealer = sealController.barrier.snapshots();
    if (sealer === undefined) throw new LockstepError('sealed', 'Vault is sealed');
    const sealed = sealer
      .startBatch(keyVersion)
      .seal(buildChunkAssociatedData(headHash, number, number === count - 1), plain);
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

async function readExactly(file: FileHandle, length: number): Promise<Buffer> {
  const target = Buffer.alloc(length);
  for (let offset = 0; offset < length; ) {
    const { bytesRead } = await file.read(target, offset, length - offset, null);
    assert(bytesRead > 0, 'the snapshot file was truncated while being read');
    offset += bytesRead;
  }
  return target;
}
