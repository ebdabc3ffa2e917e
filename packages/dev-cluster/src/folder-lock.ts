import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getErrorCode, LockstepError } from '@lockstep/contract/errors';

/**
 * Locks a development cluster's directory, replacing any stale lock. Without the lock, a second process would mistake
 * the first one's running nodes for its own.
 *
 * @returns A function that releases the lock.
 * @throws {LockstepError} `failed-precondition` if a running process holds the lock.
 */
export function lockFolder(directory: string): () => void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const file = join(directory, 'dev.lock');
  for (;;) {
    try {
      writeFileSync(file, String(process.pid), { flag: 'wx', mode: 0o600 });
      return () => rmSync(file, { force: true });
    } catch (error) {
      if (!isErrno(error, 'EEXIST')) throw error;
    }
    const holder = Number(readFileSync(file, 'utf8'));
    if (isRunning(holder))
      throw new LockstepError(
        'failed-precondition',
        `${directory} is in use by process ${holder}; stop that first, or choose another --dir`,
      );
    rmSync(file, { force: true });
  }
}

function isRunning(pid: number): boolean {
  // Reject invalid PIDs. Signaling PID 0 would reach this process's own group.
  if (!Number.isSafeInteger(pid) || pid < 1) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    // EPERM means that the process exists but belongs to another user.
    return isErrno(error, 'EPERM');
  }
}

function isErrno(error: unknown, code: string): boolean {
  return getErrorCode(error) === code;
}
