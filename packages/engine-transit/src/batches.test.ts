import { expect, test } from 'vitest';
import { runBatch } from './batches.ts';

test('stops a batch when the request is aborted', async () => {
  const controller = new AbortController();
  let done = 0;
  const processItem = (): {} => {
    if (++done === 3) controller.abort();
    return {};
  };
  const items = Array.from({ length: 1_000 }, () => ({}));
  await expect(runBatch({ signal: controller.signal, items, fields: {}, processItem })).rejects.toMatchObject({
    code: 'deadline-exceeded',
    message: expect.stringContaining('after 3 items'),
  });
  expect(done).toBe(3);
});
