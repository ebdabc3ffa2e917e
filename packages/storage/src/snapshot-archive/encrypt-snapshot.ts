import { createHash } from 'node:crypto';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import type { SnapshotBlock, SnapshotSummary, StateView } from '../state-view.ts';
import type { SnapshotFileStream } from './archive.ts';
import { savedSnapshotChunkBytes } from './limits.ts';
import {
  buildChunkAssociatedData,
  encodeSavedSnapshotHeader,
  encodeSavedSnapshotTotals,
  type SavedSnapshotTotals,
  sha256,
} from './saved-file.ts';

export type ChunkSealer = (associatedData: Uint8Array, plaintext: Uint8Array) => Uint8Array;

export interface SnapshotEncryptionOptions {
  readonly view: Pick<StateView, 'read'>;
  /** The file's header. Its totals are taken from the view. */
  readonly saved: SavedSnapshot;
  readonly seal: ChunkSealer;
  /** Throws if `seal` may no longer be used, which ends the stream. */
  readonly requireKeys: () => void;
}

/**
 * Encodes a view as a saved snapshot file (see saved-file.ts). The view's thread handles the records.
 * The calling thread only encrypts and hashes one chunk at a time.
 */
export function encryptSnapshot(options: SnapshotEncryptionOptions): SnapshotFileStream {
  const hash = createHash('sha256');
  async function* encode(): AsyncGenerator<Uint8Array> {
    for await (const piece of encodeBody(options)) {
      hash.update(piece);
      yield piece;
    }
    const id = hash.copy().digest();
    hash.update(id);
    yield id;
  }
  return { chunks: encode(), digest: () => hash.digest() };
}

/** Yields everything before the file's hash. */
async function* encodeBody(options: SnapshotEncryptionOptions): AsyncGenerator<Uint8Array> {
  const { view, saved, requireKeys } = options;
  const seal: ChunkSealer = (associatedData, plaintext) => {
    requireKeys();
    return options.seal(associatedData, plaintext);
  };
  const head = encodeSavedSnapshotHeader(saved);
  const headHash = sha256(head);
  yield head;
  let number = 0;
  let end: SnapshotSummary | undefined;
  while (end === undefined) {
    const chunk = await readChunk(view, number * savedSnapshotChunkBytes);
    const sealed = seal(buildChunkAssociatedData(headHash, number++, false), chunk.data);
    const length = Buffer.alloc(4);
    length.writeUInt32BE(sealed.length);
    yield length;
    yield sealed;
    end = chunk.end;
  }
  yield Buffer.alloc(4);
  const totals = encodeSavedSnapshotTotals(toTotals(end));
  const associatedData = Buffer.concat([buildChunkAssociatedData(headHash, number, true), totals]);
  yield Buffer.concat([totals, seal(associatedData, new Uint8Array(0))]);
}

/** Reads `savedSnapshotChunkBytes`, or fewer at the end of the view. */
async function readChunk(view: Pick<StateView, 'read'>, offset: number): Promise<SnapshotBlock> {
  const pieces: Uint8Array[] = [];
  for (let bytes = 0; ;) {
    const { data, end } = await view.read(offset + bytes, savedSnapshotChunkBytes - bytes);
    pieces.push(data);
    bytes += data.length;
    if (end !== undefined || bytes === savedSnapshotChunkBytes)
      return { offset, data: pieces.length === 1 ? data : Buffer.concat(pieces), end };
  }
}

function toTotals({ id, bytes, records }: SnapshotSummary): SavedSnapshotTotals {
  return { snapshotId: id, bytes, records };
}
