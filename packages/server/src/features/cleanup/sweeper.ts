import { LockstepError } from '@lockstep/contract/errors';
import { expirySweepTimeoutMs, expirySweepIntervalMs } from '../../limits.ts';

/** Deletes expired records on the leader every `expirySweepIntervalMs`, or continuously while there is a backlog. */
export class ExpirySweeper {
  readonly #shouldRun: () => boolean;
  readonly #sweep: (deadline: number) => Promise<{ readonly keys: number; readonly isMore: boolean }>;
  readonly #onFault: (error: unknown) => void;
  readonly #onStall: ((error: LockstepError) => void) | undefined;
  #failures = 0;
  #timer: NodeJS.Timeout | undefined;
  #inFlight: Promise<void> | undefined;
  #isClosed = false;
  #keysSwept = 0;

  constructor(options: {
    /** Returns true if this node is the leader and is unsealed. */
    readonly shouldRun: () => boolean;
    readonly sweep: (deadline: number) => Promise<{ readonly keys: number; readonly isMore: boolean }>;
    readonly onFault: (error: unknown) => void;
    /** Called after 4, 8, 16 and so on consecutive rounds have ended with an expected error. */
    readonly onStall?: (error: LockstepError) => void;
  }) {
    this.#shouldRun = options.shouldRun;
    this.#sweep = options.sweep;
    this.#onFault = options.onFault;
    this.#onStall = options.onStall;
    this.#schedule(expirySweepIntervalMs);
  }

  /** Number of storage keys cleaned up since process start. */
  get keysSwept(): number {
    return this.#keysSwept;
  }

  /** Stops the timer and waits for the current round to finish. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#inFlight;
  }

  #schedule(ms: number): void {
    if (this.#isClosed) return;
    this.#timer = setTimeout(() => {
      this.#inFlight = this.#runRound();
    }, ms);
  }

  async #runRound(): Promise<void> {
    let isMore = false;
    try {
      if (this.#shouldRun()) {
        const swept = await this.#sweep(performance.now() + expirySweepTimeoutMs);
        this.#keysSwept += swept.keys;
        isMore = swept.isMore && swept.keys > 0;
      }
      this.#failures = 0;
    } catch (error) {
      // Errors such as a lost leader or quorum are expected. The next round retries.
      if (!(error instanceof LockstepError)) this.#onFault(error);
      else if (++this.#failures >= 4 && Number.isInteger(Math.log2(this.#failures))) this.#onStall?.(error);
    }
    this.#schedule(isMore ? 0 : expirySweepIntervalMs);
  }
}
