import { fileLockRelease, tryFileLock } from '@harperfast/rocksdb-js';

/**
 * Takes an exclusive flock(2) on a file, which it creates if needed.
 * The kernel releases the lock when the process ends.
 *
 * @returns A function that releases the lock, or undefined if the file is already locked.
 */
export function lockFile(file: string): (() => void) | undefined {
  const lock = tryFileLock(file);
  return lock === 0 ? undefined : () => fileLockRelease(lock);
}
