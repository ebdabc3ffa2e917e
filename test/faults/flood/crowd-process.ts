import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { cpuSeconds } from '../../support/cpu-time.ts';
import type { CrowdOptions, CrowdTally } from './crowd.ts';

/** A machine that has other things to do takes its time for thousands of connections. */
const comeWithinMs = 120_000;

/** All strangers, in their own process. */
export class Crowd {
  readonly #process: ChildProcess;
  readonly #complete = Promise.withResolvers<void>();
  #tally: CrowdTally = { came: 0, began: 0, closed: 0 };
  #cpuSeconds = 0;

  constructor({ strangers, nodes }: CrowdOptions) {
    const places = nodes.map(({ http, grpc, peer }) => ({ http, grpc, peer }));
    const options: CrowdOptions = { strangers, nodes: places };
    this.#process = fork(fileURLToPath(new URL('crowd.ts', import.meta.url)), [JSON.stringify(options)]);
    this.#process.on('message', (tally: CrowdTally) => {
      this.#tally = tally;
      this.#cpuSeconds = cpuSeconds(this.#process.pid ?? 0) ?? 0;
      if (tally.came === strangers) this.#complete.resolve();
    });
    this.#process.on('exit', () => this.#complete.reject(new Error('the strangers ended')));
    const late = (): void =>
      this.#complete.reject(new Error(`only ${this.#tally.came} of ${strangers} strangers came`));
    setTimeout(late, comeWithinMs).unref();
    // Whoever waits hears of it.
    this.#complete.promise.catch(() => undefined);
  }

  /** Resolves once each of them has begun all its connections. */
  hasCome(): Promise<void> {
    return this.#complete.promise;
  }

  leave(): void {
    this.#process.kill('SIGKILL');
  }

  told(): string {
    const { began, closed } = this.#tally;
    return `they began ${began} connections, of which ${closed} were closed again, and used ${this.#cpuSeconds.toFixed(1)} s of the processor`;
  }
}
