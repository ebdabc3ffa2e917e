import { expect, test } from 'vitest';
import { TenantResolver, concurrentTenantLookupsMax, lookupsPerTenantMax } from './tenant-resolver.ts';

test('lookups that hang occupy a bounded number of threads, and do not delay another tenant', async () => {
  let hanging = 0;
  const resolver = new TenantResolver((name) =>
    name === 'hangs.test' ? new Promise(() => hanging++) : Promise.resolve([{ address: '127.0.0.1', family: 4 }]),
  );
  const client = new AbortController();
  const flood = (tenant: string) =>
    Array.from({ length: 20 }, () => resolver.forTenant(tenant)('hangs.test', client.signal));
  const lookups = flood('a');
  expect(hanging).toBe(lookupsPerTenantMax);
  expect(await resolver.forTenant('b')('db.test', client.signal)).toHaveLength(1);
  lookups.push(...['c', 'd', 'e', 'f', 'g', 'h'].flatMap(flood));
  await expect.poll(() => hanging).toBe(concurrentTenantLookupsMax);
  client.abort();
  expect(new Set((await Promise.allSettled(lookups)).map(({ status }) => status))).toEqual(new Set(['rejected']));
});
