import { pause, pick } from '../../support/wait.ts';
import type { ChaosDatabase } from './chaos-databases.ts';

/** Between two of them: long enough for accounts to be made meanwhile. */
const restMsMax = 15_000;
/** Shorter than a request for an account waits, and longer. */
const haltedMsMax = 15_000;
const haltedShare = 0.5;

/** Kills and halts one database after the other until it is stopped. Each is back before the next. */
export class DatabaseStrikes {
  readonly #striking: Promise<number>;
  readonly #stopped = new AbortController();

  constructor(
    databases: readonly ChaosDatabase[],
    of: { readonly random: () => number; readonly report: (line: string) => void },
  ) {
    this.#striking = this.#strike(databases, of);
    // Whoever stops it hears of a failure.
    this.#striking.catch(() => undefined);
  }

  /** Answers how many there were. */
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
