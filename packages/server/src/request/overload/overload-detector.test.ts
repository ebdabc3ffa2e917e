import { expect, test } from 'vitest';
import { OverloadDetector } from './overload-detector.ts';

/** Returns the lengths of a queue during one interval. They fall by a quarter from `peak`. */
const fallFrom = (peak: number): number[] => [1, 0.95, 0.9, 0.85, 0.8, 0.75].map((ratio) => ratio * peak);

test.each<[string, boolean, (number | 'pause')[]]>([
  ['keeps shrinking', false, [3_000, 2_200, 1_600].flatMap(fallFrom)],
  ['refills after each batch', true, [3_000, 3_000].flatMap(fallFrom)],
  ['refills during a pause', false, [...fallFrom(3_000), 'pause', ...fallFrom(3_000)]],
  ['empties between two bursts', false, [...fallFrom(3_000), 0, ...fallFrom(3_000)]],
])('a slow queue that %s is overloaded: %s', (_name, isOverloaded, lengths) => {
  const detector = new OverloadDetector();
  let nowMs = 0;
  for (const length of lengths) {
    nowMs += length === 'pause' ? 3_000 : 200;
    if (length !== 'pause') detector.observe(nowMs, length / 3, length);
  }
  expect(detector.isOverloaded(nowMs)).toBe(isOverloaded);
});
