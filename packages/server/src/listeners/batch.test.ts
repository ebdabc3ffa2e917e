import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { runBatch, batchWriteBytesMax } from './batch.ts';

test('keeps no result after its client has disconnected, although an item is still running', async () => {
  const disconnect = new AbortController();
  const slow = Promise.withResolvers<void>();
  const written = Promise.withResolvers<void>();
  const results: WeakRef<object>[] = [];
  const serveItem = async (isSlow: boolean): Promise<{ readonly length: number }> => {
    if (isSlow) await slow.promise;
    const result = { length: batchWriteBytesMax };
    results.push(new WeakRef(result));
    return result;
  };
  const connection = {
    signal: disconnect.signal,
    reserve: () => ({ grow: () => undefined, [Symbol.dispose]: () => undefined }),
    authenticate: () => undefined,
    write: () => written.resolve(),
  };
  const protocol = { serveItem, buildErrorResult: () => ({ length: 0 }) };
  const running = runBatch(
    [false, false, false, true],
    connection,
    () => Promise.reject(new Error('unused')),
    protocol,
  );
  await written.promise;
  disconnect.abort();
  await setImmediate();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  expect(results.map((result) => result.deref())).toEqual([undefined, undefined, undefined]);
  slow.resolve();
  await running;
});
