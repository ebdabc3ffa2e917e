// Reads Linux's /proc. Other systems have none, and get the fallback that each function describes.
import { readdirSync, readFileSync } from 'node:fs';
import { isatty } from 'node:tty';

/** Identifies a process even after its ID has been reused. */
export interface ProcessIdentity {
  readonly pid: number;
  readonly startTime: string;
}

/** Lists the children of a process, their children and so on. Without /proc, the list is empty. */
export function listDescendants(pid: number): readonly ProcessIdentity[] {
  if (readStatus('self') === undefined) return [];
  const all = readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? (readStatus(name) ?? []) : []));
  const found = new Set([pid]);
  // Iterating over a set also visits the elements that are added meanwhile.
  for (const parent of found) for (const status of all) if (status.parentPid === parent) found.add(status.pid);
  return all.filter((status) => status.pid !== pid && found.has(status.pid));
}

/**
 * Finds the nearest ancestor that runs a program, and its child on the way to this process.
 * Without /proc, there is none.
 */
export function findAncestor(program: string): { readonly pid: number; readonly childPid: number } | undefined {
  let child = readStatus('self');
  while (child !== undefined) {
    const parent = readStatus(String(child.parentPid));
    if (parent?.program === program) return { pid: parent.pid, childPid: child.pid };
    child = parent;
  }
  return undefined;
}

export function isRunning({ pid, startTime }: ProcessIdentity): boolean {
  const status = readStatus(String(pid));
  return status?.startTime === startTime && !status.isZombie;
}

/**
 * Returns whether this process is in the foreground process group of a terminal. Without /proc, returns whether a
 * standard stream is a terminal.
 */
export function isInForeground(): boolean {
  return readStatus('self')?.isInForeground ?? [0, 1, 2].some((fd) => isatty(fd));
}

/** Returns whether this process has a controlling terminal, with the fallback of `isInForeground`. */
export function hasTerminal(): boolean {
  return readStatus('self')?.hasTerminal ?? isInForeground();
}

interface ProcessStatus extends ProcessIdentity {
  readonly program: string;
  readonly parentPid: number;
  readonly isZombie: boolean;
  readonly hasTerminal: boolean;
  readonly isInForeground: boolean;
}

/** See proc_pid_stat(5). Returns undefined if the process does not exist. */
function readStatus(name: string): ProcessStatus | undefined {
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
