import { generateKeyPairSync } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { generateRootRequestsPerMinute } from '@lockstep/server/node/routes/authorize-node-request';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({
    change: (config) => ({ ...config, http: { ...config.http, allowsUnauthenticatedGenerateRoot: true } }),
  });
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv-v1' } });
});
afterAll(() => node.close());

test('rate-limits a client only on the quota’s path', async () => {
  await node.call('POST', 'sys/quotas/rate-limit/few', { body: { rate: 2, interval: '1h', path: 'secret/' } });
  expect((await node.call('GET', 'sys/quotas/rate-limit/few')).body['data']).toMatchObject({ rate: 2, interval: 3600 });
  const statuses: number[] = [];
  for (let n = 0; n < 4; n++) statuses.push((await node.call('GET', 'secret/none')).status);
  expect(statuses).toEqual([404, 404, 429, 429]);
  expect((await node.call('GET', 'sys/mounts')).status).toBe(200);
  await node.call('DELETE', 'sys/quotas/rate-limit/few');
  expect((await node.call('GET', 'secret/none')).status).toBe(404);
});

test('rate-limits logins only for the quota’s role', async () => {
  await node.call('POST', 'sys/auth/approle', { body: { type: 'approle' } });
  const ids: string[] = [];
  for (const name of ['busy', 'calm']) {
    await node.call('POST', `auth/approle/role/${name}`, {
      body: { bind_secret_id: false, token_bound_cidrs: '127.0.0.1/32' },
    });
    const { body } = await node.call('GET', `auth/approle/role/${name}/role-id`);
    ids.push((body['data'] as { readonly role_id: string }).role_id);
  }
  const quota = { rate: 1, interval: '1h', path: 'auth/approle/', role: 'busy' };
  expect((await node.call('POST', 'sys/quotas/rate-limit/busy', { body: quota })).status).toBe(204);
  const [busy, calm] = ids;
  const statuses: number[] = [];
  for (const id of [busy, busy, calm, calm])
    statuses.push((await node.call('POST', 'auth/approle/login', { token: '', body: { role_id: id } })).status);
  expect(statuses).toEqual([200, 429, 200, 200]);
  await node.call('POST', 'auth/approle/role/busy/role-id', { body: { role_id: '123' } });
  expect((await node.call('POST', 'auth/approle/login', { token: '', body: { role_id: 123 } })).status).toBe(429);
});

test.each([
  ['aws', 'role'],
  ['cert', 'name'],
  ['kubernetes', 'role'],
])('takes the role of a %s login from its %s field', async (type, field) => {
  await node.call('POST', `sys/auth/${type}`, { body: { type } });
  const quota = { rate: 1, interval: '1h', path: `auth/${type}/`, role: 'web' };
  expect((await node.call('POST', `sys/quotas/rate-limit/${type}`, { body: quota })).status).toBe(204);
  const statuses: number[] = [];
  for (const role of ['web', 'web', 'other'])
    statuses.push((await node.call('POST', `auth/${type}/login`, { token: '', body: { [field]: role } })).status);
  expect(statuses.map((status) => status === 429)).toEqual([false, true, false]);
});

test('rejects a role quota on an auth method whose logins have no role', async () => {
  await node.call('POST', 'sys/auth/userpass', { body: { type: 'userpass' } });
  const body = { rate: 1, path: 'auth/userpass/', role: 'web' };
  const { status, text } = await node.call('POST', 'sys/quotas/rate-limit/userpass', { body });
  expect([status, text]).toEqual([400, expect.stringContaining('does not support use with role-based quotas')]);
});

test('counts logins that use the default role or a different letter case', async () => {
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const jwt_validation_pubkeys = [publicKey.export({ type: 'spki', format: 'pem' })];
  await node.call('POST', 'sys/auth/jwt', { body: { type: 'jwt' } });
  const config = { jwt_validation_pubkeys, default_role: 'web' };
  expect((await node.call('POST', 'auth/jwt/config', { body: config })).status).toBe(204);
  const quota = { rate: 1, interval: '1h', path: 'auth/jwt/', role: 'web' };
  expect((await node.call('POST', 'sys/quotas/rate-limit/web', { body: quota })).status).toBe(204);
  const statuses: number[] = [];
  for (const role of [{}, {}, { role: 'WEB' }, { role: 'other' }])
    statuses.push((await node.call('POST', 'auth/jwt/login', { token: '', body: { jwt: 'x', ...role } })).status);
  expect(statuses).toEqual([400, 429, 429, 400]);
});

test('counts node-local requests', async () => {
  await node.call('POST', 'sys/quotas/rate-limit/leader', { body: { rate: 1, interval: '1h', path: 'sys/leader' } });
  const statuses: number[] = [];
  for (const path of ['leader', 'leader', 'seal-status']) statuses.push((await node.call('GET', `sys/${path}`)).status);
  expect(statuses).toEqual([200, 429, 200]);
});

test('rate-limits unauthenticated generate-root requests', async () => {
  const requests = Array.from({ length: generateRootRequestsPerMinute + 5 }, async () => {
    const body = { nonce: 'x', key: 'y' };
    return (await node.call('PUT', 'sys/generate-root/update', { token: '', body })).status;
  });
  const statuses = await Promise.all(requests);
  expect(statuses.filter((status) => status === 429).length).toBeGreaterThanOrEqual(5);
  expect((await node.call('GET', 'sys/generate-root-token/attempt')).status).toBe(200);
});

test('paths that are exempt are not counted', async () => {
  await node.call('POST', 'sys/quotas/config', { body: { rate_limit_exempt_paths: ['secret/free'] } });
  await node.call('POST', 'sys/quotas/rate-limit/one', { body: { rate: 1, interval: '1h', path: 'secret/' } });
  const statuses: number[] = [];
  for (const name of ['free/a', 'free/b', 'a', 'b']) statuses.push((await node.call('GET', `secret/${name}`)).status);
  expect(statuses).toEqual([404, 404, 404, 429]);
});

test.each([
  [{ rate: 0 }, "'rate' is invalid"],
  [{ rate: 'x' }, "'rate' is invalid"],
  [{ path: 'secret/' }, "'rate' is invalid"],
  [{ rate: 1, path: 'nowhere/' }, 'invalid mount path'],
  [{ rate: 1, path: 'secret/', role: 'web' }, 'is not a valid auth method'],
])('rejects the quota %j', async (body, message) => {
  const response = await node.call('POST', 'sys/quotas/rate-limit/bad', { body });
  expect([response.status, response.text]).toEqual([400, expect.stringContaining(message)]);
});
