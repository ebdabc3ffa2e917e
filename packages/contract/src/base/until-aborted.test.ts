import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { untilAborted } from './until-aborted.ts';

test('settles like the work and removes its listener', async () => {
  const { signal } = new AbortController();
  expect(await untilAborted(Promise.resolve(1), signal)).toBe(1);
  await expect(untilAborted(Promise.reject(new Error('failed')), signal)).rejects.toThrow('failed');
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('rejects if the signal is already aborted', async () => {
  await expect(untilAborted(Promise.resolve(1), AbortSignal.abort('reason'))).rejects.toBe('reason');
});

test('rejects on abort and disposes of a late result', async () => {
  const controller = new AbortController();
  const work = Promise.withResolvers<number>();
  const disposed = Promise.withResolvers<number>();
  const waiting = untilAborted(work.promise, controller.signal, disposed.resolve);
  controller.abort('reason');
  await expect(waiting).rejects.toBe('reason');
  work.resolve(1);
  expect(await disposed.promise).toBe(1);
});
