import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { cpuSeconds } from '../../support/cpu-time.ts';
import type { CrowdOptions, CrowdTally } from './crowd.ts';

/** Time allowed to open thousands of connections on a busy machine. */
const comeWithinMs = 120_000;

/** Controls the child process that runs the unauthenticated clients. */
export class Crowd {
  readonly #process: ChildProcess;
  readonly #complete = Promise.withResolvers<void>();
  #tally: CrowdTally = { started: 0, opened: 0, closed: 0 };
  #cpuSeconds = 0;

  constructor({ strangers, nodes }: CrowdOptions) {
    const places = nodes.map(({ http, grpc, peer }) => ({ http, grpc, peer }));
    const options: CrowdOptions = { strangers, nodes: places };
    this.#process = fork(fileURLToPath(new URL('crowd.ts', import.meta.url)), [JSON.stringify(options)]);
    this.#process.on('message', (tally: CrowdTally) => {
      this.#tally = tally;
      this.#cpuSeconds = cpuSeconds(this.#process.pid ?? 0) ?? 0;
      if (tally.started === strangers) this.#complete.resolve();
    });
    this.#process.on('exit', () => this.#complete.reject(new Error('the flood process exited')));
    const late = (): void =>
      this.#complete.reject(new Error(`only ${this.#tally.started} of ${strangers} attackers started`));
    setTimeout(late, comeWithinMs).unref();
    // `waitUntilStarted` reports the rejection.
    this.#complete.promise.catch(() => undefined);
  }

  /** Resolves when every attacker has initiated all its connections. */
  hasCome(): Promise<void> {
    return this.#complete.promise;
  }

  leave(): void {
    this.#process.kill('SIGKILL');
  }

  told(): string {
    const { opened, closed } = this.#tally;
    return `the attackers opened ${opened} connections (${closed} closed) and used ${this.#cpuSeconds.toFixed(1)} s of CPU`;
  }
}
