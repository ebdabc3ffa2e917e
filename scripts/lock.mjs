import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Maximum wait for another process. Allows for an uncached install on a slow connection. */
const lockWaitMs = 5 * 60_000;
const lockPollMs = 100;

/**
 * Blocks until this process holds the lock `folder`, and calls `onWait` once if another holds it.
 * A held lock contains one file, which is named after its owner's PID.
 *
 * @param {string} folder
 * @param {() => unknown} onWait
 * @returns A function that releases the lock. The end of the process also releases it.
 */
export function takeLock(folder, onWait = () => undefined) {
  for (let waitedMs = 0; !tryLock(folder); waitedMs += lockPollMs) {
    if (waitedMs > lockWaitMs)
      throw new Error(`another process holds ${folder}; remove that folder if none is running`);
    if (waitedMs === lockPollMs) onWait();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, lockPollMs);
  }
  const release = () => rmSync(join(folder, String(process.pid)), { force: true });
  process.once('exit', release);
  return release;
}

function tryLock(/** @type {string} */ folder) {
  mkdirSync(dirname(folder), { recursive: true });
  const draft = mkdtempSync(`${folder}-`);
  writeFileSync(join(draft, String(process.pid)), '');
  try {
    // Windows never replaces a folder. It refuses to delete one that is not empty.
    if (process.platform === 'win32' && existsSync(folder)) rmdirSync(folder);
    // A rename replaces a folder only if that folder is empty.
    renameSync(draft, folder);
    return true;
  } catch (error) {
    rmSync(draft, { recursive: true });
    if (!['ENOTEMPTY', 'EEXIST'].includes(Object(error).code)) throw error;
    // A process in a restarted container can have the PID of the previous owner.
    for (const owner of readdirSync(folder))
      if (Number(owner) === process.pid || !isRunning(Number(owner))) rmSync(join(folder, owner), { force: true });
    return false;
  }
}

function isRunning(/** @type {number} */ pid) {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    // The process runs as another user.
    return Object(error).code === 'EPERM';
  }
}
