import { expect, test } from 'vitest';
import { runBatch } from './batches.ts';

test('stops a batch when the request is aborted', async () => {
  const gone = new AbortController();
  let done = 0;
  const one = (): {} => {
    if (++done === 3) gone.abort();
    return {};
  };
  const items = Array.from({ length: 1_000 }, () => ({}));
  await expect(runBatch({ signal: gone.signal, items, fields: {}, one })).rejects.toMatchObject({
    code: 'deadline-exceeded',
    message: expect.stringContaining('after 3 items'),
  });
  expect(done).toBe(3);
});
