import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, constants, fstatSync, fsyncSync, openSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { resolve } from 'node:path';
import { systemProgramTimeoutMs } from './limits.ts';
import { getOperatingSystem, getWindowsProgram } from './operating-system.ts';

/** Maximum length of a Unix socket's path on macOS, whose `sun_path` has 104 bytes. Linux allows 107. */
const socketPathBytesMax = 103;

/**
 * Flushes a file or a directory to the disk. A new file can disappear after a power failure unless its directory was
 * synced too. On macOS, Node.js uses `F_FULLFSYNC`. Windows cannot flush a directory, so that does nothing.
 */
export async function syncPath(path: string): Promise<void> {
  const isWindows = getOperatingSystem() === 'windows';
  if (isWindows && statSync(path).isDirectory()) return;
  // Windows flushes only a file that is open for writing.
  const handle = await open(path, isWindows ? 'r+' : 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Like {@link syncPath}, but blocks. */
export function syncPathSync(path: string): void {
  const isWindows = getOperatingSystem() === 'windows';
  if (isWindows && statSync(path).isDirectory()) return;
  const descriptor = openSync(path, isWindows ? 'r+' : 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Gives only the current user access to a new file or folder on Windows, which ignores modes. Call it before writing
 * any content. On other systems it does nothing, so also create the file with the mode 0600, or the folder with 0700.
 *
 * @throws If the access control list cannot be set.
 */
export function restrictToUser(path: string): void {
  if (getOperatingSystem() !== 'windows') return;
  const options = { encoding: 'utf8', stdio: 'pipe', timeout: systemProgramTimeoutMs, windowsHide: true } as const;
  // A name is less exact than a security identifier, because a local account and a domain account can share it.
  const account = spawnSync(getWindowsProgram('whoami'), ['/user', '/fo', 'csv', '/nh'], options).stdout ?? '';
  const identifier = /"(S-1-[\d-]+)"\s*$/.exec(account)?.[1];
  const user = identifier === undefined ? userInfo().username : `*${identifier}`;
  const rights = statSync(path).isDirectory() ? '(OI)(CI)F' : 'F';
  execFileSync(
    getWindowsProgram('icacls'),
    [resolve(path), '/inheritance:r', '/grant:r', `${user}:${rights}`],
    options,
  );
}

/**
 * Returns a path that reaches an open directory. On Linux, that path is short, and stays valid if the directory is
 * renamed or replaced. Other systems have no such path, and get `path` itself.
 */
export function getOpenDirectoryPath(descriptor: number, path: string): string {
  return getOperatingSystem() === 'linux' ? `/proc/self/fd/${descriptor}` : path;
}

/** @throws If a Unix socket's address cannot hold `path`. */
export function requireSocketPath(path: string): void {
  if (Buffer.byteLength(path) > socketPathBytesMax)
    throw new Error(`the socket ${path} has a path of over ${socketPathBytesMax} bytes; choose a shorter directory`);
}

/** Reports whether a descriptor is a pipe or a socket. On Windows, `Stats.isFIFO` always returns false. */
export function isPipe(descriptor: number): boolean {
  return [constants.S_IFIFO, constants.S_IFSOCK].includes(fstatSync(descriptor).mode & constants.S_IFMT);
}
