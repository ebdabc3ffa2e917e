import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { registerExitCleanup } from './exit-cleanup.ts';

/**
 * Runs a program until the result is disposed of, and then kills its process group.
 *
 * @param onLine - Receives each line of its standard output and standard error.
 */
export function startBackgroundProgram(
  [program = '', ...args]: readonly string[],
  cwd: string,
  onLine: (line: string) => void,
): Disposable {
  const child = spawn(program, args, { cwd, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', onLine);
  const kill = (): void => {
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
      process.kill(-child.pid, 'SIGKILL');
  };
  child.once('exit', registerExitCleanup(kill));
  return { [Symbol.dispose]: kill };
}
