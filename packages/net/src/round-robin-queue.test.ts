import { expect, test } from 'vitest';
import { RoundRobinQueue } from './round-robin-queue.ts';

test('serves networks in turn regardless of their backlog', () => {
  const queue = new RoundRobinQueue<string>();
  for (const item of ['a1', 'a2', 'a3']) queue.add('a', item);
  queue.add('b', 'b1');
  expect(Array.from({ length: 5 }, () => queue.next())).toEqual(['a1', 'b1', 'a2', 'a3', undefined]);
  expect(queue.size).toBe(0);
});

test('evicts from the network with the longest queue', () => {
  const queue = new RoundRobinQueue<string>();
  for (const item of ['a1', 'b1', 'b2', 'c1']) queue.add(item.slice(0, 1), item);
  expect(queue.evict()).toBe('b2');
  expect(queue.size).toBe(3);
  expect(new RoundRobinQueue().evict()).toBeUndefined();
});

test('deletes an item once, and skips a network that has none left', () => {
  const queue = new RoundRobinQueue<string>();
  for (const item of ['a1', 'b1', 'b2']) queue.add(item.slice(0, 1), item);
  for (const item of ['a1', 'a1', 'b1', 'b1']) queue.delete(item.slice(0, 1), item);
  expect(queue.size).toBe(1);
  expect([queue.next(), queue.next()]).toEqual(['b2', undefined]);
});
