import { access, type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';
import { syncPath } from '@lockstep/platform/files';

export const partialFileSuffix = '.part';

/**
 * Creates a file by writing a temporary file, syncing it and renaming it. Throws `failed-precondition` if the file
 * exists.
 */
export async function writeNewFileAtomically(file: string, fill: (sink: ChunkSink) => Promise<void>): Promise<void> {
  if (await fileExists(file))
    throw new LockstepError('failed-precondition', `${file} already exists`, {
      hint: 'Backups are never overwritten. Choose another name.',
    });
  const part = `${file}${partialFileSuffix}`;
  const target = await openNew(part);
  try {
    await writeSynced(target, fill);
    await rename(part, file);
    await syncPath(dirname(file));
  } catch (error) {
    await rm(part, { force: true });
    throw error;
  }
}

async function fileExists(file: string): Promise<boolean> {
  return await access(file).then(
    () => true,
    () => false,
  );
}

/** Writes the content, then syncs and closes the file. */
async function writeSynced(target: FileHandle, fill: (sink: ChunkSink) => Promise<void>): Promise<void> {
  try {
    await fill(async (data) => {
      for (let offset = 0; offset < data.length;) offset += (await target.write(data, offset)).bytesWritten;
    });
    await target.sync();
  } finally {
    await target.close();
  }
}

/** Creates a file that only its owner can read. Fails if the file exists. */
async function openNew(file: string): Promise<FileHandle> {
  try {
    return await open(file, 'wx', 0o600);
  } catch (cause) {
    const code = getErrorCode(cause) ?? 'unreadable';
    throw new LockstepError('failed-precondition', `can't write ${file}: ${code}`, { cause });
  }
}

export type ChunkSink = (data: Uint8Array) => Promise<void>;
