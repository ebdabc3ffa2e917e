import { type ExecFileException, execFile } from 'node:child_process';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { hasChild, listDescendants, readCommandLine } from '@lockstep/platform/process-table';
import type { HealthSpec, WorkloadOptions } from '../workload/options.ts';
import { runReloadCommand, searchPath } from '../workload/reload-command.ts';

/** Finds the program and the unit of `systemctl is-active`, also in a shell's script. */
const isActivePattern = /(?<![\w./-])([\w./-]*systemctl) (?:-\S+ )*is-active (?:-\S+ )*(\w[\w@.:-]*)/;

/**
 * Runs a service's health command once. If that tests a unit with `systemctl is-active`, the unit's program must run
 * too: a unit whose main process is `lockstep run --only-relays` is already active while that obtains its accounts, and
 * still active while it revokes them.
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
  // The pattern can find what is no unit of this host, such as a template. The command's success then stands.
  const shown = await promisify(execFile)(systemctl, ['show', '--property=MainPID', unit], options).catch(
    ({ killed }: ExecFileException) => {
      signal.throwIfAborted();
      if (killed === true) throw new Error(`systemctl did not show the unit ${unit} in time`);
    },
  );
  // The ID is 0 or absent if the unit has no main process.
  const pid = Number(/^MainPID=(\d+)$/m.exec(shown?.stdout ?? '')?.[1] ?? 0);
  if (pid > 0 && !isProgramRunning(pid)) throw new Error(`the unit ${unit} is active, but its program is not running`);
}

/** Returns whether a unit's main process is the program itself, or a `lockstep run` whose command runs. */
function isProgramRunning(mainPid: number): boolean {
  if (runsRelays(mainPid, 'node')) return hasChild(mainPid);
  if (!runsRelays(mainPid, 'sh')) return true;
  // The launcher has other children before it executes Node.js. As a namespace's first process, it stays the parent.
  return listDescendants([mainPid], 'linux').some(({ pid }) => runsRelays(pid, 'node') && hasChild(pid));
}

/** A program such as `docker` can have the same option, and no child. /proc can hide the processes of other users. */
function runsRelays(pid: number, program: 'node' | 'sh'): boolean {
  const [path = '', ...args] = readCommandLine(pid) ?? [];
  // The unit of `add-service` first starts a shell, which has the words in one argument.
  return basename(path) === program && args.some((arg) => arg.split(' ').includes('--only-relays'));
}
