import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { hasErrorCode } from '../directory/open-directory.ts';
import type { WorkloadOptions } from './options.ts';

/** Time after which a reload command is killed. systemd allows a service 90 seconds to reload. */
const reloadTimeoutMs = 100_000;

/** The `PATH` of the commands that the agent runs. */
export const searchPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/**
 * Runs a reload or health command without a shell. It does not inherit the agent's environment, which may hold
 * credentials. Its output is discarded, because a program that rejects a file often quotes it.
 *
 * @throws If the command does not exit with 0 in time.
 */
export async function runReloadCommand(
  [program = '', ...args]: readonly string[],
  { name, directory }: Pick<WorkloadOptions, 'name' | 'directory'>,
  signal: AbortSignal,
  timeoutMs: number = reloadTimeoutMs,
): Promise<void> {
  const env = { PATH: searchPath, LOCKSTEP_WORKLOAD: name, LOCKSTEP_DIRECTORY: directory, LOCKSTEP_FILES: directory };
  const child = spawn(program, args, { cwd: '/', env, stdio: 'ignore', detached: true });
  const kill = (): void => {
    try {
      // The negative ID selects the process group, which includes the children of a shell.
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The command has ended, or belongs to another user.
    }
  };
  const timeout = AbortSignal.timeout(timeoutMs);
  try {
    const [code, signalName] = await once(child, 'exit', { signal: AbortSignal.any([signal, timeout]) });
    if (code === 0) return;
    throw new Error(`${program} ${code === null ? `was ended by ${signalName}` : `exited with status ${code}`}`);
  } catch (error) {
    if (hasErrorCode(error, 'ENOENT'))
      throw new Error(
        `there is no program "${program}"; give its absolute path, and each argument as an item of the list`,
        {
          cause: error,
        },
      );
    if (signal.aborted || timeout.aborted) kill();
    throw timeout.aborted ? new Error(`${program} did not finish within ${timeoutMs / 1_000} seconds`) : error;
  }
}
