import { expect, test } from 'vitest';
import { measureRecoveryMs } from './samples.ts';

/** Each character is an operation of one second, and `x` is a failure. */
const parse = (text: string) =>
  text
    .split('')
    .map((mark, at) => ({ startMs: at * 1_000, endMs: (at + 1) * 1_000, error: mark === 'x' ? mark : undefined }));

test.each([
  ['', Infinity],
  ['x..x..x..', Infinity],
  ['xx...', 3_000],
  ['x....x...', 7_000],
])('the recovery of "%s" takes %d ms', (text, expected) => {
  expect(measureRecoveryMs(parse(text), 0)).toBe(expected);
});

test('counts a slow success', () => {
  expect(measureRecoveryMs([...parse('...'), { startMs: 3_000, endMs: 19_000, error: undefined }], 0)).toBe(16_000);
});
