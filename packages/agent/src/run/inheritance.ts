// What a command inherits when a shell starts it. Node.js changes all of it at its start, so the launcher records it
// first: see scripts/package/launch.sh.
import { isUtf8 } from 'node:buffer';
import { spawnSync } from 'node:child_process';

export type Environment = { readonly [name: string]: string | undefined };

export interface Inheritance {
  readonly environment: Environment;
  /** The open file descriptors above 2. */
  readonly descriptors: readonly number[];
  /** The numbers of the ignored signals. */
  readonly ignoredSignals: readonly number[];
  /** The soft limit of open files, which Node.js raises to the hard limit. */
  readonly openFilesMax: number | undefined;
}

/** Node.js resets the signals from 1 to this one. */
const lastStandardSignal = 31;

/**
 * Parses the launcher's record. Without a launcher, the command inherits only this process's variables.
 *
 * @param warn - Called for each variable that cannot be passed on as it is.
 */
export function parseInheritance(own: Environment, warn: (message: string) => void): Inheritance {
  const get = (name: string): string => own[`LOCKSTEP_LAUNCH_${name}`] ?? '';
  const parts = Array.from({ length: Number(get('PARTS')) }, (_, index) => get(`PART_${index}`));
  const variables =
    parts.length > 0 ? parseVariables(Buffer.from(parts.join(''), 'base64'), warn) : Object.entries(own);
  const mask = Number.parseInt(get('IGNORED_SIGNALS').slice(-8), 16);
  const signals = Array.from({ length: lastStandardSignal }, (_, index) => index + 1);
  return {
    environment: Object.fromEntries(variables.filter(([name]) => !name.startsWith('LOCKSTEP_LAUNCH_'))),
    descriptors: get('DESCRIPTORS')
      .split(' ')
      .map(Number)
      .filter((descriptor) => descriptor > 2),
    ignoredSignals: signals.filter((signal) => ((mask >>> (signal - 1)) & 1) === 1),
    openFilesMax: Number(get('OPEN_FILES')) || undefined,
  };
}

/** See proc_pid_environ(5). */
function parseVariables(block: Buffer, warn: (message: string) => void): readonly (readonly [string, string])[] {
  return block
    .toString('latin1')
    .split('\0')
    .flatMap((entry) => {
      const bytes = Buffer.from(entry, 'latin1');
      const [name = '', value] = bytes.toString().split(/=(.*)/s);
      if (!isUtf8(bytes))
        warn(`the variable ${name} is not UTF-8 text, so the command gets U+FFFD for its other bytes`);
      return value === undefined ? [] : [[name, value] as const];
    });
}

/** Lowers this process's limit again, so that the command inherits it. Does nothing without util-linux's prlimit. */
export function restoreOpenFilesLimit({ openFilesMax }: Inheritance): void {
  if (openFilesMax !== undefined)
    spawnSync('/usr/bin/prlimit', [`--pid=${process.pid}`, `--nofile=${openFilesMax}:`], { stdio: 'ignore' });
}

/** Undoes `restoreOpenFilesLimit` after the command's start. A relay needs two descriptors for each connection. */
export function raiseOpenFilesLimit({ openFilesMax }: Inheritance): void {
  if (openFilesMax === undefined) return;
  const pid = `--pid=${process.pid}`;
  const { stdout } = spawnSync('/usr/bin/prlimit', [pid, '--nofile', '--noheadings', '--output=HARD']);
  if (stdout) spawnSync('/usr/bin/prlimit', [pid, `--nofile=${stdout.toString().trim()}:`], { stdio: 'ignore' });
}

/** Returns a command line that executes `command` with the inherited signals ignored, which `spawn` cannot do. */
export function ignoreSignalsIn(command: readonly string[], { ignoredSignals }: Inheritance): readonly string[] {
  if (ignoredSignals.length === 0) return command;
  // Unlike a shell, env keeps every variable. Only GNU's has this option, and it takes a name with "=" for a variable.
  const option = `--ignore-signal=${ignoredSignals.join(',')}`;
  if (!command[0]?.includes('=') && spawnSync('/usr/bin/env', [option, '--version'], { stdio: 'ignore' }).status === 0)
    return ['/usr/bin/env', option, '--', ...command];
  return ['/bin/sh', '-c', `trap '' ${ignoredSignals.join(' ')}; exec "$@"`, 'lockstep', ...command];
}
