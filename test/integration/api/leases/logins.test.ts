import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { tokenReviewLimits } from '@lockstep/auth/kubernetes/authenticate-account';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import type { TestCallOptions } from '../../../support/test-client.ts';
import { waitTimeoutMs, waitUntil } from '../../../support/wait.ts';

// Tests that an auth method issues and renews login tokens, and that disabling it revokes them.
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/auth/approle', { body: { type: 'approle' } });
  await node.call('POST', 'auth/approle/role/web', { body: { token_ttl: '1h', token_policies: 'web' } });
});
afterAll(() => node.close());

interface Auth {
  readonly client_token: string;
  readonly lease_duration: number;
  readonly policies: readonly string[];
}

async function fetchData(
  method: string,
  path: string,
  call: TestCallOptions = {},
): Promise<{ readonly [name: string]: unknown }> {
  return (await node.call(method, path, call)).body['data'] as { readonly [name: string]: unknown };
}

async function logIn(call: Pick<TestCallOptions, 'token'> = { token: '' }): Promise<Auth> {
  const { role_id } = await fetchData('GET', 'auth/approle/role/web/role-id');
  const { secret_id } = await fetchData('POST', 'auth/approle/role/web/secret-id', { body: {} });
  const response = await node.call('POST', 'auth/approle/login', { ...call, body: { role_id, secret_id } });
  expect([response.status, response.text]).toEqual([200, expect.any(String)]);
  return response.body['auth'] as Auth;
}

test('a login returns a token with the policies and TTL of its role', async () => {
  const auth = await logIn();
  expect(auth).toMatchObject({ lease_duration: 3600, policies: ['default', 'web'], renewable: true });
  expect(await fetchData('GET', 'auth/token/lookup-self', { token: auth.client_token })).toMatchObject({
    path: 'auth/approle/login',
    display_name: 'approle',
    orphan: true,
  });
});

test('a login succeeds with an invalid token in its header', async () => {
  expect((await logIn({ token: 'hvs.gone' })).policies).toContain('web');
});

test('concurrent logins to one role with different secret id metadata all succeed', async () => {
  await node.call('POST', 'auth/approle/role/fleet', { body: { role_id: 'fleet', token_policies: 'default' } });
  const logInAndWrite = async (service: number): Promise<readonly unknown[]> => {
    const metadata = JSON.stringify({ service: `${service}` });
    const { secret_id } = await fetchData('POST', 'auth/approle/role/fleet/secret-id', { body: { metadata } });
    const response = await node.call('POST', 'auth/approle/login', {
      token: '',
      body: { role_id: 'fleet', secret_id },
    });
    const { client_token: token } = (response.body['auth'] ?? {}) as Auth;
    const stored = await node.call('POST', 'cubbyhole/mine', {
      ...(token === undefined ? {} : { token }),
      body: { a: 1 },
    });
    return [response.status, stored.status];
  };
  const responses = await Promise.all(Array.from({ length: 64 }, async (_, service) => await logInAndWrite(service)));
  expect(responses.filter(([login, write]) => login !== 200 || write !== 204)).toEqual([]);
});

test('a renewal uses the current role and fails if the role was deleted', async () => {
  const { client_token: token } = await logIn();
  await node.call('POST', 'auth/approle/role/web', { body: { token_ttl: '30m' } });
  const renewed = await node.call('POST', 'auth/token/renew-self', { token, body: {} });
  expect(renewed.body['auth']).toMatchObject({ lease_duration: 1800 });
  await node.call('POST', 'auth/approle/role/other', { body: { token_ttl: '1h' } });
  await node.call('DELETE', 'auth/approle/role/web');
  expect((await node.call('POST', 'auth/token/renew-self', { token, body: {} })).status).toBeGreaterThanOrEqual(400);
  await node.call('POST', 'auth/approle/role/web', { body: { token_ttl: '1h', token_policies: 'web' } });
});

test('disabling an auth method immediately invalidates its tokens and their children', async () => {
  await node.call('POST', 'sys/auth/gone', { body: { type: 'approle' } });
  await node.call('POST', 'auth/gone/role/web', { body: { token_policies: 'issuer' } });
  const policy = 'path "auth/token/create" { capabilities = ["update"] }';
  await node.call('POST', 'sys/policies/acl/issuer', { body: { policy } });
  const { role_id } = await fetchData('GET', 'auth/gone/role/web/role-id');
  const { secret_id } = await fetchData('POST', 'auth/gone/role/web/secret-id', { body: {} });
  const response = await node.call('POST', 'auth/gone/login', { token: '', body: { role_id, secret_id } });
  const { client_token: token } = response.body['auth'] as Auth;
  const created = await node.call('POST', 'auth/token/create', { token, body: {} });
  const { client_token: child } = created.body['auth'] as Auth;
  const lookupStatuses = async (): Promise<readonly number[]> =>
    await Promise.all(
      [token, child].map(async (item) => (await node.call('GET', 'auth/token/lookup-self', { token: item })).status),
    );
  expect(await lookupStatuses()).toEqual([200, 200]);
  expect((await node.call('DELETE', 'sys/auth/gone')).status).toBe(204);
  expect(await lookupStatuses()).toEqual([403, 403]);
  expect((await node.call('POST', 'sys/auth/gone', { body: { type: 'approle' } })).status).toBe(204);
  expect(await lookupStatuses()).toEqual([403, 403]);
  await waitUntil(
    async () => (await node.call('POST', 'auth/token/lookup', { body: { token: child } })).status === 403,
  );
});

test.each([
  ['POST', 'sys/leases/revoke-prefix/auth/own'],
  ['DELETE', 'sys/auth/own'],
])('%s %s succeeds even if it revokes the calling token', async (method, path) => {
  await node.call('POST', 'sys/auth/own', { body: { type: 'approle' } });
  const ids = { role_id: 'own', bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' };
  await node.call('POST', 'auth/own/role/web', { body: { ...ids, token_policies: 'ender' } });
  const policy = 'path "sys/*" { capabilities = ["update", "delete", "sudo"] }';
  await node.call('POST', 'sys/policies/acl/ender', { body: { policy } });
  const response = await node.call('POST', 'auth/own/login', { token: '', body: { role_id: 'own' } });
  const { client_token: token } = response.body['auth'] as Auth;
  expect((await node.call(method, path, { token })).status).toBe(204);
  expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(403);
});

test('a hung Kubernetes API server blocks only Kubernetes logins', async () => {
  const api = await startApiServer(() => Date.now());
  const jwt = await api.accounts.token('shop/web');
  await node.call('POST', 'sys/auth/kubernetes', { body: { type: 'kubernetes' } });
  const reviewer = await api.accounts.token('kube-system/reviewer');
  const config = { kubernetes_host: api.url, kubernetes_ca_cert: certificate, token_reviewer_jwt: reviewer };
  await node.call('POST', 'auth/kubernetes/config', { body: config });
  const role = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
  await node.call('POST', 'auth/kubernetes/role/web', { body: role });
  const logInAsPod = async (): Promise<number> =>
    (await node.call('POST', 'auth/kubernetes/login', { token: '', body: { role: 'web', jwt } })).status;
  expect(await logInAsPod()).toBe(200);

  api.hang();
  // On a busy machine, the first reviews would time out before the last ones have connected.
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  using _timeouts = vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => timeout(Math.max(ms, waitTimeoutMs)));
  const before = api.requestedPaths.length;
  let ended = 0;
  const startLogin = async (): Promise<number> => {
    const status = await logInAsPod();
    ended += 1;
    return status;
  };
  const waiting = Array.from({ length: tokenReviewLimits.inFlightMax }, startLogin);
  await waitUntil(async () => api.requestedPaths.length === before + tokenReviewLimits.inFlightMax);
  waiting.push(...Array.from({ length: 10 }, startLogin));
  expect((await logIn()).policies).toContain('web');
  expect((await node.call('GET', 'auth/kubernetes/role/web')).status).toBe(200);
  expect(ended).toBe(0);
  expect(api.requestedPaths).toHaveLength(before + tokenReviewLimits.inFlightMax);
  await api.close();
  expect(new Set(await Promise.all(waiting))).toEqual(new Set([503]));
});
