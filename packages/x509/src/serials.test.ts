import { expect, it } from 'vitest';
import { formatSerial } from './serials.ts';

it.each([
  ['', ''],
  ['0a', '0a'],
  ['abc', 'ab:c'],
  ['176f03', '17:6f:03'],
])('formats the serial number "%s" as "%s"', (hex, text) => {
  expect(formatSerial(hex)).toBe(text);
});
