import { expect, test } from 'vitest';
import { createEntry } from './log-samples.fixture.ts';
import { LogSizeIndex } from './log-sizes.ts';

const MiB = 1024 * 1024;

test('finds the index that keeps a size, whatever the mix of small and large entries', () => {
  const sizes = new LogSizeIndex(10);
  for (let index = 11; index <= 1_000; index++) sizes.add(createEntry(index, 1, 52));
  for (let index = 1_001; index <= 1_004; index++) sizes.add(createEntry(index, 1, MiB - 48));
  sizes.add(createEntry(1_004, 1, MiB));
  expect(sizes.getBytesAfter(10)).toBe(990 * 100 + 4 * MiB);
  expect([2 * MiB, 2 * MiB + 1, 5 * MiB].map((bytes) => sizes.findIndexKeeping(bytes))).toEqual([1_002, 1_001, 10]);
  sizes.dropThrough(1_003);
  expect([sizes.getBytesAfter(0), sizes.findIndexKeeping(5 * MiB)]).toEqual([MiB, 1_003]);
});
