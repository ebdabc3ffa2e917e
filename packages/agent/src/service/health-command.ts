import { execFile } from 'node:child_process';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { hasChild, readCommandLine } from '@lockstep/platform/process-table';
import type { HealthSpec, WorkloadOptions } from '../workload/options.ts';
import { runReloadCommand, searchPath } from '../workload/reload-command.ts';

/** Finds the program and the unit of `systemctl is-active`, also in a shell's script. */
const isActivePattern = /(?<![\w./-])([\w./-]*systemctl) (?:-\S+ )*is-active (?:-\S+ )*(\w[\w@.:-]*)/;

/**
 * Runs a service's health command once. If that tests a unit with `systemctl is-active`, the unit's program must run
 * too: a unit whose main process is `lockstep run` is already active while that obtains its accounts, and still active
 * while it revokes them.
 *
 * @throws With the reason why the program is not healthy.
 */
export async function runHealthCommand(
  { command, timeoutMs }: HealthSpec,
  workload: Pick<WorkloadOptions, 'name' | 'directory'>,
  signal: AbortSignal,
): Promise<void> {
  await runReloadCommand(command, workload, signal, timeoutMs);
  const [, systemctl, unit] = isActivePattern.exec(command.join(' ')) ?? [];
  if (systemctl === undefined || unit === undefined) return;
  const options = { cwd: '/', env: { PATH: searchPath }, signal, timeout: timeoutMs, killSignal: 'SIGKILL' } as const;
  const { stdout } = await promisify(execFile)(systemctl, ['show', '--property=MainPID', unit], options).catch(
    (cause: unknown) => {
      throw new Error(`systemctl show did not report the main process of ${unit}`, { cause });
    },
  );
  // The ID is 0 or absent if the unit has no main process.
  const pid = Number(/^MainPID=(\d+)$/m.exec(stdout)?.[1] ?? 0);
  if (pid > 0 && !isProgramRunning(pid, workload.name))
    throw new Error(`the unit ${unit} is active, but its program is not running`);
}

/** Returns whether a unit's main process is the program itself, or a `lockstep run` whose command runs. */
function isProgramRunning(mainPid: number, service: string): boolean {
  const commandLine = readCommandLine(mainPid);
  // /proc can hide the processes of other users from an agent that is not root.
  if (commandLine === undefined) return true;
  const [program, script = ''] = commandLine.map((word) => basename(word));
  if (program === undefined) return false;
  // The unit of `add-service` first starts a shell, which has the words in one argument.
  const words = commandLine.flatMap((word) => word.split(/[ =]/));
  const hasService = words.some((word, at) => /^--?service$/.test(word) && words[at + 1] === service);
  // A program such as `docker` can have the same arguments, and no child.
  if (!['node', 'sh'].includes(program) || !words.includes('run') || !hasService) return true;
  // The launcher has children of its own before it executes Node.js.
  const isLauncher = program === 'sh' && script === 'lockstep';
  return !isLauncher && hasChild(mainPid);
}
