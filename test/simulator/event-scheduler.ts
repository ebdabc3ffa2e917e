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
    this.#events.push(event);
    this.#siftUp(this.#events.length - 1);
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
    if (last !== undefined && last !== next) {
      this.#events[0] = last;
      this.#siftDown();
    }
    this.#nowMs = next.atMs;
    next.run();
    return true;
  }

  #siftUp(from: number): void {
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (this.#isOrdered(parent, index)) return;
      this.#swap(parent, index);
      index = parent;
    }
  }

  #siftDown(): void {
    let index = 0;
    for (;;) {
      let least = index;
      for (const child of [2 * index + 1, 2 * index + 2]) {
        if (child < this.#events.length && !this.#isOrdered(least, child)) least = child;
      }
      if (least === index) return;
      this.#swap(least, index);
      index = least;
    }
  }

  #isOrdered(earlier: number, later: number): boolean {
    const [a, b] = [this.#events[earlier], this.#events[later]];
    if (a === undefined || b === undefined) return true;
    return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
  }

  #swap(a: number, b: number): void {
    const [eventA, eventB] = [this.#events[a], this.#events[b]];
    if (eventA === undefined || eventB === undefined) return;
    this.#events[a] = eventB;
    this.#events[b] = eventA;
  }
}
