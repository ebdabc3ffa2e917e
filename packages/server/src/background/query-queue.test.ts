import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { queuedQueriesMax } from '../limits.ts';
import { createQueryQueue, TenantQueryQueues, queryingTenantsMax } from './query-queue.ts';

test('runs searches in order, continues after a failure, and rejects when the queue is full', async () => {
  const queue = createQueryQueue();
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

test('a tenant that fills its queue delays another tenant by one query, and the root namespace not at all', async () => {
  const queues = new TenantQueryQueues();
  const shop = NamespaceId('shop');
  const bank = NamespaceId('bank');
  const { promise: slowPeer, resolve } = Promise.withResolvers<void>();
  const finished: string[] = [];
  const query = (tenant: NamespaceId, name: string): Promise<number> =>
    queues.run(tenant, () => slowPeer.then(() => finished.push(name)));
  const flood = Array.from({ length: queuedQueriesMax }, () => query(shop, 'shop'));
  await expect(query(shop, 'shop')).rejects.toMatchObject({ code: 'rate-limited' });
  const other = query(bank, 'bank');
  await expect(queues.run(rootNamespace, async () => 'served')).resolves.toBe('served');
  resolve();
  await Promise.all([...flood, other]);
  expect(finished.slice(0, 3)).toEqual(['shop', 'bank', 'shop']);
});

test('limits the number of tenants that wait', async () => {
  const queues = new TenantQueryQueues();
  const { promise: slowPeer, resolve } = Promise.withResolvers<void>();
  const query = (id: number): Promise<void> => queues.run(NamespaceId(String(id)), () => slowPeer);
  const waiting = Array.from({ length: queryingTenantsMax }, (_, index) => query(index + 1));
  await expect(query(queryingTenantsMax + 1)).rejects.toMatchObject({ code: 'rate-limited' });
  resolve();
  await Promise.all(waiting);
  await expect(query(queryingTenantsMax + 1)).resolves.toBeUndefined();
});
