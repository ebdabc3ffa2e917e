import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { FairQueue } from './fair-queue.ts';
import { Offload } from './offload.ts';
import { StrangersTurns } from './strangers-turns.ts';

const { signal } = new AbortController();

describe('RoundRobinQueue', () => {
  test('serves networks in turn regardless of their backlog', () => {
    const queue = new FairQueue<string>();
    for (const item of ['a1', 'a2', 'a3']) queue.add('a', item);
    queue.add('b', 'b1');
    expect(Array.from({ length: 5 }, () => queue.next())).toEqual(['a1', 'b1', 'a2', 'a3', undefined]);
    expect(queue.size).toBe(0);
  });

  test('evicts from the network with the longest queue', () => {
    const queue = new FairQueue<string>();
    for (const item of ['a1', 'b1', 'b2', 'c1']) queue.add(item.slice(0, 1), item);
    expect(queue.giveWay()).toBe('b2');
    expect(queue.size).toBe(3);
    expect(new FairQueue().giveWay()).toBeUndefined();
  });
});

describe('UnauthenticatedQueue', () => {
  /** Simulates a state read followed by a slow signature. */
  async function slowWork(done: () => void): Promise<void> {
    await Promise.resolve();
    const until = performance.now() + 10;
    while (performance.now() < until);
    done();
  }

  test('yields to the event loop during a burst', async () => {
    const turns = new StrangersTurns();
    let done = 0;
    const all = Array.from({ length: 20 }, () =>
      turns.run({ address: '192.0.2.1', signal }, () => slowWork(() => done++)),
    );
    let most = 0;
    while (done < all.length) {
      const before = done;
      await setImmediate();
      most = Math.max(most, done - before);
    }
    await Promise.all(all);
    expect(most).toBeLessThanOrEqual(2);
  });

  test('skips the work of a disconnected client', async () => {
    const turns = new StrangersTurns();
    const begun = turns.run({ address: '192.0.2.1', signal: AbortSignal.abort() }, () => Promise.resolve('begun'));
    await expect(begun).rejects.toMatchObject({ code: 'deadline-exceeded' });
    await expect(turns.run({ address: '192.0.2.1', signal }, () => Promise.resolve('next'))).resolves.toBe('next');
  });
});

describe('WorkerPool', () => {
  const work = { module: new URL('heavy-work.fixture.ts', import.meta.url), exportName: 'busyWait', argument: 20 };

  test('a flood from one network does not starve authenticated clients or other networks', async () => {
    const offload = new Offload();
    const order: string[] = [];
    const ask = async (who: string, address?: string): Promise<void> => {
      await offload.run(work, address === undefined ? undefined : { address, signal }).then(
        () => order.push(who),
        () => order.push('refused'),
      );
    };
    const crowd = Array.from({ length: 30 }, () => ask('crowd', '192.0.2.1'));
    await Promise.all([ask('other', '198.51.100.1'), ask('known')]);
    expect(order.filter((who) => who === 'crowd').length).toBeLessThan(10);
    await Promise.all(crowd);
    await offload.close();
  });
});
