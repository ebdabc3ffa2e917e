import { open } from 'node:fs/promises';

/**
 * Calls fsync on a directory. Without this, a new file can disappear after a power failure even if the file itself was
 * synced.
 */
export async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
