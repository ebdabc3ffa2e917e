import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { docCommandEnv } from '../docs/page-commands.ts';
import { createTemporaryFolder } from '../support/temporary-folder.ts';

/** The home and working directory of the programs. */
export const programFolder: string = createTemporaryFolder('lockstep-relay-').path;
export const lockstep: readonly string[] = [process.execPath, join(repositoryRoot, 'scripts/bundle/cli.cjs')];

/** Disposing of a program sends SIGTERM, and waits for its end. */
export interface Program extends AsyncDisposable {
  readonly child: ChildProcess;
  /** The lines of standard output so far. */
  readonly lines: readonly string[];
  readonly errorLines: readonly string[];
  /** Resolves with the exit code or the signal, and with the whole output. */
  readonly ended: Promise<{ readonly status: number | string; readonly out: string; readonly error: string }>;
}

export function startProgram([file = '', ...args]: readonly string[], variables: NodeJS.ProcessEnv): Program {
  const child = spawn(file, args, { cwd: programFolder, env: { ...docCommandEnv, HOME: programFolder, ...variables } });
  const lines: string[] = [];
  const errorLines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  createInterface({ input: child.stderr }).on('line', (line) => errorLines.push(line));
  const ended = once(child, 'close').then(([code, signal]) => {
    return { status: code ?? signal, out: lines.join('\n'), error: errorLines.join('\n') };
  });
  const stop = async (): Promise<void> => {
    child.kill();
    await ended;
  };
  return { child, lines, errorLines, ended, [Symbol.asyncDispose]: stop };
}
