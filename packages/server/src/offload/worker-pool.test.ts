import { describe, expect, test } from 'vitest';
import { WorkerPool } from './worker-pool.ts';

const { signal } = new AbortController();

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
