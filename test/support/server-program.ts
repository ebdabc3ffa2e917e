import { spawn } from 'node:child_process';
import { registerExitCleanup } from './exit-cleanup.ts';
import type { TemporaryFolder } from './temporary-folder.ts';
import { waitUntil } from './wait.ts';

export interface ServerProgram extends Disposable {
  /** Returns the program's standard output and standard error so far. */
  readonly readLog: () => string;
}

/**
 * Runs a server in `folder`, and waits until its log matches `readyPattern`. Disposal, or the end of this process,
 * kills the server and removes the folder.
 *
 * @throws An error with the log, if the server exits first.
 */
export async function startServerProgram(
  [program = '', ...args]: readonly string[],
  folder: TemporaryFolder,
  readyPattern: RegExp,
): Promise<ServerProgram> {
  const child = spawn(program, args, { cwd: folder.path, stdio: ['ignore', 'pipe', 'pipe'] });
  let log = '';
  let hasEnded = false;
  for (const output of [child.stdout, child.stderr]) output.on('data', (chunk) => (log += String(chunk)));
  child.once('error', (error) => (log += error.message));
  child.once('close', () => (hasEnded = true));
  child.once(
    'close',
    registerExitCleanup(() => child.kill('SIGKILL')),
  );
  await waitUntil(() => hasEnded || readyPattern.test(log), `the start of ${program}`);
  if (hasEnded) throw new Error(`${program} did not start: ${log}`);
  const stop = (): void => {
    child.kill('SIGKILL');
    folder.remove();
  };
  return { readLog: () => log, [Symbol.dispose]: stop };
}
