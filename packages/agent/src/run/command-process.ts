import { type ChildProcess, spawn } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { exitPollIntervalMs } from './limits.ts';
import { isRunning, listDescendants, type ProcessIdentity } from './process-table.ts';
import type { Environment } from './inheritance.ts';

export type CommandResult =
  | { readonly kind: 'exited'; readonly code: number }
  | { readonly kind: 'signaled'; readonly signal: NodeJS.Signals }
  /** `errorCode` is the name of the system's error, such as `ENOENT`. */
  | { readonly kind: 'not-started'; readonly errorCode: string };

/** One execution of a command. It shares this process's standard streams and process group, and so its terminal. */
export class CommandProcess {
  /** Never rejects. */
  readonly result: Promise<CommandResult>;
  #child: ChildProcess | undefined;

  /** @param descriptors - The file descriptors above 2 that the command gets, under the same numbers. */
  constructor([program = '', ...args]: readonly string[], env: Environment, descriptors: readonly number[]) {
    const stdio = Array.from({ length: Math.max(2, ...descriptors) + 1 }, (_, descriptor) =>
      descriptor <= 2 || descriptors.includes(descriptor) ? descriptor : 'ignore',
    );
    this.result = new Promise<CommandResult>((resolve, reject) => {
      const child = spawn(program, args, { env, stdio });
      this.#child = child;
      // An error of a running process only means that a signal could not be sent.
      child.on('error', (error) => child.pid === undefined && reject(error));
      child.on('exit', (code, signal) =>
        resolve(signal ? { kind: 'signaled', signal } : { kind: 'exited', code: code ?? 1 }),
      );
      // Keep only the code of an error, because its message may quote the environment.
    }).catch((error: NodeJS.ErrnoException) => ({ kind: 'not-started', errorCode: error.code ?? 'EINVAL' }));
  }

  send(signal: NodeJS.Signals): void {
    if (this.#child?.pid !== undefined) this.#child.kill(signal);
  }

  /**
   * Sends SIGTERM, and SIGKILL after `timeoutMs`, to the command and its descendants. A shell does not pass signals on,
   * so a server that it has started would otherwise keep its port.
   */
  async stop(timeoutMs: number): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    const descendants = this.#sendToAll('SIGTERM', []);
    while ((this.#isRunning() || descendants.some(isRunning)) && performance.now() < deadline)
      await pause(exitPollIntervalMs);
    this.#sendToAll('SIGKILL', descendants);
    await this.result;
  }

  #isRunning(): boolean {
    return this.#child?.pid !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  #sendToAll(signal: NodeJS.Signals, known: readonly ProcessIdentity[]): readonly ProcessIdentity[] {
    const pid = this.#child?.pid;
    const descendants = [...known, ...(pid !== undefined && this.#isRunning() ? listDescendants(pid) : [])];
    this.send(signal);
    for (const descendant of descendants.filter(isRunning))
      try {
        process.kill(descendant.pid, signal);
      } catch {
        // The process has just exited, or belongs to another user.
      }
    return descendants;
  }
}
