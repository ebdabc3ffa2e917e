// Limits the resources of processes with Linux's control groups, version 1 or 2. That needs root.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { registerExitCleanup } from '@lockstep/test/support/exit-cleanup';
import { BenchmarkError } from './benchmark.ts';

const root = '/sys/fs/cgroup';

/** The default period of Linux's CPU bandwidth control, which containers also use. */
const periodMicroseconds = 100_000;

/** Disposal moves the group's processes to its parent, and removes the group. */
interface ControlGroup extends Disposable {
  readonly path: string;
}

/** Limits processes to a number of cores in total (Linux, Documentation/scheduler/sched-bwc.rst). */
export function limitCpu(pids: readonly number[], cores: number): Disposable {
  const group = createGroup(isVersion1() ? join(root, 'cpu') : root, 'cpu');
  const quota = Math.round(cores * periodMicroseconds);
  writeFileSync(join(group.path, isVersion1() ? 'cpu.cfs_quota_us' : 'cpu.max'), String(quota));
  for (const pid of pids) moveProcess(pid, group.path);
  return group;
}

/**
 * Limits the memory of the processes that `start` starts, including their page cache. They must inherit the group,
 * because V8 sizes its heap from the limit that it finds at its start.
 */
export async function startWithMemoryLimit(
  name: string,
  mebibytes: number,
  start: () => Promise<void>,
): Promise<Disposable> {
  const own = findOwnMemoryGroup();
  // In version 2, a group that has processes cannot have children with limits.
  const group = createGroup(isVersion1() ? own : root, name);
  writeFileSync(join(group.path, isVersion1() ? 'memory.limit_in_bytes' : 'memory.max'), `${mebibytes}M`);
  moveProcess(process.pid, group.path);
  try {
    await start();
  } finally {
    moveProcess(process.pid, own);
  }
  return group;
}

function isVersion1(): boolean {
  return existsSync(join(root, 'cpu/cpu.cfs_quota_us'));
}

function findOwnMemoryGroup(): string {
  const controller = isVersion1() ? 'memory' : '';
  const line = new RegExp(`^\\d+:${controller}:(.*)$`, 'm').exec(readFileSync('/proc/self/cgroup', 'utf8'));
  return join(root, controller, line?.[1] ?? '');
}

function createGroup(parent: string, name: string): ControlGroup {
  const path = join(parent, `lockstep-bench-${process.pid}-${name}`);
  try {
    mkdirSync(path);
  } catch (cause) {
    throw new BenchmarkError(`cannot create the control group ${path}; run the benchmark as root`, { cause });
  }
  const remove = (): void => {
    for (const pid of readFileSync(join(path, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean))
      moveProcess(Number(pid), parent);
    rmdirSync(path);
  };
  const unregister = registerExitCleanup(remove);
  return {
    path,
    [Symbol.dispose]: () => {
      unregister();
      remove();
    },
  };
}

function moveProcess(pid: number, group: string): void {
  writeFileSync(join(group, 'cgroup.procs'), String(pid));
}
