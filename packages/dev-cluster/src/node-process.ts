import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { shutdownTimeoutMs } from '@lockstep/server/limits';
import { nodeJsArguments, nodeJsEnvironment } from './runtime-options.ts';

const main = fileURLToPath(import.meta.resolve('@lockstep/server/main'));
/** A bundle starts its own server. The sources start the checkout's launcher, which bundles them. */
const program = main.endsWith('.ts') ? join(main, '../../../../scripts/bundle/server.cjs') : main;
/** Grace period between SIGTERM and SIGKILL. */
const stopTimeoutMs = shutdownTimeoutMs + 2_000;

/** Runs one node as a child process and writes its output to a log file. */
export class NodeProcess {
  readonly #configFile: string;
  readonly #logFile: string;
  #child: ChildProcess | undefined;
  #onExit: ((code: number | null, signal: NodeJS.Signals | null) => void) | undefined;

  constructor(files: { readonly configFile: string; readonly logFile: string }) {
    this.#configFile = files.configFile;
    this.#logFile = files.logFile;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** Sets the listener for exits not caused by `stop` or `kill`. */
  onUnexpectedExit(listener: (code: number | null, signal: NodeJS.Signals | null) => void): void {
    this.#onExit = listener;
  }

  /** Spawns the node. Set `program` to run the `main.ts` of another build. */
  start(options: { readonly nodeArguments?: readonly string[]; readonly program?: string | undefined } = {}): void {
    const log = openSync(this.#logFile, 'a', 0o600);
    const child = spawn(
      process.execPath,
      [
        ...nodeJsArguments,
        ...(options.nodeArguments ?? []),
        options.program ?? program,
        '--config',
        this.#configFile,
        '--stop-with-stdin',
      ],
      {
        stdio: ['pipe', log, log],
        env: { ...process.env, ...nodeJsEnvironment },
      },
    );
    closeSync(log);
    this.#child = child;
    child.once('exit', (code, signal) => {
      if (this.#child !== child) return;
      this.#child = undefined;
      this.#onExit?.(code, signal);
    });
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    await this.#terminate('SIGKILL');
  }

  /** Sends SIGTERM and waits for the process to exit. Sends SIGKILL after the grace period. */
  async stop(): Promise<void> {
    await this.#terminate('SIGTERM');
  }

  pause(): void {
    this.#child?.kill('SIGSTOP');
  }

  resume(): void {
    this.#child?.kill('SIGCONT');
  }

  async #terminate(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    this.#child = undefined;
    const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.kill(signal);
    const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
    await exited;
    clearTimeout(timer);
  }
}
