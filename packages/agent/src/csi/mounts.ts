// Node.js has no mount(2), so this file runs mount(8).
import { execFile } from 'node:child_process';
import { lstatSync, mkdirSync, rmdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';

/** Deadline of `mount` and `umount`. */
const mountTimeoutMs = 30_000;

/** Returns the ID of the file system that is mounted at `path`, or undefined if `path` is in its parent's. */
export function findMountedDevice(path: string): number | undefined {
  const device = lstatSync(path, { throwIfNoEntry: false })?.dev;
  return device === undefined || device === lstatSync(dirname(path)).dev ? undefined : device;
}

/** Creates the directory `path`, and mounts a file system in memory on it that only its owner can enter. */
export async function mountTmpfs(path: string, sizeBytes: number): Promise<void> {
  mkdirSync(path, 0o700);
  const mount = (options: string): Promise<void> =>
    run('mount', ['-t', 'tmpfs', '-o', `size=${sizeBytes},mode=700,nosuid,nodev,noexec${options}`, 'lockstep', path]);
  // Linux has `noswap` since version 6.4.
  await mount(',noswap').catch(() => mount(''));
}

/** Creates the directory `target` if it is missing, and makes it show `source`. */
export async function bindDirectory(source: string, target: string): Promise<void> {
  mkdirSync(target, { recursive: true, mode: 0o750 });
  await run('mount', ['--bind', source, target]);
}

/**
 * Unmounts and deletes the directory `path`, if it exists. A process that has one of its files open does not delay
 * that.
 */
export async function removeMount(path: string): Promise<void> {
  if (findMountedDevice(path) !== undefined) await run('umount', ['--lazy', path]);
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) rmdirSync(path);
}

async function run(program: string, args: readonly string[]): Promise<void> {
  // The container's root is read-only, so the programs cannot keep their table in /run.
  await promisify(execFile)(program, ['--no-mtab', ...args], { timeout: mountTimeoutMs });
}
