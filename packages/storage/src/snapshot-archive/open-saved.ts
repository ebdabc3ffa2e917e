import { createReadStream } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { LockstepError } from '@lockstep/contract/errors';
import type { RecordSealer } from '@lockstep/seal/record-sealer';
import { type SnapshotHeader, SnapshotReader } from '../snapshot-file.ts';
import { chunkPlace, SavedFileParser } from './saved-file.ts';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';

/**
 * Decrypts a saved snapshot into `target`. The target is created only after verifying the file's checksum, each chunk's
 * authentication tag, and the inner snapshot's structure and hash.
 *
 * @throws {LockstepError} `failed-precondition` if the keys do not decrypt the file, or `invalid-input` if it is
 * corrupt.
 */
export async function openSaved(from: {
  readonly path: string;
  readonly target: string;
  readonly sealer: RecordSealer;
}): Promise<{ readonly saved: SavedSnapshot; readonly header: SnapshotHeader }> {
  const { path, target, sealer } = from;
  const temporary = `${target}.new`;
  await rm(temporary, { force: true });
  try {
    const saved = await unseal(path, { temporary, sealer });
    const header = await readThrough(temporary, saved.snapshotId);
    await rename(temporary, target);
    return { saved, header };
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

async function unseal(
  path: string,
  to: { readonly temporary: string; readonly sealer: RecordSealer },
): Promise<SavedSnapshot> {
  const target = await open(to.temporary, 'wx', 0o600);
  try {
    let headHash: Uint8Array = new Uint8Array(0);
    const opened: Buffer[] = [];
    const parser = new SavedFileParser({
      onHead: (_saved, hash) => {
        headHash = hash;
      },
      onChunk: (sealed, { number, isLast }) => {
        opened.push(openChunk(to.sealer, chunkPlace(headHash, number, isLast), sealed));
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

function openChunk(sealer: RecordSealer, place: Uint8Array, sealed: Uint8Array): Buffer {
  try {
    return sealer.open(place, sealed);
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    throw new LockstepError(
      'failed-precondition',
      'the file is not encrypted with this cluster\'s keys, or was modified: test it in a new cluster before you restore it by force',
      { cause },
    );
  }
}

async function writeAll(target: FileHandle, data: Uint8Array): Promise<void> {
  for (let at = 0; at < data.length; ) at += (await target.write(data, at)).bytesWritten;
}

/** Verifies a snapshot by reading all of its records, and returns its header. */
async function readThrough(path: string, id: string): Promise<SnapshotHeader> {
  const reader = await SnapshotReader.open(path, id);
  try {
    for await (const _records of reader.records());
    return reader.header;
  } finally {
    await reader.close();
  }
}
