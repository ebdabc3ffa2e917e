import { existsSync, readFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { join } from 'node:path';
import { startProfile } from './start-profile.ts';

/** Timeout for a profile file. A 20 s profile is a few megabytes, which a busy node writes within a second. */
const writtenWithinMs = 30_000;
const lookEveryMs = 20;

/** Returns the Node.js arguments that let a process be profiled into `folder`. */
export function recorderArguments(folder: string): readonly string[] {
  const recorder = new URL('./recorder.ts', import.meta.url);
  recorder.searchParams.set('folder', folder);
  return ['--import', recorder.href];
}

export interface TakenProfiles {
  readonly own: Profiler.Profile;
  /** Node profiles, in the order of `pids`. */
  readonly nodes: readonly Profiler.Profile[];
}

/**
 * Profiles this process and `pids` until the returned function is called. The other processes must have been started
 * with `buildProfilerArguments(folder)`.
 */
export async function startProfiles(folder: string, pids: readonly number[]): Promise<() => Promise<TakenProfiles>> {
  for (const pid of pids) process.kill(pid, 'SIGUSR2');
  // Wait for confirmation, because signals sent in quick succession may be coalesced.
  await Promise.all(pids.map((pid) => whenWritten(join(folder, `${pid}.started`))));
  const stop = startProfile();
  return async () => {
    for (const pid of pids) process.kill(pid, 'SIGUSR2');
    const own = stop();
    return { own, nodes: await Promise.all(pids.map((pid) => readProfile(join(folder, `${pid}.cpuprofile`)))) };
  };
}

async function readProfile(file: string): Promise<Profiler.Profile> {
  await whenWritten(file);
  const profile: Profiler.Profile = JSON.parse(readFileSync(file, 'utf8'));
  return profile;
}

async function whenWritten(file: string): Promise<void> {
  const deadline = performance.now() + writtenWithinMs;
  while (!existsSync(file)) {
    if (performance.now() > deadline) throw new Error(`timed out after ${writtenWithinMs / 1000} s waiting for ${file}`);
    await new Promise((resolve) => setTimeout(resolve, lookEveryMs));
  }
}
