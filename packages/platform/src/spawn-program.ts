import { type ChildProcess, spawn, type StdioOptions } from 'node:child_process';
import { lstatSync } from 'node:fs';
import { extname, resolve } from 'node:path';
import { getOperatingSystem, getWindowsProgram } from './operating-system.ts';

export interface SpawnOptions {
  /** On Windows, the last of several names that differ only in case wins. */
  readonly env: NodeJS.ProcessEnv;
  readonly stdio: StdioOptions;
}

export const batchArgumentErrorCode = 'ERR_BATCH_ARGUMENT';

/** The files that Windows can start, in the order in which cmd.exe tries them. */
const windowsExtensions: readonly string[] = ['.com', '.exe', '.bat', '.cmd'];

/**
 * Starts a program that a user has named, and passes it the arguments as they are. On Windows, the program may be a
 * batch file, such as `npm.cmd`.
 *
 * @throws An error with the code `ENOENT` if Windows has no such program, or `batchArgumentErrorCode` if a batch
 * file cannot receive an argument. Other failures are `error` events of the process.
 */
export function spawnProgram(program: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  if (getOperatingSystem() !== 'windows') return spawn(program, args, options);
  // Node.js would keep the name that sorts first, so an inherited `KEY` would win over a secret's `key`.
  const variables = new Map(Object.entries(options.env).map((entry) => [entry[0].toUpperCase(), entry]));
  const env = Object.fromEntries(variables.values());
  const file = findWindowsProgram(program, variables.get('PATH')?.[1] ?? '');
  if (file === undefined) throw Object.assign(new Error('the program was not found'), { code: 'ENOENT' });
  if (!/\.(bat|cmd)$/i.test(file)) return spawn(file, args, { ...options, env });
  // These options turn off AutoRun commands and the expansion of `!NAME!`, whatever the registry says.
  const cmdArgs = ['/d', '/e:on', '/v:off', '/s', '/c', `"${formatBatchCommand(file, args)}"`];
  return spawn(getWindowsProgram('cmd'), cmdArgs, { ...options, env, windowsVerbatimArguments: true });
}

/** Like a Unix shell and PowerShell, this searches the current folder only for a name such as `.\start`. */
function findWindowsProgram(program: string, path: string): string | undefined {
  const folders = /[\\/:]/.test(program) ? ['.'] : path.replaceAll('"', '').split(';').filter(Boolean);
  const extensions = windowsExtensions.includes(extname(program).toLowerCase()) ? [''] : windowsExtensions;
  return folders.flatMap((folder) => extensions.map((extension) => resolve(folder, program + extension))).find(isFile);
}

function isFile(path: string): boolean {
  try {
    // `stat` fails for an app execution alias, such as the Microsoft Store's python.exe (nodejs/node#36790).
    return !lstatSync(path).isDirectory();
  } catch {
    // The PATH may name a folder that is missing or unreadable.
    return false;
  }
}

/**
 * Returns the command line with which cmd.exe runs a batch file, without interpreting an argument (CVE-2024-27980).
 *
 * @throws If an argument has a line break, which ends the command, or `%`, which expands a variable even between
 * quotes. cmd.exe has no escape for either on its command line.
 */
function formatBatchCommand(file: string, args: readonly string[]): string {
  if ([file, ...args].some((text) => /[%\r\n]/.test(text)))
    throw Object.assign(new Error('cmd.exe would interpret an argument'), { code: batchArgumentErrorCode });
  return [quote(file), ...args.map((arg) => (/^[\w./:@+-]+$/.test(arg) ? arg : quote(arg)))].join(' ');
}

function quote(text: string): string {
  const escaped = text
    // The program that the batch file starts takes a backslash before a quote for an escape.
    .replaceAll(/\\+(?="|$)/g, '$&$&')
    // Unlike `\"`, a doubled quote does not end the quoting for cmd.exe.
    .replaceAll('"', '""');
  return `"${escaped}"`;
}
