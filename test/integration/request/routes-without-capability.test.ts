import { afterAll, describe, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { createKvTenant, grantPolicy } from '../../support/tenants.fixture.ts';
import type { TestClient } from '../../support/test-client.ts';
import { rule } from '../workloads/services/team.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
const root = node.client;
const outsider = (await createKvTenant(root, 'other')).with({ namespace: '' });
await root.write('sys/policy/reader', { policy: rule('sys/policy/default', 'read') });
const createToken = (fields: object = {}): Promise<TestClient> => root.createToken({ policies: ['reader'], ...fields });

describe.each([
  ['LIST', 'sys/services', 'sys/services/'],
  ['LIST', 'sys/teams', 'sys/teams/'],
  ['GET', 'sys/service-health', 'sys/service-health'],
  ['GET', 'sys/service-health/', 'sys/services/*'],
  ['GET', 'sys/history/?path=sys/policy/default', 'sys/history'],
  ['LIST', 'sys/access-requests', 'sys/access-requests/'],
  ['GET', 'sys/access-requests/a', 'sys/access-requests/*'],
  ['POST', 'sys/access-requests/a/end', 'sys/access-requests/+/end'],
  ['POST', 'sys/revalidate', 'sys/revalidate'],
  ['POST', 'sys/hosts/self/deliver', 'sys/hosts/self'],
])('%s %s', (method, path, deniedPath) => {
  const send = (session: TestClient): Promise<number> =>
    session.status(method, path, { body: method === 'POST' ? { holders: [] } : undefined });

  test('serves one of three concurrent requests of a token with one use', async () => {
    const expected = await send(await createToken());
    expect([200, 404]).toContain(expected);
    const once = await createToken({ num_uses: 1 });
    expect((await Promise.all([once, once, once].map(send))).filter((status) => status !== 403)).toEqual([expected]);
  });

  test(`refuses another address, another tenant, and a token that is denied ${deniedPath}`, async () => {
    const bound = await createToken({ bound_cidrs: '127.0.0.2/32' });
    const denied = await grantPolicy(root, 'denied', rule('sys/policy/default', 'read') + rule(deniedPath, 'deny'));
    expect(await Promise.all([bound, outsider, denied].map(send))).toEqual([403, 403, 403]);
  });
});

// OpenBao has the same results, except that it lacks the console's session.
test.each([
  ['GET', 'cubbyhole/a?help=1', 1],
  ['GET', 'sys/internal/ui/mounts', 0],
  ['GET', 'sys/internal/ui/mounts/cubbyhole/a', 0],
  ['GET', 'sys/internal/ui/namespaces', 0],
  ['GET', 'sys/internal/specs/openapi', 0],
  ['POST', 'sys/wrapping/lookup', 0],
  ['POST', 'sys/console/session', 0],
])('%s %s spends %i uses', async (method, path, uses) => {
  const once = await createToken({ num_uses: 1 });
  await once.status(method, path);
  expect(await once.status('GET', 'sys/policy/default')).toBe(uses === 0 ? 200 : 403);
});

test('a rule that denies sys/ does not deny the help of another path', async () => {
  const denied = await grantPolicy(root, 'no-system', rule('sys/*', 'deny'));
  expect(await denied.status('GET', 'cubbyhole/a?help=1')).toBe(200);
});

describe('a wrapped response', () => {
  const wrap = { 'x-vault-wrap-ttl': '700h' };

  test.each([
    ['GET', 'service-health', undefined],
    ['LIST', 'access-requests', undefined],
    ['POST', 'revalidate', { holders: [] }],
  ])('of %s sys/%s uses no quota of a namespace in which the token has no access', async (method, name, body) => {
    const tenant = await createKvTenant(root, name);
    await root.write(`sys/quotas/namespace/${name}`, { max_tokens: 3 });
    const otherClient = (await root.createToken({ policies: ['default'] })).with({ namespace: name });
    expect(await otherClient.status('POST', 'sys/wrapping/wrap', { body: { key: 'value' } })).toBe(403);
    for (let count = 0; count < 3; count++) await otherClient.call(method, `sys/${name}`, { body, headers: wrap });
    expect(await tenant.status('POST', 'auth/token/create', { body: {} })).toBe(200);
  });
});
