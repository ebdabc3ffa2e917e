import { pause, pick } from '../../support/wait.ts';
import type { ChaosDatabase } from './chaos-databases.ts';

/** Maximum interval between faults, long enough for accounts to be created in between. */
const restMsMax = 15_000;
/** Maximum pause. Chosen so that some pauses exceed the timeout of an account request. */
const haltedMsMax = 15_000;
const haltedShare = 0.5;

/** Kills or pauses random databases until stopped. Each database recovers before the next fault. */
export class DatabaseStrikes {
  readonly #striking: Promise<number>;
  readonly #stopped = new AbortController();

  constructor(
    databases: readonly ChaosDatabase[],
    of: { readonly random: () => number; readonly report: (line: string) => void },
  ) {
    this.#striking = this.#strike(databases, of);
    // `stop` rethrows any failure.
    this.#striking.catch(() => undefined);
  }

  /** Stops injecting faults and returns the number injected. */
  async stop(): Promise<number> {
    this.#stopped.abort();
    return await this.#striking;
  }

  async #strike(
    databases: readonly ChaosDatabase[],
    { random, report }: { readonly random: () => number; readonly report: (line: string) => void },
  ): Promise<number> {
    for (let strikes = 0; ; strikes++) {
      await pause(random() * restMsMax);
      if (this.#stopped.signal.aborted) return strikes;
      const { name, server } = pick(databases, random);
      const isHalted = random() < haltedShare;
      if (isHalted) {
        server.process.pause();
        await pause(random() * haltedMsMax);
        server.process.resume();
      } else await server.crash();
      report(`${name} was ${isHalted ? 'halted' : 'killed'}`);
    }
  }
}
