import { LockstepError } from '@lockstep/contract/errors';
import { sweepDeadlineMs, sweepEveryMs } from '../../limits.ts';

/** Deletes expired records on the leader every `sweepIntervalMs`, or continuously while there is a backlog. */
export class Sweeper {
  readonly #isDue: () => boolean;
  readonly #sweep: (deadline: number) => Promise<{ readonly keys: number; readonly isMore: boolean }>;
  readonly #onFault: (error: unknown) => void;
  #timer: NodeJS.Timeout | undefined;
  #underWay: Promise<void> | undefined;
  #isClosed = false;
  #keysSwept = 0;

  constructor(of: {
    /** Returns true if this node is the leader and is unsealed. */
    readonly isDue: () => boolean;
    readonly sweep: (deadline: number) => Promise<{ readonly keys: number; readonly isMore: boolean }>;
    readonly onFault: (error: unknown) => void;
  }) {
    this.#isDue = of.isDue;
    this.#sweep = of.sweep;
    this.#onFault = of.onFault;
    this.#wait(sweepEveryMs);
  }

  /** Number of keys swept since process start. */
  get keysSwept(): number {
    return this.#keysSwept;
  }

  /** Stops the timer and waits for the current round to finish. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#underWay;
  }

  #wait(ms: number): void {
    if (this.#isClosed) return;
    this.#timer = setTimeout(() => {
      this.#underWay = this.#round();
    }, ms);
  }

  async #round(): Promise<void> {
    let isMore = false;
    try {
      if (this.#isDue()) {
        const swept = await this.#sweep(performance.now() + sweepDeadlineMs);
        this.#keysSwept += swept.keys;
        isMore = swept.isMore && swept.keys > 0;
      }
    } catch (error) {
      // Errors such as a lost leader or quorum are expected. The next round retries.
      if (!(error instanceof LockstepError)) this.#onFault(error);
    }
    this.#wait(isMore ? 0 : sweepEveryMs);
  }
}
