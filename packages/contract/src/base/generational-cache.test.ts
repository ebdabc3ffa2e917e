import { expect, test } from 'vitest';
import { GenerationalCache } from './generational-cache.ts';

test('retains the newest key and at most twice the generation size', () => {
  const cache = new GenerationalCache<number>(10);
  for (let index = 0; index < 100; index++) {
    cache.set(`k${index}`, index);
    const retained = Array.from({ length: index + 1 }, (_, key) => cache.get(`k${key}`)).filter(
      (value) => value !== undefined,
    );
    expect(cache.get(`k${index}`)).toBe(index);
    expect(retained.length).toBeLessThanOrEqual(20);
  }
});

test('retains at least one generation of unread keys', () => {
  const cache = new GenerationalCache<number>(10);
  for (let index = 0; index < 95; index++) cache.set(`k${index}`, index);
  for (let index = 94; index > 94 - 10; index--) expect(cache.get(`k${index}`)).toBe(index);
  expect(cache.get('k50')).toBeUndefined();
});

test('does not evict a key that is read regularly', () => {
  const cache = new GenerationalCache<number>(4);
  cache.set('read', 1);
  for (let index = 0; index < 100; index++) {
    cache.set(`k${index}`, index);
    expect(cache.get('read')).toBe(1);
  }
});

test('deletes a key from either generation', () => {
  const cache = new GenerationalCache<number>(3);
  cache.set('old', 1);
  for (const key of ['a', 'b', 'young']) cache.set(key, 1);
  expect(cache.delete('old')).toBe(true);
  expect(cache.delete('young')).toBe(true);
  expect(cache.delete('young')).toBe(false);
  expect([cache.get('old'), cache.get('young')]).toEqual([undefined, undefined]);
});
