import { setImmediate, setTimeout } from 'node:timers/promises';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';

/** Time that a batch of SVID requests stays open. */
export const svidBatchDelayMs = 10;
/** A step that is shorter than this is followed by no pause. Ordinary files take less. */
const stepPauseMsMin = 10;
/** Maximum pause after a step. A step takes longer only if the process was not running. */
const stepPauseMsMax = 250;

/** Runs synchronous work in its owner's turn, and returns its result. */
export type RunStep = <Result>(step: () => Result) => Promise<Result>;

/**
 * Runs the CPU-bound work of all workloads, one step in each turn of the event loop. Size limits bound a step, but not
 * the product of workloads, files and sizes. Owners take turns, and a long step is followed by an equal pause for
 * requests and sockets.
 */
export class StepQueue {
  readonly #queue = new ConcurrencyLimiter({ inFlightMax: 1 });
  #resumeAtMs = 0;
  #round: Promise<unknown> | undefined;
  #batch: Promise<unknown> | undefined;

  /** Returns the function that runs the steps of a new owner. */
  createRunner(): RunStep {
    const key = Symbol();
    return (step) => this.#queue.run(() => this.#run(step), { key });
  }

  /** Resolves when each owner that is waiting has had a turn. Concurrent callers resume together. */
  async waitForRound(): Promise<void> {
    await (this.#round ??= this.createRunner()(() => (this.#round = undefined)));
  }

  /** Resolves shortly after a new round. Concurrent callers resume together, so that their requests share a batch. */
  async waitForBatch(): Promise<void> {
    await (this.#batch ??= this.createRunner()(() => undefined)
      .then(() => setTimeout(svidBatchDelayMs))
      .then(() => (this.#batch = undefined)));
  }

  async #run<Result>(step: () => Result): Promise<Result> {
    const pauseMs = this.#resumeAtMs - performance.now();
    await (pauseMs < stepPauseMsMin ? setImmediate() : setTimeout(pauseMs));
    const startedMs = performance.now();
    try {
      return step();
    } finally {
      this.#resumeAtMs = performance.now() + Math.min(performance.now() - startedMs, stepPauseMsMax);
    }
  }
}
