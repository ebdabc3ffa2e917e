/** Wakes this node's subscribers when new events are stored. It does not carry the events. */
export class EventNotifier {
  readonly #waiting = new Set<() => void>();

  /** Wakes all waiters. Called after apply has stored events. */
  readonly notify = (): void => {
    const woken = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of woken) wake();
  };

  /** Resolves on the next notification, or after `ms`. The timer does not keep the process alive. */
  next(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(end);
        resolve();
      };
      const timer = setTimeout(end, ms).unref();
      this.#waiting.add(end);
    });
  }
}
