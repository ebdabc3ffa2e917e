/** Wakes those who wait for events of this node. It says that there are some, and holds none. */
export class EventNews {
  readonly #waiting = new Set<() => void>();

  /** Apply has kept some more. */
  readonly tell = (): void => {
    const woken = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of woken) wake();
  };

  /** Resolves with the next news, when the time is over, or when nobody wants them any more. */
  next(signal: AbortSignal, ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', end);
        this.#waiting.delete(end);
        resolve();
      };
      const timer = setTimeout(end, ms);
      signal.addEventListener('abort', end);
      this.#waiting.add(end);
      if (signal.aborted) end();
    });
  }
}
