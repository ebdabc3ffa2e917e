import { expect, test } from 'vitest';
import { createLruCache } from './lru-cache.ts';

test('evicts only the least recently used entry', () => {
  const cache = createLruCache<number>(3);
  for (const [value, key] of ['a', 'b', 'c', 'b'].entries()) cache.set(key, value);
  cache.get('a');
  cache.peek('c');
  cache.set('d', 4);
  expect(['a', 'b', 'c', 'd'].map((key) => cache.get(key))).toEqual([0, 3, undefined, 4]);
});

test('does not allocate its capacity in advance', () => {
  const cache = createLruCache<number>(2 ** 40);
  cache.set('a', 1);
  expect(cache.get('a')).toBe(1);
});
