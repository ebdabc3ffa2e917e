interface Event {
  readonly atMs: number;
  readonly order: number;
  run: () => void;
}

const noop = (): void => undefined;

/** Discrete-event scheduler on a virtual clock. Simultaneous events run in the order in which they were scheduled. */
export class EventScheduler {
  #nowMs = 0;
  #order = 0;
  /** Pending events, as a binary min-heap. */
  readonly #events: Event[] = [];

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Schedules `run` after `ms` and returns a function that cancels it. */
  after(ms: number, run: () => void): () => void {
    const event = { atMs: this.#nowMs + ms, order: this.#order++, run };
    this.#insert(event);
    return () => {
      event.run = noop;
    };
  }

  /** Runs the next event due by `untilMs`. If there is none, advances the clock to `untilMs` and returns false. */
  step(untilMs: number): boolean {
    const next = this.#events[0];
    if (next === undefined || next.atMs > untilMs) {
      this.#nowMs = untilMs;
      return false;
    }
    const last = this.#events.pop();
    if (last !== undefined && last !== next) this.#replaceFirst(last);
    this.#nowMs = next.atMs;
    next.run();
    return true;
  }

  #insert(event: Event): void {
    let index = this.#events.length;
    while (index > 0) {
      const parent = this.#events[(index - 1) >> 1];
      if (parent === undefined || isEarlier(parent, event)) break;
      this.#events[index] = parent;
      index = (index - 1) >> 1;
    }
    this.#events[index] = event;
  }

  #replaceFirst(event: Event): void {
    let index = 0;
    for (;;) {
      const left = this.#events[2 * index + 1];
      if (left === undefined) break;
      const right = this.#events[2 * index + 2];
      const child = right !== undefined && isEarlier(right, left) ? right : left;
      if (isEarlier(event, child)) break;
      this.#events[index] = child;
      index = 2 * index + (child === left ? 1 : 2);
    }
    this.#events[index] = event;
  }
}

function isEarlier(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
