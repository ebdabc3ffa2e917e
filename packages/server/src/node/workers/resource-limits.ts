import { readFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { posix } from 'node:path';

/** The resources that a process may use. */
export interface ResourceLimits {
  /** A CPU quota can make this a fraction. */
  readonly cpus: number;
  readonly memoryBytes: number;
}

/** Returns the text of a file, or an empty string if it cannot be read. */
type FileReader = (path: string) => string;

/** Returns the least of the machine's resources, the process's CPU affinity and the limits of its cgroups. */
export function readResourceLimits(): ResourceLimits {
  // Node.js considers only the process's own cgroup, and so misses the limits of a pod or a systemd slice.
  const cgroups = readCgroupLimits(readFileIfPresent);
  return {
    cpus: Math.min(availableParallelism(), cgroups.cpus),
    memoryBytes: Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY, cgroups.memoryBytes),
  };
}

/** Returns the lowest limits of the process's cgroups and their ancestors, or infinity. See cgroups(7), v1 and v2. */
export function readCgroupLimits(read: FileReader): ResourceLimits {
  const memberships = [...read('/proc/self/cgroup').matchAll(/^\d+:([^:]*):(\/.*)$/gm)];
  // The v2 hierarchy has no controller name. A container may see its own cgroup as the root, whatever the path is.
  const listDirectories = (controller: string): readonly string[] =>
    memberships
      .filter(([, controllers = '']) => controllers.split(',').includes(controller))
      .flatMap(([, , path = '/']) => listPathAndAncestors(path))
      .map((path) => posix.resolve('/sys/fs/cgroup', controller, `.${path}`));
  const cpus = [
    ...listDirectories('').map((directory) => read(`${directory}/cpu.max`).split(' ')),
    ...listDirectories('cpu').map((directory) =>
      ['quota', 'period'].map((name) => read(`${directory}/cpu.cfs_${name}_us`)),
    ),
  ].map(([quota, period]) => Number(quota) / Number(period));
  const memoryBytes = [
    ...listDirectories('').flatMap((directory) => [`${directory}/memory.max`, `${directory}/memory.high`]),
    ...listDirectories('memory').map((directory) => `${directory}/memory.limit_in_bytes`),
  ].map((file) => Number(read(file)));
  // `max`, -1 and a missing file mean that there is no limit.
  const findLowest = (limits: readonly number[]): number => Math.min(...limits.filter((limit) => limit > 0));
  return { cpus: findLowest(cpus), memoryBytes: findLowest(memoryBytes) };
}

function listPathAndAncestors(path: string): readonly string[] {
  return path === '/' ? [path] : [path, ...listPathAndAncestors(posix.dirname(path))];
}

function readFileIfPresent(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
