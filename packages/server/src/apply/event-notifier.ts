/** Wakes this node's subscribers when new events are stored. It does not carry the events. */
export class EventNotifier {
  readonly #waiting = new Set<() => void>();

  /** Wakes all waiters. Called after apply has stored events. */
  readonly notify = (): void => {
    const woken = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of woken) wake();
  };

  /** Resolves on the next notification, after `ms`, or when `signal` aborts. */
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
