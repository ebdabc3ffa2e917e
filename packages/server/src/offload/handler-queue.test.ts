import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { acceptOnlyMsMax } from '../limits.ts';
import { recordAcceptedConnection } from './accept-priority.ts';
import { WorkerPool } from './worker-pool.ts';
import { HandlerQueue } from './handler-queue.ts';

const { signal } = new AbortController();

describe('HandlerQueue', () => {
  /** Simulates a state read followed by a slow signature. */
  async function slowWork(done: () => void): Promise<void> {
    await Promise.resolve();
    const until = performance.now() + 10;
    while (performance.now() < until);
    done();
  }

  test('yields to the event loop during a burst', async () => {
    const queue = new HandlerQueue(5);
    let done = 0;
    const all = Array.from({ length: 20 }, () => queue.run('192.0.2.1', signal, () => slowWork(() => done++)));
    let maxPerTurn = 0;
    while (done < all.length) {
      const before = done;
      await setImmediate();
      maxPerTurn = Math.max(maxPerTurn, done - before);
    }
    await Promise.all(all);
    expect(maxPerTurn).toBeLessThanOrEqual(2);
  });

  test('waits while a connection is accepted in every turn, but not forever', async () => {
    const queue = new HandlerQueue(5);
    let isDone = false;
    const startMs = performance.now();
    recordAcceptedConnection();
    const result = queue.run('192.0.2.1', signal, async () => (isDone = true));
    while (!isDone) {
      recordAcceptedConnection();
      await setImmediate();
    }
    await result;
    expect(performance.now() - startMs).toBeGreaterThanOrEqual(acceptOnlyMsMax);
  });

  test('skips the work of a disconnected client', async () => {
    const queue = new HandlerQueue(5);
    const result = queue.run('192.0.2.1', AbortSignal.abort(), () => Promise.resolve('begun'));
    await expect(result).rejects.toMatchObject({ code: 'deadline-exceeded' });
    await expect(queue.run('192.0.2.1', signal, () => Promise.resolve('next'))).resolves.toBe('next');
  });
});

describe('WorkerPool', () => {
  const work = { module: new URL('heavy-work.fixture.ts', import.meta.url), exportName: 'busyWait', argument: 20 };

  test('a flood from one network does not starve authenticated clients or other networks', async () => {
    const offload = new WorkerPool();
    const order: string[] = [];
    const submit = async (label: string, address?: string): Promise<void> => {
      await offload.run(work, address === undefined ? undefined : { address, signal }).then(
        () => order.push(label),
        () => order.push('refused'),
      );
    };
    const flood = Array.from({ length: 30 }, () => submit('crowd', '192.0.2.1'));
    await Promise.all([submit('other', '198.51.100.1'), submit('known')]);
    expect(order.filter((label) => label === 'crowd').length).toBeLessThan(10);
    await Promise.all(flood);
    await offload.close();
  });
});
