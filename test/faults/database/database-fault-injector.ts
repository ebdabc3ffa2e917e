import { pause, pickRandom } from '../../support/wait.ts';
import type { ChaosDatabase } from './chaos-databases.ts';

/** Maximum interval between faults, long enough for accounts to be created in between. */
const intervalMsMax = 15_000;
/** Maximum pause. Chosen so that some pauses exceed the timeout of an account request. */
const pausedMsMax = 15_000;
const pausedShare = 0.5;

/** Kills or pauses random databases until stopped. Each database recovers before the next fault. */
export class DatabaseFaultInjector {
  readonly #running: Promise<number>;
  readonly #stopped = new AbortController();

  constructor(
    databases: readonly ChaosDatabase[],
    options: { readonly random: () => number; readonly report: (line: string) => void },
  ) {
    this.#running = this.#run(databases, options);
    // Prevent an unhandled rejection. `stop` rethrows the error.
    this.#running.catch(() => undefined);
  }

  /** Stops injecting faults and returns the number injected. */
  async stop(): Promise<number> {
    this.#stopped.abort();
    return await this.#running;
  }

  async #run(
    databases: readonly ChaosDatabase[],
    { random, report }: { readonly random: () => number; readonly report: (line: string) => void },
  ): Promise<number> {
    for (let faults = 0; ; faults++) {
      await pause(random() * intervalMsMax);
      if (this.#stopped.signal.aborted) return faults;
      const { name, server } = pickRandom(databases, random);
      const isPaused = random() < pausedShare;
      if (isPaused) {
        server.process.pause();
        await pause(random() * pausedMsMax);
        server.process.resume();
      } else await server.crash();
      report(`${name} was ${isPaused ? 'halted' : 'killed'}`);
    }
  }
}
