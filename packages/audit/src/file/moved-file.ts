import { type FileHandle, readdir, readlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';

/**
 * Reports whether a renamed file still exists, and its compression has not begun. Any later compression then reads all
 * that has been written. This holds because logrotate and gzip create `NAME.gz` before they read `NAME`.
 *
 * Returns false if the file's name is unknown, as on systems other than Linux.
 */
export async function isOnlyRenamed(file: FileHandle): Promise<boolean> {
  try {
    const path = await readlink(`/proc/self/fd/${file.fd}`);
    const name = basename(path);
    const names = await readdir(dirname(path));
    const isCopy = (other: string): boolean => other.startsWith(name) && /^\.[a-z]\w*$/i.test(other.slice(name.length));
    return names.includes(name) && !names.some(isCopy);
  } catch {
    return false;
  }
}
