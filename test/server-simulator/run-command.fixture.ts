import { execFile } from 'node:child_process';
import { join } from 'node:path';

/** Runs `npm run simulate -- server` with the arguments, in a new process. */
export function runSimulation(args: string): Promise<{ readonly code: unknown; readonly output: string }> {
  const command = [join(import.meta.dirname, '../simulator/main.ts'), 'server', ...args.split(' ')];
  return new Promise((resolve) => {
    execFile(process.execPath, command, { maxBuffer: 2 ** 28 }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : error.code, output: stdout + stderr }),
    );
  });
}
