import { readdirSync, readFileSync } from 'node:fs';

/** Linux reports CPU time in hundredths of a second (USER_HZ), regardless of the kernel's tick rate. */
const ticksPerSecond = 100;

/** Returns a process's user and system CPU time across all threads, or undefined if it is unavailable. */
export function readCpuSeconds(pid: number): number | undefined {
  return readStatSeconds(`/proc/${pid}/stat`);
}

/** Returns the CPU time of this process. On Linux, it includes that of the child processes that have exited. */
export function readOwnCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6 + readChildrenCpuSeconds();
}

/** Returns the CPU time of this process's children that have exited, or 0 if it is unavailable. */
export function readChildrenCpuSeconds(): number {
  return readStatSeconds('/proc/self/stat', 'children') ?? 0;
}

/**
 * Returns the CPU time of a process's current threads, which the scheduler counts in nanoseconds (Linux,
 * Documentation/scheduler/sched-stats.rst). Throws if it is unavailable.
 */
export function readPreciseCpuSeconds(pid: number): number {
  let nanoseconds = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`))
    nanoseconds += Number.parseInt(readIfPresent(`/proc/${pid}/task/${thread}/schedstat`) ?? '0', 10);
  if (nanoseconds === 0) throw new Error('this kernel does not report CPU time in /proc/PID/task/TID/schedstat');
  return nanoseconds / 1e9;
}

/** Name of V8's sampling thread, which exists only during profiling. */
const profilerThreadName = 'v8:ProfEvntProc';

/** Returns CPU seconds by thread name, excluding the profiler's thread. The JavaScript thread is named `main`. */
export function readThreadCpuSeconds(pid: number): ReadonlyMap<string, number> {
  const seconds = new Map<string, number>();
  for (const thread of listEntries(`/proc/${pid}/task`)) {
    const folder = `/proc/${pid}/task/${thread}`;
    const spent = readStatSeconds(`${folder}/stat`);
    // The thread exited after the directory was listed.
    if (spent === undefined) continue;
    const kind = thread === String(pid) ? 'main' : readFileSync(`${folder}/comm`, 'utf8').trim();
    if (kind === profilerThreadName) continue;
    seconds.set(kind, (seconds.get(kind) ?? 0) + spent);
  }
  return seconds;
}

function listEntries(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

function readIfPresent(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}

function readStatSeconds(file: string, whose: 'own' | 'children' = 'own'): number | undefined {
  const stat = readIfPresent(file);
  if (stat === undefined) return undefined;
  // The second field, the command name, may contain spaces, so parse from its closing parenthesis (see proc(5)).
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const [user, system] = fields.slice(whose === 'own' ? 11 : 13);
  return (Number(user) + Number(system)) / ticksPerSecond;
}
