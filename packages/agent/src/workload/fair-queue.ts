/** Limits concurrent work. Owners take turns, so the backlog of one delays another by at most one item. */
export class FairQueue {
  readonly #runningMax: number;
  /** The owner whose turn is next comes first. No set is empty. */
  readonly #waiting = new Map<unknown, Set<() => void>>();
  #running = 0;

  constructor(runningMax: number) {
    this.#runningMax = runningMax;
  }

  get isIdle(): boolean {
    return this.#running === 0;
  }

  get hasRoom(): boolean {
    return this.#running < this.#runningMax;
  }

  /** Returns the result of `work`, or undefined if it would have to wait beyond the abort of the signal. */
  async run<Result>(
    owner: unknown,
    getSignal: () => AbortSignal,
    work: () => Promise<Result>,
  ): Promise<Result | undefined> {
    if (this.hasRoom) this.#running += 1;
    else if (!(await this.#waitForTurn(owner, getSignal()))) return undefined;
    try {
      return await work();
    } finally {
      this.#admitNext();
    }
  }

  async #waitForTurn(owner: unknown, signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return false;
    const waiters = this.#waiting.get(owner) ?? new Set();
    this.#waiting.set(owner, waiters);
    return await new Promise((resolve) => {
      const end = (): void => {
        signal.removeEventListener('abort', end);
        waiters.delete(end);
        if (waiters.size === 0) this.#waiting.delete(owner);
        resolve(!signal.aborted);
      };
      signal.addEventListener('abort', end);
      waiters.add(end);
    });
  }

  #admitNext(): void {
    const [next] = this.#waiting;
    if (next === undefined) return void (this.#running -= 1);
    const [owner, waiters] = next;
    const [admit] = waiters;
    this.#waiting.delete(owner);
    this.#waiting.set(owner, waiters);
    admit?.();
  }
}
