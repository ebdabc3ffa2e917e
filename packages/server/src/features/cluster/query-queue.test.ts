import { expect, test } from 'vitest';
import { queuedQueriesMax } from '../../limits.ts';
import { QueryQueue } from './query-queue.ts';

test('runs searches in order, continues after a failure, and rejects when the queue is full', async () => {
  const queue = new QueryQueue();
  const log: string[] = [];
  const search = async (name: number): Promise<number> => {
    log.push(`${name} begins`);
    await Promise.resolve();
    log.push(`${name} ends`);
    if (name === 0) throw new Error('unreadable');
    return name;
  };
  const searches = Array.from({ length: queuedQueriesMax }, (_, name) => queue.run(() => search(name)));
  await expect(queue.run(() => search(99))).rejects.toMatchObject({ code: 'rate-limited' });
  const settled = await Promise.allSettled(searches);
  expect(settled.map(({ status }) => status)).toEqual(['rejected', ...settled.slice(1).map(() => 'fulfilled')]);
  expect(log).toEqual(settled.flatMap((_, name) => [`${name} begins`, `${name} ends`]));
  await expect(queue.run(() => search(5))).resolves.toBe(5);
});
