import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, statSync } from 'node:fs';
import { registerExitCleanup } from '../../support/exit-cleanup.ts';
import { buildEnvironment } from './builds.ts';

/** A program that runs in the background, and appends its output to a file. */
export class LoggedProcess implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #logFile: string;
  readonly #logOffset: number;
  readonly #exited: Promise<unknown>;

  constructor([program = '', ...args]: readonly string[], settings: NodeJS.ProcessEnv, logFile: string) {
    const log = openSync(logFile, 'a');
    this.#logFile = logFile;
    this.#logOffset = statSync(logFile).size;
    this.#child = spawn(program, args, { stdio: ['ignore', log, log], env: buildEnvironment(settings) });
    closeSync(log);
    this.#exited = once(this.#child, 'exit').finally(registerExitCleanup(() => this.#child.kill()));
  }

  /** The output of this process. */
  get logged(): string {
    return readFileSync(this.#logFile).subarray(this.#logOffset).toString();
  }

  /** The exit code or signal, or undefined while the process runs. */
  get exit(): number | string | undefined {
    return this.#child.exitCode ?? this.#child.signalCode ?? undefined;
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.#child.kill(signal);
    await this.#exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }
}
