import { expect, it } from 'vitest';
import { FairQueue, type QueuedJob } from './fair-queue.ts';

const bounds = { runningMax: 6, sharedMax: 4, runningPerGroupMax: 2, waitingPerGroupMax: 3 };

/** Creates jobs that record their start and finish on demand. */
function createTestJobs() {
  const started: string[] = [];
  const ends = new Map<string, () => void>();
  const work = (group: string, name: string): QueuedJob => ({
    name,
    group,
    run: () => {
      started.push(name);
      return new Promise((resolve) => ends.set(name, resolve));
    },
  });
  return { begun: started, work, end: (name: string) => ends.get(name)?.() };
}

it('a hung group does not block other groups', () => {
  const { begun: started, work } = createTestJobs();
  const queue = new FairQueue(bounds, () => undefined);
  for (const name of ['a1', 'a2', 'a3', 'a4']) queue.add(work('a', name));
  queue.add(work('b', 'b1'));
  expect(started).toEqual(['a1', 'a2', 'b1']);
});

it('starts a group’s next job when one finishes, and reports when the group is drained', async () => {
  const { begun: started, work, end } = createTestJobs();
  let drainCount = 0;
  const queue = new FairQueue(bounds, () => {
    drainCount++;
  });
  for (const name of ['a1', 'a2', 'a3']) queue.add(work('a', name));
  end('a1');
  await Promise.resolve();
  await expect.poll(() => started).toEqual(['a1', 'a2', 'a3']);
  expect(drainCount).toBe(0);
  end('a2');
  await expect.poll(() => drainCount).toBe(1);
});

it('deduplicates jobs by name and rejects jobs when the group is full', async () => {
  const { begun: started, work, end } = createTestJobs();
  const queue = new FairQueue(bounds, () => undefined);
  expect(['a1', 'a1', 'a2', 'a3', 'a4', 'a5', 'a6'].map((name) => queue.add(work('a', name)))).toEqual([
    true,
    true,
    true,
    true,
    true,
    true,
    false,
  ]);
  expect(started).toEqual(['a1', 'a2']);
  const closed = queue.close();
  end('a1');
  end('a2');
  await closed;
  expect([started, queue.runningCount]).toEqual([['a1', 'a2'], 0]);
});

it('starts one job of each further group while hung groups hold all shared slots, up to the total limit', () => {
  const { begun: started, work } = createTestJobs();
  const queue = new FairQueue(bounds, () => undefined);
  for (const name of ['a1', 'a2', 'b1', 'b2', 'c1', 'c2', 'd1', 'e1']) queue.add(work(name.charAt(0), name));
  expect(started).toEqual(['a1', 'a2', 'b1', 'b2', 'c1', 'd1']);
});

it('gives a free slot to the group with the fewest running jobs', async () => {
  const { begun: started, work, end } = createTestJobs();
  const queue = new FairQueue({ ...bounds, runningMax: 4 }, () => undefined);
  for (const name of ['a1', 'a2', 'a3', 'b1', 'b2', 'c1']) queue.add(work(name.charAt(0), name));
  end('a1');
  await expect.poll(() => started).toEqual(['a1', 'a2', 'b1', 'b2', 'c1']);
});

it('limits a tenant however many groups it has, but does not limit the root namespace', () => {
  const { begun: started, work } = createTestJobs();
  const queue = new FairQueue({ ...bounds, runningMax: 20, runningPerTenantMax: 2 }, () => undefined);
  for (const name of ['a1', 'a2', 'a3', 'a4']) queue.add({ ...work(name, name), tenant: 'a' });
  queue.add({ ...work('b1', 'b1'), tenant: 'b' });
  for (const name of ['r1', 'r2', 'r3']) queue.add(work(name, name));
  expect(started).toEqual(['a1', 'a2', 'b1', 'r1', 'r2', 'r3']);
});

it('reserves half of the slots for tenants with no running job', () => {
  const { begun: started, work } = createTestJobs();
  const queue = new FairQueue({ ...bounds, runningPerTenantMax: 3 }, () => undefined);
  for (const name of ['a1', 'a2', 'a3', 'b1', 'b2', 'b3', 'c1', 'c2', 'd1'])
    queue.add({ ...work(name, name), tenant: name.charAt(0) });
  expect(started).toEqual(['a1', 'a2', 'a3', 'b1', 'c1', 'd1']);
});

it('gives a free slot to the least busy tenant', async () => {
  const { begun: started, work, end } = createTestJobs();
  const queue = new FairQueue({ ...bounds, runningMax: 2 }, () => undefined);
  for (const name of ['a1', 'a2', 'a3', 'b1']) queue.add({ ...work(name, name), tenant: name.charAt(0) });
  end('a1');
  await expect.poll(() => started).toEqual(['a1', 'a2', 'b1']);
});
