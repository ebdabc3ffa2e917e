import { expect, test } from 'vitest';
import { ConcurrencyLimiter } from './concurrency-limiter.ts';

/** Returns a limiter with one slot, and a function to submit tasks that run until their `finish` is called. */
function createLimiter(queuedMax: number, timeout: { queueTimeoutMs?: number } = {}) {
  const limiter = new ConcurrencyLimiter({ inFlightMax: 1, queuedMax, ...timeout }, (reason) => new Error(reason));
  const started: string[] = [];
  const submit = (name: string, { signal = new AbortController().signal, key = 'client' } = {}) => {
    const work = Promise.withResolvers<void>();
    const task = (): Promise<void> => {
      started.push(name);
      return work.promise;
    };
    return { result: limiter.run(task, { key, signal }), finish: work.resolve, fail: work.reject };
  };
  return { limiter, started, submit };
}

test('runs queued tasks in order of arrival, also after a failure', async () => {
  const { started, submit } = createLimiter(2);
  const first = submit('first');
  const second = submit('second');
  expect(started).toEqual(['first']);
  first.fail(new Error('timeout'));
  await expect(first.result).rejects.toThrow('timeout');
  const third = submit('third');
  expect(started).toEqual(['first', 'second']);
  second.finish();
  third.finish();
  await third.result;
  submit('fourth');
  expect(started).toEqual(['first', 'second', 'third', 'fourth']);
});

test('refuses a task if the queue is full', async () => {
  const { submit } = createLimiter(1);
  submit('running');
  submit('queued');
  await expect(submit('refused').result).rejects.toThrow('overloaded');
});

test('removes an aborted task from the queue', async () => {
  const { started, submit } = createLimiter(1);
  const running = submit('running');
  await expect(submit('aborted before', { signal: AbortSignal.abort() }).result).rejects.toThrow('aborted');
  const client = new AbortController();
  const aborted = submit('aborted', { signal: client.signal });
  client.abort();
  await expect(aborted.result).rejects.toThrow('aborted');
  const next = submit('next');
  running.finish();
  next.finish();
  await next.result;
  expect(started).toEqual(['running', 'next']);
});

test('refuses a task that has waited too long, and frees its place in the queue', async () => {
  const { started, submit } = createLimiter(1, { queueTimeoutMs: 1 });
  const running = submit('running');
  await expect(submit('late').result).rejects.toThrow('overloaded');
  const next = submit('next');
  running.finish();
  next.finish();
  await next.result;
  expect(started).toEqual(['running', 'next']);
});

test('serves another key while one fills the queue', async () => {
  const { started, submit } = createLimiter(3);
  const flood = ['running', 'flood 1', 'flood 2'].map((name) => submit(name));
  const evicted = submit('flood 3');
  const other = submit('other', { key: 'other' });
  const tasks = [...flood, other, evicted];
  for (const { finish } of tasks) finish();
  await Promise.allSettled(tasks.map(({ result }) => result));
  expect(started).toEqual(['running', 'flood 1', 'other', 'flood 2']);
  await expect(evicted.result).rejects.toThrow('overloaded');
});

test('tryRun returns undefined for a refused task, and passes on the error of one that ran', async () => {
  const { limiter, submit } = createLimiter(1);
  submit('running').finish();
  const failing = limiter.tryRun(() => Promise.reject(new Error('failed')), {});
  const refused = limiter.tryRun(async () => 'ran', {});
  expect([limiter.isIdle, limiter.hasFreeSlot, limiter.queuedCount]).toEqual([false, false, 1]);
  await expect(failing).rejects.toThrow('failed');
  expect(await refused).toBeUndefined();
  expect([limiter.isIdle, limiter.hasFreeSlot, limiter.queuedCount]).toEqual([true, true, 0]);
});
