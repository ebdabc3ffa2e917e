import type { ChildProcess } from 'node:child_process';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import type { ProcessIdentity } from '@lockstep/platform/process-table';
import { spawnProgram } from '@lockstep/platform/spawn-program';
import { forwardSignal, listRunningDescendants, stopProcessTree } from '@lockstep/platform/stop-process';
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
  /** The descendants that the command had whenever it was sent SIGTERM. */
  #descendants: readonly ProcessIdentity[] = [];

  /** @param descriptors - The file descriptors above 2 that the command gets, under the same numbers. */
  constructor([program = '', ...args]: readonly string[], env: Environment, descriptors: readonly number[]) {
    const stdio = Array.from({ length: Math.max(2, ...descriptors) + 1 }, (_, descriptor) =>
      descriptor <= 2 || descriptors.includes(descriptor) ? descriptor : 'ignore',
    );
    this.result = new Promise<CommandResult>((resolve, reject) => {
      const child = spawnProgram(program, args, { env, stdio });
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
    if (this.#child === undefined) return;
    if (signal === 'SIGTERM') this.#descendants = listRunningDescendants(this.#child, this.#descendants);
    forwardSignal(this.#child, signal);
  }

  /**
   * Stops the command and its descendants, and kills those that still run after `timeoutMs`. Once the command has
   * exited, this stops only what it has left behind after SIGTERM, as `npm start` leaves the application.
   */
  async stop(timeoutMs: number): Promise<void> {
    if (this.#child !== undefined)
      await stopProcessTree(this.#child, timeoutMs, getOperatingSystem(), this.#descendants);
    await this.result;
  }
}
