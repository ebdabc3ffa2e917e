// A change names the services and other objects that depend on it, even if they have sent no request yet.
import type { ImpactReport } from '@lockstep/reports/access-reports';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createKvTenant, grantPolicy } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { enrollHost } from './diagnosis.fixture.ts';
import { createShopTenant, job, logInOnHost, rule } from './team.fixture.ts';
import { defaultPolicyText } from '@lockstep/policy/built-in';

let node: TestNode;
let root: TestClient;
let shop: TestClient;

const web = { owner: 'shop', runs_on: { hosts: 'web' }, env: { KEY: 'flat/shop/key#value' } };

async function createShop(name: string): Promise<TestClient> {
  const { admin, team } = await createShopTenant(root, name);
  const files = { 'tls.pem': { from: 'pki/issue/web', common_name: 'a.example.com', format: 'pem' } };
  await admin.write('flat/shop/key', { value: 'a' });
  await team.write('sys/services/shop-web', web);
  await team.write('sys/services/shop-job', { owner: 'shop', runs_on: job, files });
  return admin;
}

beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  shop = await createShop('shop');
});
afterAll(() => node.close());

const write = (path: string, fields: object, operation = 'write') => ({ operation, path, fields });
const remove = (path: string) => ({ operation: 'delete', path });
const move = (from: string, to = `${from}-moved`) => write('sys/remount', { from, to });

async function listDependents(session: TestClient, ...changes: readonly object[]): Promise<string> {
  const report: ImpactReport = Object((await session.send('POST', 'sys/access/impact', { changes }))['data']);
  expect(report.unevaluated).toEqual([]);
  return report.dependents.items
    .map(({ name }) => name)
    .sort()
    .join(' ');
}

test.each([
  [move('flat'), 'shop-web'],
  [move('secret'), ''],
  [move('auth/spiffe'), 'shop-web'],
  [move('auth/approle'), 'shop-web web'],
  [move('spiffe'), 'auth/spiffe/ shop-job shop-web web'],
  [remove('sys/auth/jwt'), 'shop-job'],
  [remove('flat/shop/key'), 'shop-web'],
  [write('flat/shop/key', { value: null }, 'replace'), ''],
  [write('flat/shop/key', { other: null }, 'replace'), 'shop-web'],
  [remove('pki/roles/service-shop-job'), 'shop-job'],
  [remove('sys/policies/acl/hosts-web'), 'shop-web web'],
  [remove('sys/services/shop-web'), ''],
  [write('sys/policies/acl/default', { policy: defaultPolicyText + rule('flat/shop/key', 'deny') }), 'shop-web'],
  [write('sys/policies/acl/default', { policy: rule('flat/shop/key', 'deny') }), 'shop-job shop-web web'],
  [write('auth/jwt/role/service-shop-job', { token_policies: [] }), 'shop-job'],
  [write('auth/spiffe/config', { audience: [] }), 'shop-web'],
  [write('sys/mounts/flat/tune', { options: { version: '2' } }), 'shop-web'],
  [write('sys/mounts/flat/tune', { description: 'a', max_lease_ttl: '1h' }), ''],
  [write('sys/mounts/auth/jwt/tune', { token_type: 'batch' }), 'shop-job'],
  [write('pki/issue/web', { common_name: 'a' }), ''],
  [write('pki/roles/service-shop-job', { ttl: '2h' }), ''],
  [write('pki/roles/service-shop-job', { ttl: '2h' }, 'replace'), 'shop-job'],
])('the impact of %j names "%s"', async (change, expected) => {
  expect(await listDependents(shop, change)).toBe(expected);
});

test('omits a need only if the same changes remove it', async () => {
  const check = (env: object) =>
    listDependents(shop, write('sys/services/shop-web', { ...web, env }), remove('flat/shop/key'));
  expect([await check({}), await check(web.env)]).toEqual(['', 'shop-web']);
});

test('names the services of a host group that loses its last working host', async () => {
  const admin = await createShop('hosts');
  const removeHost = (name: string) => write('sys/hosts/groups/web/remove', { name });
  const disable = (name: string) => write(`identity/entity/name/host-${name}`, { disabled: true });
  const host = await enrollHost(admin, 'one', []);
  await enrollHost(admin, 'two', []);
  await admin.write('sys/hosts/groups/web/invite', { name: 'invited' });
  await admin.write('sys/policies/acl/denied', {
    policy: rule('spiffe/*', 'deny') + rule('spiffe/role/hosts-web/mintjwt', 'deny'),
  });
  expect.soft(await listDependents(admin, disable('one'), disable('two'))).toBe('shop-web');
  expect(await listDependents(admin, removeHost('one'))).toBe('');
  expect(await listDependents(admin, removeHost('one'), removeHost('two'))).toBe('shop-web');
  await admin.write('identity/entity/name/host-two', { disabled: true });
  expect(await listDependents(admin, write('identity/entity/name/host-one', { policies: 'denied' }))).toBe('shop-web');
  expect(await listDependents(admin, removeHost('two'))).toBe('');
  expect(await listDependents(admin, removeHost('one'))).toBe('shop-web');
  await logInOnHost(host, 'web', 'shop-web');
  await admin.write('sys/hosts/groups/web/remove', { name: 'one' });
  await expect(logInOnHost(host, 'web', 'shop-web')).rejects.toThrow('403');
});

test("names a descendant's services, and none that the client cannot read", async () => {
  expect(await listDependents(root, remove('sys/namespaces/shop'))).toBe('shop-job shop-web web');
  const limited = await grantPolicy(
    shop,
    'limited',
    rule('sys/access/impact', 'update') + rule('flat/*', 'delete read'),
  );
  expect(await listDependents(limited, remove('flat/shop/key'))).toBe('');
});

test('the response to a move, a KV upgrade or an unmount names the dependents', async () => {
  const admin = await createShop('warned');
  const moved = await admin.write<string[]>('sys/remount', { from: 'auth/approle', to: 'auth/machines' }, 'warnings');
  expect(moved.join()).toContain('host group web, service shop-web');
  expect(await listDependents(admin, move('auth/machines', 'auth/approle'))).toBe('');
  const upgraded = await admin.write<string[]>('sys/mounts/flat/tune', { options: { version: '2' } }, 'warnings');
  expect(upgraded.join()).toContain('shop-web');
  expect((await admin.call('DELETE', 'sys/auth/jwt')).text).toContain('service shop-job');
  const limited = await grantPolicy(admin, 'limited', rule('sys/mounts/*', 'delete'));
  expect((await limited.call('DELETE', 'sys/mounts/pki')).text).toContain(': 1 not listed');
  expect(await admin.status('DELETE', 'sys/mounts/secret')).toBe(204);
});

test("a CA's move names its children, URLs, webhooks and rate limit exemptions", async () => {
  for (const path of ['ca', 'child']) await root.write(`sys/mounts/${path}`, { type: 'pki' });
  await root.write('child/config/rotation', { parent: 'ca' });
  await root.write('ca/config/urls', { ocsp_servers: [`${node.http}/v1/ca/ocsp`] });
  await root.write('sys/quotas/config', { rate_limit_exempt_paths: ['ca/ocsp'] });
  await root.write('sys/events/webhooks/ca', {
    url: 'https://127.0.0.1:1',
    path: 'ca',
    event_types: 'kv-v2/data-write',
    secret: `whsec_${'A'.repeat(44)}`,
  });
  const others = 'child/ sys/events/webhooks/ca sys/quotas/config';
  expect(await listDependents(root, move('ca'))).toBe(`ca/config/urls ${others}`);
  expect(await listDependents(root, remove('sys/mounts/ca'))).toBe(others);
});

test("an operator's quota follows a tenant's mount", async () => {
  const admin = await createKvTenant(root, 'limited');
  await root.write('sys/quotas/rate-limit/kv', { path: 'limited/kv', rate: 100 });
  await admin.write('sys/remount', { from: 'kv', to: 'other' });
  expect(await root.read('sys/quotas/rate-limit/kv', 'data.path')).toBe('limited/other/');
});
