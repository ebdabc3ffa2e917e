import { open } from 'node:fs/promises';

/**
 * Calls fsync on a directory. Without this, a new file can disappear after a power failure even if the file itself was
 * synced.
 */
export async function syncPath(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
