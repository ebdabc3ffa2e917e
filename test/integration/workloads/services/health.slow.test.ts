import type { ServiceHealth } from '@lockstep/reports/service-reports';
import { monitorIntervalMs } from '@lockstep/server/features/workloads/services/health/limits';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { createKvTenant, grantPolicy } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { enrollHost, readStatus, report } from './diagnosis.fixture.ts';
import { createShopTenant, job, rule } from './team.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
const { admin, team } = await createShopTenant(root, 'shop');
const definition = { owner: 'shop', runs_on: job };
await admin.write('flat/shop/mail', { hidden_field: 'value' });
await admin.write('sys/services/other', definition);
await admin.write('sys/services/shop-api', definition);
await admin.write('sys/services/shop-cart', { ...definition, peers: ['missing'] });
await admin.write('sys/services/shop-mail', { ...definition, env: { KEY: 'flat/shop/mail#key' } });

const read = async (session: TestClient, query = '') =>
  (await session.read(`sys/service-health?${query}`)) as ServiceHealth;
const list = async (session: TestClient, query = '') =>
  (await read(session, query)).services.map(({ namespace, name, result }) => `${namespace}${name} ${result}`);

test('lists and counts only what the token can read, worst first', async () => {
  expect(await list(team)).toEqual(['shop-mail failed', 'shop-cart warning', 'shop-api ok']);
  expect(await read(team, 'offset=1&limit=1')).toMatchObject({
    counts: { failed: 1, unchecked: 0, warning: 1, ok: 1 },
    total: 3,
    services: [{ name: 'shop-cart' }],
  });
  for (const session of [
    admin.with({ token: '' }),
    await grantPolicy(admin, 'barred', rule('sys/service-health', 'deny')),
  ])
    expect(await session.status('GET', 'sys/service-health')).toBe(403);
});

test('shows a message only to a reader of the check, and no other field of a secret', async () => {
  expect((await read(admin)).services[0]?.message).toBe('secret flat/shop/mail: the secret has no field "key"');
  const reader = await grantPolicy(admin, 'reader', rule('sys/services/shop-mail', 'read'));
  expect((await read(reader)).services).toMatchObject([
    { result: 'failed', message: "the token may not read the service's check" },
  ]);
});

test('covers child namespaces on request, but no sibling', async () => {
  const query = 'include_child_namespaces=true&limit=1';
  const operator = await grantPolicy(root, 'operator', rule('sys/service-health', 'read sudo'));
  expect(await list(operator, query)).toEqual(['shop/shop-mail failed']);
  expect(await list(operator)).toEqual([]);
  const sibling = await createKvTenant(root, 'sibling');
  for (const session of [
    sibling,
    root.with({ namespace: 'sibling' }),
    await grantPolicy(root, 'local', rule('sys/services/*', 'read')),
  ])
    expect((await read(session, query)).total).toBe(0);
});

test('the leader counts the services of all namespaces in a gauge', async () => {
  const scrape = async () => {
    const { text } = await node.call('GET', 'sys/metrics?format=prometheus');
    return [...text.matchAll(/^lockstep_services.*result="(\w+)".* (\d+)$/gm)].map(
      ([, result, count]) => `${count} ${result}`,
    );
  };
  node.server.context.features.wakeLeaderTasks(monitorIntervalMs);
  await expect.poll(scrape).toEqual(['1 failed', '0 unchecked', '1 warning', '2 ok']);
});

test("follows each service's own report, and fails once the host is silent", async () => {
  const { admin: hosted } = await createShopTenant(root, 'hosted');
  for (const name of ['a', 'b'])
    await hosted.write(`sys/services/${name}`, { owner: 'shop', runs_on: { hosts: 'web' } });
  const host = await enrollHost(hosted, 'web-1', [{ name: 'a' }, { name: 'b', ready: false }]);
  expect(await list(hosted)).toEqual(['b failed', 'a ok']);
  await report(host, [{ name: 'a' }, { name: 'b' }]);
  expect(await list(hosted)).toEqual(['a ok', 'b ok']);
  node.advance(6 * 60_000);
  expect(await list(hosted, 'offset=1')).toEqual(['b failed']);
});

test('a silent host is not ready after an outage, and fails its service only once it could have reported', async () => {
  const hosted = root.with({ namespace: 'hosted' });
  await node.stop();
  node.advance(10 * 60_000);
  await node.start();
  await expect.poll(() => list(hosted)).toEqual(['a warning', 'b warning']);
  expect((await readStatus(hosted, 'a')).instances).toMatchObject([{ report: { ready: false } }]);
  node.advance(90_000);
  expect(await list(hosted)).toEqual(['a failed', 'b failed']);
});
