import { createReadStream } from 'node:fs';
import { access, type FileHandle, open, readdir, rename, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { isBackupFileName } from './backup-file-name.ts';
import type { BackupFile, BackupStore, ChunkSink } from './backup-store.ts';
import { backupFreeBytesMin, backupSpaceCheckIntervalBytes } from './limits.ts';

export const partialFileSuffix = '.part';

export function createDirectoryBackupStore(folder: string): BackupStore {
  return {
    location: folder,
    list: async () => {
      const names = (await readdir(folder)).filter((name) => !name.endsWith(partialFileSuffix)).toSorted();
      const files: BackupFile[] = [];
      for (const name of names) {
        const stats = await stat(join(folder, name));
        if (stats.isFile()) files.push({ name, bytes: stats.size });
      }
      return files;
    },
    add: async (name, fill) => await writeBackupFile(join(folder, name), fill),
    read: async (name, sink) => {
      const file: AsyncIterable<Buffer> = createReadStream(join(folder, name));
      for await (const data of file) await sink(data);
    },
    remove: async (name) => await rm(join(folder, name), { force: true }),
    removeIncomplete: async (beforeMs) => {
      for (const name of await readdir(folder)) {
        if (!name.endsWith(partialFileSuffix) || !isBackupFileName(name.slice(0, -partialFileSuffix.length))) continue;
        const file = join(folder, name);
        if ((await stat(file)).mtimeMs < beforeMs) await rm(file, { force: true });
      }
    },
  };
}

/**
 * Creates a backup file like `writeNewFileAtomically`. The directory may share a volume with a node, whose disk budget
 * this process cannot reach. So the file is abandoned, with `disk-full`, before it leaves less than `freeBytesMin`.
 */
export async function writeBackupFile(
  file: string,
  fill: (sink: ChunkSink) => Promise<void>,
  freeBytesMin: number = backupFreeBytesMin,
): Promise<void> {
  let uncheckedBytes = 0;
  await writeNewFileAtomically(file, (write) =>
    fill(async (data) => {
      uncheckedBytes += data.length;
      if (uncheckedBytes >= backupSpaceCheckIntervalBytes) {
        uncheckedBytes = 0;
        await requireFreeSpace(dirname(file), freeBytesMin);
      }
      await write(data);
    }),
  );
}

async function requireFreeSpace(folder: string, freeBytesMin: number): Promise<void> {
  const { bavail, bsize } = await statfs(folder);
  if (bavail * bsize >= freeBytesMin) return;
  throw new LockstepError(
    'disk-full',
    `not enough disk space for the snapshot: it would leave less than ${Math.ceil(freeBytesMin / 2 ** 20)} MiB free in ${folder}`,
    { hint: 'Free space there, or choose another volume or a bucket. The partial file was deleted.' },
  );
}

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
    await syncFolder(dirname(file));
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
      for (let offset = 0; offset < data.length; ) offset += (await target.write(data, offset)).bytesWritten;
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
