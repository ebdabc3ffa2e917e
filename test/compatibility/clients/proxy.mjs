// Tests `bao proxy` and `vault proxy`: request forwarding with auto-auth, caching of tokens and leases, and cache
// eviction on revocation.
import assert from 'node:assert/strict';
import { appRoleConfig, buildAutoAuthConfig, getProgramVersion, withDaemon } from './daemon.mjs';
import { callApi, runCheck, eventually, readFixture, sendRequest } from './checks.mjs';

const socketPath = 'proxy.sock';
const proxied = (method, path, body, headers = {}) => sendRequest(method, path, body, { socketPath, headers });
const config = {
  auto_auth: buildAutoAuthConfig({ type: 'approle', config: appRoleConfig }, 'token'),
  api_proxy: { use_auto_auth_token: true },
  cache: {},
  listener: [{ type: 'unix', address: socketPath, tls_disable: true }],
};

/** Sends a request twice and returns the body. The second response must come from the cache. */
async function cached(request) {
  const first = await request();
  const second = await request();
  assert.deepEqual([first.status, first.headers['x-cache'], second.headers['x-cache']], [200, 'MISS', 'HIT']);
  assert.deepEqual(second.body, first.body);
  return first.body;
}

console.log('version', getProgramVersion());
await withDaemon('proxy', config, async () => {
  await runCheck('reads with the auto-auth token', () =>
    eventually(async () => assert.equal((await proxied('GET', 'kv2/data/app')).body.data.data.password, 'two')),
  );
  await runCheck('a static secret is not cached', async () => {
    for (const value of ['a', 'b']) {
      await callApi('PUT', 'kv1/proxy', { value });
      assert.equal((await proxied('GET', 'kv1/proxy')).body.data.value, value);
    }
  });
  await runCheck('errors pass through', async () => {
    assert.equal((await proxied('GET', 'sys/mounts')).status, 403);
    assert.equal((await proxied('GET', 'kv1/missing')).status, 404);
  });
  await runCheck('a login is cached until its token is revoked', async () => {
    const login = () => proxied('PUT', 'auth/userpass/login/ann', { password: readFixture('password') });
    const token = (await cached(login)).auth.client_token;
    assert.equal((await proxied('PUT', 'auth/token/revoke-self', {}, { 'X-Vault-Token': token })).status, 204);
    await eventually(async () => assert.notEqual((await login()).body.auth.client_token, token));
  });
  await runCheck('database lease is cached and renewed until it is revoked', async () => {
    const credentials = () => proxied('GET', 'database/creds/app');
    const { lease_id } = await cached(credentials);
    await eventually(async () =>
      assert.ok((await callApi('PUT', 'sys/leases/lookup', { lease_id })).data.last_renewal),
    );
    assert.equal((await proxied('PUT', 'sys/leases/revoke', { lease_id })).status, 204);
    await eventually(async () => {
      const { status, body } = await credentials();
      assert.ok(status === 200 && body.lease_id !== lease_id);
    });
  });
});
