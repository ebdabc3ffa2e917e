import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { exportJwk, generateAccountKey, signJws } from '@lockstep/engine-pki/acme/acme-client.fixture';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient, TestResponse } from '../../../support/test-client.ts';

let node: TestNode;
let root: TestClient;
let tenantCount = 0;
beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
});
afterAll(() => node.close());

const createTenant = (): Promise<TestClient> => createKvTenant(root, `team-${++tenantCount}`);
const setQuota = (tenant: TestClient, quota: { readonly [name: string]: number }) =>
  root.send('POST', `sys/quotas/namespace/${tenant.namespace}`, quota);

/** Sends 16 concurrent requests, and expects the rate quota to refuse some of them. */
async function flood(send: (index: number) => Promise<TestResponse>): Promise<void> {
  expect(await Promise.all(Array.from({ length: 16 }, (_, index) => send(index)))).toContainEqual(
    expect.objectContaining({ status: 429, text: expect.stringContaining('max_requests_per_second') }),
  );
}

const outsiders: { readonly [name: string]: (tenant: TestClient) => Promise<string> | string } = {
  'no token': () => '',
  'an invalid token': () => 'not-a-token',
  "another tenant's token": async () => (await createTenant()).token,
  "an ancestor's token without access": async () => (await root.createToken({ policies: ['default'] })).token,
  'a wrapping token': async (tenant) => {
    const { body } = await tenant.call('POST', 'sys/wrapping/wrap', {
      body: { a: 1 },
      headers: { 'x-vault-wrap-ttl': '1m' },
    });
    return String(getAt(body, 'wrap_info.token'));
  },
  'a token that is bound to another address': async (tenant) => {
    await tenant.write('auth/token/roles/bound', { token_bound_cidrs: '127.0.0.9/32' });
    return await tenant.write('auth/token/create/bound', {}, 'auth.client_token');
  },
  'the token of a disabled entity': async (tenant) => {
    await tenant.write('sys/auth/userpass', { type: 'userpass' });
    const { session, entityId } = await logInNewUser(tenant, 'ann');
    await tenant.write(`identity/entity/id/${entityId}`, { disabled: true });
    return session.token;
  },
};

it.each(Object.entries(outsiders))("serves a tenant's clients during a flood with %s", async (_, createToken) => {
  const tenant = await createTenant();
  const outsider = tenant.with({ token: await createToken(tenant) });
  await setQuota(tenant, { max_requests_per_second: 1 });
  // An engine's route, which a request worker may run, a public route, and a node-local route.
  const paths = ['kv/secret', 'sys/internal/ui/mounts', 'sys/login-failures'];
  await flood((index) => outsider.call('GET', paths[index % paths.length] ?? ''));
  expect(await tenant.status('GET', 'kv/secret')).toBe(200);
});

it("counts a tenant's requests to a node-local route as authenticated", async () => {
  const tenant = await createTenant();
  await setQuota(tenant, { max_requests_per_second: 1 });
  await flood(() => tenant.with({ token: '' }).call('GET', 'sys/login-failures'));
  expect(await tenant.status('GET', 'sys/login-failures')).toBe(200);
  await flood(() => tenant.call('GET', 'sys/login-failures'));
});

it('serves logins from other addresses during a flood of failed logins in a child namespace', async () => {
  const tenant = await createTenant();
  const child = await createKvTenant(tenant, 'dev');
  await child.write('sys/auth/userpass', { type: 'userpass' });
  await logInNewUser(child, 'ann');
  await setQuota(tenant, { max_requests_per_second: 1 });
  const logIn = (user: string, localAddress: string) =>
    node.call('POST', `${child.namespace}auth/userpass/login/${user}`, {
      token: '',
      body: { password: 'correct horse' },
      localAddress,
    });
  await flood(() => logIn('nobody', '127.0.0.2'));
  expect((await logIn('ann', '127.0.0.3')).status).toBe(200);
});

it('bounds the unauthenticated requests of all addresses together', async () => {
  const tenant = await createTenant();
  await setQuota(tenant, { max_requests_per_second: 1 });
  const path = `${tenant.namespace}kv/secret`;
  await flood((index) => node.call('GET', path, { token: '', localAddress: `127.0.1.${index + 1}` }));
  expect(await tenant.status('GET', 'kv/secret')).toBe(200);
});

it("lets an ancestor revoke the token of a client that uses up the tenant's rate", async () => {
  const tenant = await createTenant();
  await setQuota(tenant, { max_requests_per_second: 1 });
  await flood(() => tenant.call('GET', 'kv/secret'));
  expect((await root.call('POST', 'auth/token/revoke', { body: { token: tenant.token } })).status).toBe(204);
});

const readUsage = (tenant: TestClient, name: string): Promise<unknown> =>
  tenant.read('sys/quotas/usage', `data.usage.${name}`);

const secret = { value: 'x'.repeat(800) };

/** Sets a storage quota that leaves room for one `secret`. */
async function limitStorage(tenant: TestClient): Promise<number> {
  const limit = Number(await readUsage(tenant, 'storage_bytes')) + 1_000;
  await setQuota(tenant, { max_storage_bytes: limit });
  return limit;
}

it("stores a tenant's secrets after failed LDAP logins with arbitrary names", async () => {
  // Replies to a bind request with `invalidCredentials` (RFC 4511, section 4.2.2).
  await using directory = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .once('data', (bind: Buffer) =>
        socket.end(Buffer.from([0x30, 12, 2, 1, bind.readUInt8(4), 0x61, 7, 10, 1, 49, 4, 0, 4, 0])),
      ),
  ).listen(0, '127.0.0.1');
  await once(directory, 'listening');
  const address = `127.0.0.1:${(directory.address() as AddressInfo).port}`;
  const tenant = await createTenant();
  await root.write(`sys/config/namespace-access/${tenant.namespace}`, { allowed_addresses: address });
  await tenant.write('sys/auth/ldap', { type: 'ldap' });
  await tenant.write('auth/ldap/config', { url: `ldap://${address}`, userdn: 'dc=test' });
  await limitStorage(tenant);
  for (let index = 0; index < 10; index++) {
    const { text } = await tenant
      .with({ token: '' })
      .call('POST', `auth/ldap/login/nobody-${index}`, { body: { password: 'guess' } });
    expect(text).toContain('invalid username or password');
  }
  expect(await tenant.status('POST', 'kv/new', { body: secret })).toBe(204);
  expect(await readUsage(tenant, 'unauthenticated_storage_bytes')).toBeGreaterThan(200);
});

it("bounds ACME accounts apart from a tenant's other storage", async () => {
  const tenant = await createTenant();
  const mountUrl = `https://pki.test/v1/${tenant.namespace}pki`;
  await tenant.write('sys/mounts/pki', { type: 'pki' });
  await tenant.write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec' });
  await tenant.write('pki/config/cluster', { path: mountUrl });
  await tenant.write('pki/config/acme', { enabled: true });
  const limit = await limitStorage(tenant);
  const register = async (): Promise<number> => {
    const { headers } = await tenant.call('GET', 'pki/acme/new-nonce', { token: '' });
    const key = generateAccountKey();
    const nonce = headers['replay-nonce'];
    const url = `${mountUrl}/acme/new-account`;
    const body = signJws({ alg: 'ES256', nonce, url, jwk: exportJwk(key) }, {}, key);
    return await tenant.with({ token: '' }).status('POST', 'pki/acme/new-account', { body });
  };
  const statuses: number[] = [];
  while (statuses.length < 30 && !statuses.includes(429)) statuses.push(await register());
  expect(new Set(statuses)).toEqual(new Set([201, 429]));
  expect(await tenant.status('POST', 'kv/new', { body: secret })).toBe(204);
  expect(await tenant.status('POST', 'kv/second', { body: secret })).toBe(429);
  expect(await readUsage(tenant, 'unauthenticated_storage_bytes')).toBeLessThanOrEqual(limit);
  await tenant.send('DELETE', 'sys/mounts/pki');
  await expect.poll(() => readUsage(tenant, 'unauthenticated_storage_bytes')).toBeUndefined();
});
