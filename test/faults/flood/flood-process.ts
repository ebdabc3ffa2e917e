import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { readCpuSeconds } from '../../support/cpu-time.ts';
import type { FloodProcessOptions, FloodStats } from './flood-worker.ts';

/** Time allowed to open thousands of connections on a busy machine. */
const connectTimeoutMs = 120_000;

/** Controls the child process that runs the unauthenticated clients. */
export class FloodProcess {
  readonly #process: ChildProcess;
  readonly #complete = Promise.withResolvers<void>();
  #tally: FloodStats = { started: 0, opened: 0, closed: 0 };
  #cpuSeconds = 0;

  constructor({ attackers, nodes }: FloodProcessOptions) {
    const addresses = nodes.map(({ http, grpc, peer }) => ({ http, grpc, peer }));
    const options: FloodProcessOptions = { attackers, nodes: addresses };
    this.#process = fork(fileURLToPath(new URL('flood-worker.ts', import.meta.url)), [JSON.stringify(options)]);
    this.#process.on('message', (tally: FloodStats) => {
      this.#tally = tally;
      this.#cpuSeconds = readCpuSeconds(this.#process.pid ?? 0) ?? 0;
      if (tally.started === attackers) this.#complete.resolve();
    });
    this.#process.on('exit', () => this.#complete.reject(new Error('the flood process exited')));
    const onTimeout = (): void =>
      this.#complete.reject(new Error(`only ${this.#tally.started} of ${attackers} attackers started`));
    setTimeout(onTimeout, connectTimeoutMs).unref();
    // Prevent an unhandled rejection. Callers receive the error from `waitUntilStarted`.
    this.#complete.promise.catch(() => undefined);
  }

  /** Resolves when every attacker has initiated all its connections. */
  waitUntilStarted(): Promise<void> {
    return this.#complete.promise;
  }

  stop(): void {
    this.#process.kill('SIGKILL');
  }

  formatStats(): string {
    const { opened, closed } = this.#tally;
    return `the attackers opened ${opened} connections (${closed} closed) and used ${this.#cpuSeconds.toFixed(1)} s of CPU`;
  }
}
