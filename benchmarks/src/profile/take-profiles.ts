import { existsSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { startProfile } from './start-profile.ts';

/** Maximum time to wait for a node to write its CPU profile, which normally takes less than a second. */
const writeTimeoutMs = 30_000;
const pollIntervalMs = 20;

/** Returns the Node.js arguments that let a process be profiled into `folder`. */
export function buildProfilerArguments(folder: string): readonly string[] {
  const recorder = new URL('./recorder.ts', import.meta.url);
  recorder.searchParams.set('folder', folder);
  return ['--import', recorder.href];
}

export interface CpuProfiles {
  readonly own: Profiler.Profile;
  /** Node profiles, in the order of `pids`. */
  readonly nodes: readonly Profiler.Profile[];
}

/**
 * Profiles this process and `pids` until the returned function is called. The other processes must have been started
 * with `buildProfilerArguments(folder)`.
 */
export async function startCpuProfiles(folder: string, pids: readonly number[]): Promise<() => Promise<CpuProfiles>> {
  for (const pid of pids) process.kill(pid, 'SIGUSR2');
  // Wait for confirmation, because signals sent in quick succession may be coalesced.
  await Promise.all(pids.map((pid) => waitForFile(join(folder, `${pid}.started`))));
  const stop = startProfile();
  return async () => {
    for (const pid of pids) process.kill(pid, 'SIGUSR2');
    const own = stop();
    return { own, nodes: await Promise.all(pids.map((pid) => readProfile(join(folder, `${pid}.cpuprofile`)))) };
  };
}

async function readProfile(file: string): Promise<Profiler.Profile> {
  await waitForFile(file);
  const profile: Profiler.Profile = JSON.parse(readFileSync(file, 'utf8'));
  return profile;
}

async function waitForFile(file: string): Promise<void> {
  const deadline = performance.now() + writeTimeoutMs;
  while (!existsSync(file)) {
    if (performance.now() > deadline) throw new Error(`timed out after ${writeTimeoutMs / 1000} s waiting for ${file}`);
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
}
