import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { registerExitCleanup } from '@lockstep/test/support/exit-cleanup';
import { BenchmarkError } from '../benchmark.ts';

/** The default period of Linux's CPU bandwidth control, which containers also use. */
const periodMicroseconds = 100_000;

/**
 * Limits processes to a number of cores in total, with a new control group (Linux,
 * Documentation/scheduler/sched-bwc.rst). Disposal moves them to its parent, and removes the group.
 */
export function limitCpu(pids: readonly number[], cores: number): Disposable {
  const isVersion1 = existsSync('/sys/fs/cgroup/cpu/cpu.cfs_quota_us');
  const parent = isVersion1 ? '/sys/fs/cgroup/cpu' : '/sys/fs/cgroup';
  const group = join(parent, `lockstep-bench-${process.pid}`);
  try {
    mkdirSync(group);
  } catch (cause) {
    throw new BenchmarkError(`cannot create the control group ${group}; run --node-cores as root`, { cause });
  }
  const remove = (): void => {
    for (const pid of readFileSync(join(group, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean))
      writeFileSync(join(parent, 'cgroup.procs'), pid);
    rmdirSync(group);
  };
  const unregister = registerExitCleanup(remove);
  const quota = Math.round(cores * periodMicroseconds);
  writeFileSync(join(group, isVersion1 ? 'cpu.cfs_quota_us' : 'cpu.max'), String(quota));
  for (const pid of pids) writeFileSync(join(group, 'cgroup.procs'), String(pid));
  return {
    [Symbol.dispose]: () => {
      unregister();
      remove();
    },
  };
}
