import { expect, test } from 'vitest';
import { WallClockFilter } from './wall-clock-filter.ts';

const second = 1_000;
const minute = 60_000;
const hour = 3_600_000;
const day = 86_400_000;
const startMs = Date.UTC(2026, 0, 1);

/** A machine whose wall clock is `errorMs` ahead of what its monotonic clock predicts. */
class Machine {
  nowMs = 0;
  errorMs: number;
  suspendedMs = 0;
  appliedMs = startMs;
  offsetMs = 0;
  readonly events: string[] = [];
  readonly #filter: WallClockFilter;

  constructor(errorMs = 0) {
    this.errorMs = errorMs;
    this.#filter = new WallClockFilter({
      clock: {
        nowMs: () => this.nowMs,
        wallMs: () => startMs + this.nowMs + this.errorMs,
        suspendedMs: () => this.suspendedMs,
      },
      machine: { lastTimeMs: () => this.appliedMs, timeOffsetMs: () => this.offsetMs },
      log: (event) => void this.events.push(event),
    });
  }

  /** Keeps the error for `durationMs`, and returns the part of it that the filter then passes on. */
  run(errorMs: number, durationMs: number): number {
    this.errorMs = errorMs;
    this.#filter.read();
    this.nowMs += durationMs;
    return Math.round(this.#filter.read() - startMs - this.nowMs);
  }
}

test.each([
  [11 * second, 5 * minute],
  [10 * hour, 6 * minute],
  [1_500 * day, 15 * day],
])('accepts a forward step of %d ms only after it has lasted for %d ms', (stepMs, delayMs) => {
  const machine = new Machine();
  expect(machine.run(stepMs, delayMs - 1)).toBe(0);
  expect(machine.run(stepMs, 1)).toBe(stepMs);
  expect(machine.events).toEqual(['clock-stepped', 'clock-step-accepted']);
});

test('does not add up the durations of separate steps', () => {
  const machine = new Machine();
  for (const errorMs of [hour, 0, hour, 2 * hour, hour]) expect(machine.run(errorMs, 4 * minute)).toBe(0);
});

test('follows a slow drift, but not a quick series of small steps', () => {
  const slow = new Machine();
  const quick = new Machine();
  for (let count = 1; count <= 100; count++) {
    expect(slow.run(count * 9 * second, hour)).toBe(count * 9 * second);
    expect(quick.run(count * 9 * second, second)).toBeLessThan(10 * second);
  }
});

test('accepts as much of a step as a suspend explains, once', () => {
  const machine = new Machine();
  machine.suspendedMs = day;
  expect(machine.run(3 * day, 0)).toBe(day);
  expect(machine.run(2 * day, 0)).toBe(day);
});

test('accepts a step to a time that the log already has', () => {
  const machine = new Machine();
  machine.appliedMs += day;
  expect(machine.run(day, 0)).toBe(day);
});

test('follows a backward step and its correction at once', () => {
  const machine = new Machine();
  expect(machine.run(-day, minute)).toBe(-day);
  expect(machine.run(0, 0)).toBe(0);
});

test('accepts the first correction of a clock that was in 1970 at the start, but no later step', () => {
  const machine = new Machine(-startMs);
  machine.appliedMs -= day;
  expect(machine.run(-startMs, minute)).toBe(-startMs);
  expect(machine.run(0, 0)).toBe(0);
  expect(machine.run(day, 0)).toBe(0);
});

test('measures a step from the log time after the clock has been in 1970 for long', () => {
  const machine = new Machine();
  machine.run(-startMs, hour);
  expect(machine.run(0, 0)).toBe(-startMs);
  expect(machine.run(0, 5 * minute)).toBe(0);
});

test('does not return to a wrong time after the cluster time was set back', () => {
  const machine = new Machine(day);
  machine.appliedMs += day;
  machine.offsetMs = day;
  expect(machine.run(0, second)).toBe(0);
  expect(machine.run(day, second)).toBe(0);
});
