// Reads /proc on Linux, and the output of ps(1) on other Unix systems. On Windows, the table is empty.
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { isatty } from 'node:tty';
import { systemProgramTimeoutMs } from './limits.ts';
import { getOperatingSystem, type OperatingSystem } from './operating-system.ts';

/** Maximum output of `ps`, which is enough for 100,000 processes. */
const processListBytesMax = 16 * 1_024 * 1_024;

/** Identifies a process even after its ID has been reused. */
export interface ProcessIdentity {
  readonly pid: number;
  readonly startTime: string;
}

/** Lists the children of the processes, their children and so on. The list omits `pids` themselves. */
export function listDescendants(pids: readonly number[], system: OperatingSystem): readonly ProcessIdentity[] {
  if (pids.length === 0) return [];
  const all = readStatuses('all', system);
  const found = new Set(pids);
  // Iterating over a set also visits the elements that are added meanwhile.
  for (const parent of found) for (const status of all) if (status.parentPid === parent) found.add(status.pid);
  return all.filter((status) => found.has(status.pid) && !pids.includes(status.pid));
}

/** Returns those of the processes that have not exited. */
export function selectRunning(
  processes: readonly ProcessIdentity[],
  system: OperatingSystem,
): readonly ProcessIdentity[] {
  const startTimes = new Map(processes.map(({ pid, startTime }) => [pid, startTime]));
  return readStatuses([...startTimes.keys()], system).filter(
    ({ pid, startTime, isZombie }) => !isZombie && startTimes.get(pid) === startTime,
  );
}

/** Returns whether a process has a child. Needs Linux. */
export function hasChild(pid: number): boolean {
  // The kernel's list saves a scan of all processes, but is optional, and can omit a child (proc_tid_children(5)).
  return Boolean(readProcText(`${pid}/task/${pid}/children`)) || listDescendants([pid], 'linux').length > 0;
}

/**
 * Returns the program and the arguments of a process, or undefined if it does not exist or is hidden. The list is empty
 * for a zombie. Needs Linux.
 */
export function readCommandLine(pid: number): readonly string[] | undefined {
  return readProcText(`${pid}/cmdline`)?.split('\0').filter(Boolean);
}

function readProcText(path: string): string | undefined {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    return undefined;
  }
}

/** Finds the nearest ancestor that runs a program, and its child on the way to this process. Needs Linux. */
export function findAncestor(program: string): { readonly pid: number; readonly childPid: number } | undefined {
  let child = readProcFile('self');
  while (child !== undefined) {
    const parent = readProcFile(String(child.parentPid));
    if (parent?.program === program) return { pid: parent.pid, childPid: child.pid };
    child = parent;
  }
  return undefined;
}

/**
 * Returns whether this process is in the foreground process group of a terminal. Without a process table, returns
 * whether a standard stream is a terminal.
 */
export function isInForeground(): boolean {
  return readOwnStatus()?.isInForeground ?? [0, 1, 2].some((fd) => isatty(fd));
}

/** Returns whether this process has a controlling terminal, with the fallback of `isInForeground`. */
export function hasTerminal(): boolean {
  return readOwnStatus()?.hasTerminal ?? isInForeground();
}

interface ProcessStatus extends ProcessIdentity {
  readonly parentPid: number;
  readonly isZombie: boolean;
  readonly hasTerminal: boolean;
  readonly isInForeground: boolean;
}

function readOwnStatus(): ProcessStatus | undefined {
  const system = getOperatingSystem();
  return system === 'linux' ? readProcFile('self') : readStatuses([process.pid], system)[0];
}

/** Omits the processes that do not exist. */
function readStatuses(pids: readonly number[] | 'all', system: OperatingSystem): readonly ProcessStatus[] {
  if (system === 'windows' || pids.length === 0) return [];
  if (system !== 'linux') return runPs(pids === 'all' ? ['-A'] : ['-p', pids.join(',')]);
  const names = pids === 'all' ? listProcFolders() : pids.map(String);
  return names.flatMap((name) => readProcFile(name) ?? []);
}

/** The list is empty if /proc is missing or forbidden, or if this process cannot open another file. */
function listProcFolders(): readonly string[] {
  try {
    return readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  } catch {
    return [];
  }
}

/** Uses only columns that macOS, the BSDs and Linux all have. The start time is last, because it contains spaces. */
function runPs(selection: readonly string[]): readonly ProcessStatus[] {
  const columns = ['pid', 'ppid', 'pgid', 'tpgid', 'stat', 'lstart'].flatMap((name) => ['-o', `${name}=`]);
  const { stdout } = spawnSync('/bin/ps', [...selection, ...columns], {
    encoding: 'utf8',
    env: { LC_ALL: 'C', TZ: 'UTC' },
    maxBuffer: processListBytesMax,
    timeout: systemProgramTimeoutMs,
  });
  return (stdout?.match(/\S.*/g) ?? []).map((line) => {
    const [pid, parent, group, foregroundGroup, state = '', ...startTime] = line.trim().split(/\s+/);
    return {
      pid: Number(pid),
      startTime: startTime.join(' '),
      parentPid: Number(parent),
      isZombie: state.startsWith('Z'),
      hasTerminal: Number(foregroundGroup) > 0,
      isInForeground: group === foregroundGroup,
    };
  });
}

/** See proc_pid_stat(5). Returns undefined if the process does not exist. */
function readProcFile(name: string): (ProcessStatus & { readonly program: string }) | undefined {
  try {
    const text = readFileSync(`/proc/${name}/stat`, 'utf8');
    // The second field is the program's name in parentheses, which may contain any character.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    const [state, parent, group, , terminal, foregroundGroup] = fields;
    return {
      pid: Number.parseInt(text, 10),
      startTime: fields[19] ?? '',
      program: text.slice(text.indexOf('(') + 1, text.lastIndexOf(')')),
      parentPid: Number(parent),
      isZombie: state === 'Z',
      hasTerminal: terminal !== '0',
      // Both are 0 if the groups lie outside this PID namespace.
      isInForeground: group === foregroundGroup,
    };
  } catch {
    return undefined;
  }
}
