import { createReadStream } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { LockstepError } from '@lockstep/contract/errors';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import { type SnapshotHeader, SnapshotReader } from '../snapshot-file.ts';
import { buildChunkAssociatedData, SavedSnapshotParser } from './saved-file.ts';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';

/**
 * Decrypts a saved snapshot into `target`. The target is created only after verifying the file's checksum, each chunk's
 * authentication tag, and the inner snapshot's structure and hash.
 *
 * @throws {LockstepError} `failed-precondition` if the keys do not decrypt the file, or `invalid-input` if it is
 * corrupt.
 */
export async function decryptSnapshotFile(options: {
  readonly path: string;
  readonly target: string;
  readonly sealer: RecordSealer;
}): Promise<{ readonly saved: SavedSnapshot; readonly header: SnapshotHeader }> {
  const { path, target, sealer } = options;
  const temporary = `${target}.new`;
  await rm(temporary, { force: true });
  try {
    const saved = await decryptToFile(path, { temporary, sealer });
    const header = await verifySnapshot(temporary, saved.snapshotId);
    await rename(temporary, target);
    return { saved, header };
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

async function decryptToFile(
  path: string,
  options: { readonly temporary: string; readonly sealer: RecordSealer },
): Promise<SavedSnapshot> {
  const target = await open(options.temporary, 'wx', 0o600);
  try {
    let headHash: Uint8Array = new Uint8Array(0);
    const opened: Buffer[] = [];
    const parser = new SavedSnapshotParser({
      onHeader: (_saved, hash) => {
        headHash = hash;
      },
      onChunk: (sealed, { number, isLast }) => {
        opened.push(openChunk(options.sealer, buildChunkAssociatedData(headHash, number, isLast), sealed));
      },
    });
    const file: AsyncIterable<Buffer> = createReadStream(path);
    for await (const data of file) {
      parser.push(data);
      for (const plain of opened.splice(0)) await writeAll(target, plain);
    }
    return parser.finish().saved;
  } finally {
    await target.close();
  }
}

function openChunk(sealer: RecordSealer, associatedData: Uint8Array, sealed: Uint8Array): Buffer {
  try {
    return sealer.open(associatedData, sealed);
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    throw new LockstepError(
      'failed-precondition',
      "the file is not encrypted with this cluster's keys, or was modified: test it in a new cluster before you restore it by force",
      { cause },
    );
  }
}

async function writeAll(target: FileHandle, data: Uint8Array): Promise<void> {
  for (let offset = 0; offset < data.length; ) offset += (await target.write(data, offset)).bytesWritten;
}

/** Verifies a snapshot by reading all of its records, and returns its header. */
async function verifySnapshot(path: string, id: string): Promise<SnapshotHeader> {
  const reader = await SnapshotReader.open(path, id);
  try {
    for await (const _records of reader.records());
    return reader.header;
  } finally {
    await reader.close();
  }
}
