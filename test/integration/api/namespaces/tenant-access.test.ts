import { certificate, listenTls, sendJson } from '@lockstep/auth/signed-token/tls-server.fixture';
import {
  type DatabaseTestServer,
  databaseTestServers,
} from '@lockstep/engine-database/test-servers/real-databases.fixture';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { FakeExternalSystem, getExternalSystemPlugin } from '../leases/interrupted/external-system.fixture.ts';

let node: TestNode;
let postgresql: DatabaseTestServer;
beforeAll(async () => {
  const environment = { KUBERNETES_SERVICE_HOST: '127.0.0.1' };
  const databasePlugins = [getExternalSystemPlugin()];
  node = await startTestNode({ change: (config) => ({ ...config, environment, databasePlugins }) });
  postgresql = (await databaseTestServers['PostgreSQL']?.()) ?? expect.unreachable();
});
afterAll(async () => {
  await node.close();
  await postgresql.stop();
});

type Body = { readonly [name: string]: unknown };
const accessPath = 'sys/config/namespace-access';
const post = (path: string, body: Body = {}) => node.call('POST', path, { body });
const read = async (path: string) => (await node.call('GET', path)).body['data'];

async function write(path: string, body: Body = {}): Promise<void> {
  const { status, text } = await post(path, body);
  expect(status, text).toBeLessThan(300);
}

it('lets a tenant use a database only while its address is allowed', async () => {
  await write('sys/namespaces/shop');
  await write('shop/sys/namespaces/dev');
  await write('shop/dev/sys/mounts/db', { type: 'database' });
  const connection = { ...postgresql.connection(postgresql.port), allowed_roles: '*' };
  const denied = `this namespace may not connect to 127.0.0.1:${postgresql.port};`;
  // The loopback address belongs to a member, so it needs an entry of its own.
  for (const allowed_addresses of [undefined, '127.0.0.0/8', '127.0.0.1:1']) {
    await write(`${accessPath}/shop`, { allowed_addresses });
    const response = await post('shop/dev/db/config/main', connection);
    expect(response).toMatchObject({ status: 400, text: expect.stringContaining(denied) });
  }
  await write(`${accessPath}/shop`, { allowed_addresses: `127.0.0.1:${postgresql.port}` });
  await write('shop/dev/db/config/main', connection);
  await write('shop/dev/db/roles/web', { db_name: 'main', creation_statements: [postgresql.creationStatement] });
  const { lease_id } = (await node.call('GET', 'shop/dev/db/creds/web')).body;
  expect(await postgresql.listAccounts()).toHaveLength(1);
  await write('shop/dev/sys/leases/revoke', { lease_id, sync: true });

  await write(`${accessPath}/shop/dev`, { denied_addresses: '127.0.0.0/8' });
  expect((await node.call('GET', 'shop/dev/db/creds/web')).text).toContain(denied);
  expect((await post('shop/dev/db/try/main/web')).text).toContain(denied);
  expect(await postgresql.listAccounts()).toEqual([]);
  for (const path of ['creds/web', 'try/main/web'])
    expect((await node.call('GET', `shop/dev/sys/leases/lookup/db/${path}?list=true`)).status).toBe(404);
  await waitUntil(async () =>
    /^lockstep_circuit_breakers_open(\{.*\})? 1$/m.test((await node.call('GET', 'sys/metrics?format=prometheus')).text),
  );
});

it('checks HTTPS requests, and still verifies the server', async () => {
  let requests = 0;
  const server = await listenTls(async (_, response) => {
    requests++;
    sendJson(response, 200, { issuer: server.url, jwks_uri: `${server.url}/keys`, keys: [] });
  });
  onTestFinished(server.close);
  await write('sys/namespaces/web');
  const config = { oidc_discovery_url: server.url, oidc_discovery_ca_pem: certificate };
  for (const namespace of ['', 'web/']) await write(`${namespace}sys/auth/jwt`, { type: 'jwt' });
  await write('auth/jwt/config', config);
  requests = 0;
  expect((await post('web/auth/jwt/config', config)).text).toContain('this namespace may not connect to 127.0.0.1:');
  await write(`${accessPath}/web`, { allowed_addresses: '127.0.0.1' });
  expect((await post('web/auth/jwt/config', { oidc_discovery_url: server.url })).text).toContain('SELF_SIGNED_CERT');
  expect(requests).toBe(0);
  await write('web/auth/jwt/config', config);
  expect(requests).toBeGreaterThan(0);
});

it("does not give a tenant the node's pod", async () => {
  await write('sys/namespaces/pods');
  for (const namespace of ['', 'pods/']) await write(`${namespace}sys/auth/kubernetes`, { type: 'kubernetes' });
  await write('auth/kubernetes/config');
  expect((await post('pods/auth/kubernetes/config')).text).toContain('only the root namespace may use');
});

it('inherits the nearest settings, which only the root namespace can change', async () => {
  await write('sys/namespaces/a');
  await write('a/sys/namespaces/b');
  const builtIn = { allowed_addresses: ['0.0.0.0/0', '::/0'], denied_addresses: [], plugins: [], inherited: true };
  expect(await read(`${accessPath}/a/b`)).toEqual(builtIn);
  await write(accessPath, { denied_addresses: '127.0.0.9' });
  await write(`${accessPath}/a`, { allowed_addresses: [] });
  const changed = { ...builtIn, allowed_addresses: [], denied_addresses: ['127.0.0.9'] };
  expect(await read(`${accessPath}/a/b`)).toEqual(changed);
  expect(await read(`${accessPath}/a`)).toEqual({ ...changed, inherited: false });
  for (const path of [`${accessPath}/a`, accessPath]) await node.call('DELETE', path);
  expect(await read(`${accessPath}/a/b`)).toEqual(builtIn);

  for (const path of [accessPath, `${accessPath}/b`])
    expect((await post(`a/${path}`, { allowed_addresses: '127.0.0.1' })).status).toBe(400);
  expect((await post(`${accessPath}/missing`)).status).toBe(404);
  expect((await post(accessPath, { allowed_addresses: 'localhost' })).text).toContain('allowed_addresses has');
  expect(await read(`${accessPath}/a/b`)).toEqual(builtIn);
});

it('runs a plugin only for a namespace that has a grant', async () => {
  const system = new FakeExternalSystem();
  const connection = { plugin_name: 'outside', address: await system.start(), allowed_roles: '*' };
  onTestFinished(() => system.stop());
  await write('sys/namespaces/plugged');
  await write('plugged/sys/mounts/db', { type: 'database' });
  expect((await post('plugged/db/config/main', connection)).text).toContain('plugin not found in the catalog');
  await write(`${accessPath}/plugged`, { plugins: 'outside' });
  await write('plugged/db/config/main', connection);
  await write('plugged/db/roles/web', { db_name: 'main', creation_statements: ['create'], default_ttl: '1m' });
  expect((await node.call('GET', 'plugged/db/creds/web')).status).toBe(200);
  expect(system.accounts.size).toBe(1);
  node.advance(120_000);
  await waitUntil(async () => system.accounts.size === 0);
  await node.call('DELETE', `${accessPath}/plugged`);
  expect((await node.call('GET', 'plugged/db/creds/web')).text).toContain('plugin not found in the catalog');
});

it("puts the namespace's path in the issuer of identity tokens", async () => {
  await write('sys/namespaces/ids');
  const discovery = await node.call('GET', 'ids/identity/oidc/.well-known/openid-configuration', { token: '' });
  expect(discovery.body).toMatchObject({
    issuer: expect.stringMatching(/\/v1\/ids\/identity\/oidc$/),
    jwks_uri: expect.stringMatching(/\/v1\/ids\/identity\/oidc\/.well-known\/keys$/),
  });
});
