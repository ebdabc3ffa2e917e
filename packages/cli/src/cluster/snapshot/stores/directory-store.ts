import { createReadStream } from 'node:fs';
import { readdir, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isMissingFileError, LockstepError } from '@lockstep/contract/errors';
import { isBackupFileOf } from './backup-file-name.ts';
import type { BackupFile, BackupStore } from './backup-store.ts';
import { backupFreeBytesMin } from './limits.ts';
import {
  partialFileSuffix,
  writeNewFileAtomically,
  type ChunkSink,
} from '@lockstep/storage/snapshot-archive/write-new-file';

/** Bytes of a backup file between checks of the free space. */
export const backupSpaceCheckIntervalBytes: number = 4 * 1024 * 1024;

export function createDirectoryBackupStore(folder: string): BackupStore {
  return {
    location: folder,
    list: async () => {
      const names = (await readdir(folder)).filter((name) => !name.endsWith(partialFileSuffix)).toSorted();
      const files: BackupFile[] = [];
      for (const name of names) {
        const stats = await stat(join(folder, name)).catch((error: unknown) => {
          // Another cluster or node may be pruning its backups in the same folder.
          if (isMissingFileError(error)) return undefined;
          throw error;
        });
        if (stats?.isFile() === true) files.push({ name, bytes: stats.size });
      }
      return files;
    },
    add: async (name, fill) => await writeBackupFile(join(folder, name), fill),
    read: async (name, sink) => {
      const file: AsyncIterable<Buffer> = createReadStream(join(folder, name));
      for await (const data of file) await sink(data);
    },
    remove: async (name) => await rm(join(folder, name), { force: true }),
    removeIncomplete: async (clusterId, beforeMs) => {
      for (const name of await readdir(folder)) {
        if (!name.endsWith(partialFileSuffix)) continue;
        if (!isBackupFileOf(clusterId, name.slice(0, -partialFileSuffix.length))) continue;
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
