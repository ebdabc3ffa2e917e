// Lease count quotas on auth mounts. Only Vault Enterprise has them, so the expected values come from its
// documentation.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { getAt } from '../../support/get-at.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

/** Mounts AppRole with the roles `ci` and `web`, and returns a function that logs in with a role. */
async function mountAppRole(mount: string, settings = {}) {
  await node.data('POST', `sys/auth/${mount}`, { type: 'approle' });
  for (const role of ['ci', 'web']) {
    const fields = { bind_secret_id: false, token_bound_cidrs: '127.0.0.0/8', token_ttl: '1h', ...settings };
    await node.data('POST', `auth/${mount}/role/${role}`, fields);
    await node.data('POST', `auth/${mount}/role/${role}/role-id`, { role_id: role });
  }
  return (role: string) => node.call('POST', `auth/${mount}/login`, { token: '', body: { role_id: role } });
}

const setQuota = (name: string, body: { readonly [name: string]: unknown }) =>
  node.call('POST', `sys/quotas/lease-count/${name}`, { body });

test("a role's quota limits only that role, also under concurrent logins, until a token is revoked", async () => {
  const logIn = await mountAppRole('a');
  await setQuota('a', { path: 'auth/a', role: 'CI', max_leases: 2 });
  expect(await node.data('GET', 'sys/quotas/lease-count/a')).toMatchObject({ path: 'auth/a/', role: 'CI' });
  const logins = await Promise.all(Array.from({ length: 6 }, () => logIn('ci')));
  expect(logins.map(({ status }) => status).toSorted((a, b) => a - b)).toEqual([200, 200, 429, 429, 429, 429]);
  for (let count = 0; count < 3; count++) expect((await logIn('web')).status).toBe(200);
  const token = getAt(logins.find(({ status }) => status === 200)?.body, 'auth.client_token');
  await node.data('POST', 'auth/token/revoke', { token });
  expect([(await logIn('ci')).status, (await logIn('ci')).status]).toEqual([200, 429]);
});

test("a mount's quota covers the roles that have none, until their tokens expire", async () => {
  const logIn = await mountAppRole('b');
  await setQuota('b', { path: 'auth/b', max_leases: 1 });
  await setQuota('b-ci', { path: 'auth/b', role: 'ci', max_leases: 2 });
  const statuses: number[] = [];
  for (const role of ['ci', 'ci', 'ci', 'web', 'web']) statuses.push((await logIn(role)).status);
  expect(statuses).toEqual([200, 200, 429, 200, 429]);
  node.advance(3_700_000);
  await expect.poll(async () => (await logIn('web')).status).toBe(200);
});

test('batch tokens are not counted', async () => {
  const logIn = await mountAppRole('c', { token_type: 'batch' });
  await setQuota('c', { path: 'auth/c', role: 'ci', max_leases: 1 });
  expect([(await logIn('ci')).status, (await logIn('ci')).status]).toEqual([200, 200]);
});

test('a refused login keeps its secret ID', async () => {
  await mountAppRole('e', { bind_secret_id: true, secret_id_num_uses: 2 });
  await setQuota('e', { path: 'auth/e', max_leases: 1 });
  const { secret_id } = await node.data('POST', 'auth/e/role/ci/secret-id', {});
  const logIn = () => node.call('POST', 'auth/e/login', { token: '', body: { role_id: 'ci', secret_id } });
  const token = getAt((await logIn()).body, 'auth.client_token');
  expect((await logIn()).status).toBe(429);
  await node.data('POST', 'auth/token/revoke-orphan', { token });
  expect((await logIn()).status).toBe(200);
});

test('a role has one quota, whatever its case', async () => {
  await mountAppRole('f');
  await setQuota('f', { path: 'auth/f', role: 'ci', max_leases: 9 });
  expect((await setQuota('f-2', { path: 'auth/f', role: 'CI', max_leases: 1 })).text).toContain('similar properties');
});

test('a role needs an auth mount that has roles', async () => {
  await node.data('POST', 'sys/auth/userpass', { type: 'userpass' });
  for (const path of ['', 'auth/userpass/'])
    expect((await setQuota('d', { path, role: 'ci', max_leases: 1 })).text).toContain('role-based quotas');
});
