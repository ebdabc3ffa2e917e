import { createReadStream } from 'node:fs';
import { access, type FileHandle, open, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { isOwnName } from './own-name.ts';
import type { KeptFile, Place, Take } from './place.ts';

const partial = '.part';

export function folderPlace(folder: string): Place {
  return {
    at: folder,
    list: async () => {
      const names = (await readdir(folder)).filter((name) => !name.endsWith(partial)).toSorted();
      const files: KeptFile[] = [];
      for (const name of names) {
        const found = await stat(join(folder, name));
        if (found.isFile()) files.push({ name, bytes: found.size });
      }
      return files;
    },
    add: async (name, fill) => await writeWhole(join(folder, name), fill),
    read: async (name, take) => {
      const file: AsyncIterable<Buffer> = createReadStream(join(folder, name));
      for await (const data of file) await take(data);
    },
    remove: async (name) => await rm(join(folder, name), { force: true }),
    clean: async (beforeMs) => {
      for (const name of await readdir(folder)) {
        if (!name.endsWith(partial) || !isOwnName(name.slice(0, -partial.length))) continue;
        const file = join(folder, name);
        if ((await stat(file)).mtimeMs < beforeMs) await rm(file, { force: true });
      }
    },
  };
}

/**
 * Creates a file by writing a temporary file, syncing it and renaming it. Throws `failed-precondition` if the file
 * exists.
 */
export async function writeWhole(file: string, fill: (take: Take) => Promise<void>): Promise<void> {
  if (await isThere(file))
    throw new LockstepError('failed-precondition', `${file} already exists`, {
      hint: 'Backups are never overwritten. Choose another name.',
    });
  const part = `${file}${partial}`;
  const target = await openNew(part);
  try {
    await writeSynced(target, fill);
    await rename(part, file);
    await syncFolder(dirname(file));
  } catch (fault) {
    await rm(part, { force: true });
    throw fault;
  }
}

async function isThere(file: string): Promise<boolean> {
  return await access(file).then(
    () => true,
    () => false,
  );
}

/** Writes the content, then syncs and closes the file. */
async function writeSynced(target: FileHandle, fill: (take: Take) => Promise<void>): Promise<void> {
  try {
    await fill(async (data) => {
      for (let at = 0; at < data.length; ) at += (await target.write(data, at)).bytesWritten;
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
    const code = cause instanceof Error && 'code' in cause ? String(cause.code) : 'unreadable';
    throw new LockstepError('failed-precondition', `can't write ${file}: ${code}`, { cause });
  }
}

async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
