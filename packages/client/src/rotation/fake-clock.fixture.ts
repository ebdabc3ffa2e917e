import { setImmediate as settled } from 'node:timers/promises';
import type { ScheduleTimer } from './refresh-loop.ts';

/** A clock that tests advance manually. */
export class FakeClock {
  #nowMs = 0;
  readonly #waiting = new Set<{ readonly atMs: number; readonly work: () => void }>();

  readonly schedule: ScheduleTimer = (ms, work) => {
    // Like setTimeout, fire after 1 ms if the delay overflows 32 bits.
    const item = { atMs: this.#nowMs + (ms > 2 ** 31 - 1 ? 1 : ms), work };
    this.#waiting.add(item);
    return () => this.#waiting.delete(item);
  };

  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    for (;;) {
      await settled();
      const [next] = [...this.#waiting].filter(({ atMs }) => atMs <= endMs).sort((a, b) => a.atMs - b.atMs);
      if (next === undefined) break;
      this.#waiting.delete(next);
      this.#nowMs = next.atMs;
      next.work();
    }
    this.#nowMs = endMs;
  }
}
