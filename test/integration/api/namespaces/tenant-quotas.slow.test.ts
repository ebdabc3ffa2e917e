import { afterAll, beforeAll, expect, it } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
});
afterAll(() => node.close());

type Body = { readonly [name: string]: unknown };
const post = (path: string, body: Body = {}) => node.call('POST', path, { body });
const setQuota = (namespace: string, body: Body) => write(`sys/quotas/namespace/${namespace}`, body);
const exceeded = (quota: string) => ({ status: 429, text: expect.stringContaining(quota) });

async function write(path: string, body: Body = {}): Promise<Body> {
  const response = await post(path, body);
  expect(response.status, response.text).toBeLessThan(300);
  return response.body;
}

async function readUsage(namespace: string): Promise<{ readonly [name: string]: number }> {
  return JSON.parse((await node.call('GET', `${namespace}sys/quotas/usage`)).text).data.usage;
}

/** Creates a namespace with a child named `dev`. */
async function createTeam(name: string): Promise<void> {
  await write(`sys/namespaces/${name}`);
  await write(`${name}/sys/namespaces/dev`);
}

async function enableLeases(namespace: string): Promise<() => ReturnType<typeof post>> {
  await write(`${namespace}/sys/mounts/ssh`, { type: 'ssh' });
  await write(`${namespace}/ssh/roles/otp`, { key_type: 'otp', default_user: 'ann', cidr_list: '127.0.0.0/8' });
  return () => post(`${namespace}/ssh/creds/otp`, { ip: '127.0.0.1' });
}

const createToken = (namespace: string) => post(`${namespace}/auth/token/create`, { policies: ['default'] });

// This test runs first, because the cleanup after other tests changes the root namespace's usage in the background.
it('returns the usage of a deleted namespace to its ancestors', async () => {
  await write('sys/namespaces/parent');
  const before = await Promise.all(['', 'parent/'].map(readUsage));
  await write('parent/sys/namespaces/dev');
  expect((await (await enableLeases('parent/dev'))()).status).toBe(200);
  expect((await createToken('parent/dev')).status).toBe(200);
  await write('parent/dev/auth/token/roles/web');
  await write('parent/dev/identity/entity', { name: 'ann' });
  await node.stop();
  await node.open();
  await expect.poll(() => readUsage('parent/')).toMatchObject({ leases: 1, tokens: 1, mounts: 1, namespaces: 1 });
  await node.call('DELETE', 'parent/sys/namespaces/dev');
  await expect.poll(() => Promise.all(['', 'parent/'].map(readUsage))).toEqual(before);
});

it('sets a quota only from above', async () => {
  await createTeam('above');
  await setQuota('above', { max_mounts: 3 });
  await setQuota('above', { max_tokens: 5 });
  await write('above/sys/policies/acl/admin', {
    policy: 'path "*" { capabilities = ["read", "update", "delete", "sudo"] }',
  });
  const token = JSON.parse((await post('above/auth/token/create', { policies: ['admin'] })).text).auth.client_token;
  const call = (method: string, path: string) => node.call(method, path, { token, body: { max_mounts: 9 } });
  for (const method of ['POST', 'DELETE']) {
    expect((await call(method, 'sys/quotas/namespace/above')).status).toBe(403);
    for (const name of ['', 'above', 'root', '%2e', '%2e%2e/above', '%2f'])
      expect((await call(method, `above/sys/quotas/namespace/${name}`)).status).toBeGreaterThanOrEqual(400);
  }
  expect((await call('POST', 'above/sys/quotas/namespace/dev')).status).toBe(204);
  expect((await node.call('GET', 'above/sys/quotas/usage', { token })).body['data']).toMatchObject({
    max_mounts: 3,
    max_tokens: 5,
    max_leases: 0,
    usage: { tokens: 1, namespaces: 1, mounts: 0 },
  });
  await node.call('DELETE', 'sys/quotas/namespace/above');
  expect((await node.call('GET', 'sys/quotas/namespace/above')).body['data']).toMatchObject({ max_mounts: 0 });
});

it('counts mounts and namespaces for the subtree', async () => {
  await createTeam('tree');
  await setQuota('tree', { max_mounts: 1, max_namespaces: 1 });
  await write('tree/sys/quotas/namespace/dev', { max_mounts: 100 });
  await write('tree/sys/auth/userpass', { type: 'userpass' });
  expect(await post('tree/dev/sys/mounts/kv', { type: 'kv' })).toMatchObject(exceeded('max_mounts (1)'));
  expect(await post('tree/dev/sys/namespaces/more')).toMatchObject(exceeded('max_namespaces (1)'));
  expect((await node.call('GET', 'tree/dev/sys/namespaces/more')).status).toBe(404);
  await node.call('DELETE', 'tree/sys/auth/userpass');
  await write('tree/dev/sys/mounts/kv', { type: 'kv' });
});

it('admits exactly as many concurrent leases and tokens as the quota allows', async () => {
  await createTeam('race');
  const createLease = await enableLeases('race/dev');
  await setQuota('race', { max_leases: 3, max_tokens: 4 });
  const countCreated = async (create: typeof createLease): Promise<number> => {
    const statuses = (await Promise.all(Array.from({ length: 12 }, create))).map(({ status }) => status);
    expect(new Set(statuses)).toEqual(new Set([200, 429]));
    return statuses.filter((status) => status === 200).length;
  };
  expect(await countCreated(createLease)).toBe(3);
  expect(await countCreated(() => createToken('race/dev'))).toBe(4);
  const headers = { 'x-vault-wrap-ttl': '1m' };
  expect(await node.call('POST', 'race/sys/wrapping/wrap', { body: { a: 1 }, headers })).toMatchObject(
    exceeded('max_tokens'),
  );
  const { text } = await node.call('GET', 'sys/metrics?format=prometheus', { token: node.metricsToken });
  expect(text).toContain('\nvault_expire_num_leases 3\n');
  await write('race/dev/sys/leases/revoke-prefix/ssh', { sync: true });
  await waitUntil(async () => (await readUsage('race/'))['leases'] === 0);
  expect((await createLease()).status).toBe(200);
});

it('refuses growth of a full namespace, but not deletions or the record of a failed login', async () => {
  await createTeam('full');
  await write('full/sys/mounts/kv', { type: 'kv' });
  await write('full/sys/auth/userpass', { type: 'userpass' });
  await write('full/auth/userpass/users/ann', { password: 'right' });
  const before = (await readUsage('full/'))['storage_bytes'] ?? 0;
  await setQuota('full', { max_storage_bytes: before + 15_000 });
  const value = 'x'.repeat(10_000);
  await write('full/kv/one', { value });
  expect(await post('full/kv/two', { value })).toMatchObject(exceeded('max_storage_bytes'));
  expect((await node.call('GET', 'full/kv/two')).status).toBe(404);
  await setQuota('full', { max_storage_bytes: 1 });
  expect(await post('full/auth/token/roles/web')).toMatchObject(exceeded('max_storage_bytes'));
  await write('full/kv/one', { value: 'smaller' });
  expect((await node.call('DELETE', 'full/kv/one')).status).toBe(204);
  expect((await post('full/auth/userpass/login/ann', { password: 'wrong' })).status).toBe(400);
});

it('limits the request rate of a subtree, and of no other namespace', async () => {
  await createTeam('busy');
  await setQuota('busy', { max_requests_per_second: 2 });
  const send = (path: string) => Promise.all(Array.from({ length: 20 }, () => node.call('GET', path)));
  expect(await send('busy/dev/sys/mounts')).toContainEqual(
    expect.objectContaining(exceeded('max_requests_per_second')),
  );
  expect((await send('sys/quotas/namespace/busy')).filter(({ status }) => status !== 200)).toEqual([]);
});

it('counts wrong MFA passcodes in a full namespace', async () => {
  await write('sys/namespaces/guessed');
  await write('guessed/sys/auth/userpass', { type: 'userpass' });
  await write('guessed/auth/userpass/users/ann', { password: 'right' });
  const login = { body: { password: 'right' }, token: '' };
  const { entity_id } = JSON.parse((await node.call('POST', 'guessed/auth/userpass/login/ann', login)).text).auth;
  const method = await post('guessed/identity/mfa/method/totp', { issuer: 'test', max_validation_attempts: 1 });
  const { method_id } = JSON.parse(method.text).data;
  await write('guessed/identity/mfa/method/totp/admin-generate', { method_id, entity_id });
  await write('guessed/identity/mfa/login-enforcement/all', {
    mfa_method_ids: method_id,
    auth_method_types: 'userpass',
  });
  await setQuota('guessed', { max_storage_bytes: 1 });
  const guess = (passcode: string) =>
    node.call('POST', 'guessed/auth/userpass/login/ann', {
      ...login,
      headers: { 'x-vault-mfa': `${method_id}:${passcode}` },
    });
  expect((await guess('000000')).status).toBe(403);
  expect((await guess('000001')).text).toContain('maximum TOTP validation attempts exceeded');
});

it('applies the quotas to entity aliases, rewrapping and revoked certificates that were not stored', async () => {
  await write('sys/namespaces/escape');
  await write('escape/auth/token/roles/any', { allowed_entity_aliases: '*', allowed_policies: 'default' });
  await write('escape/sys/mounts/pki', { type: 'pki' });
  await write('escape/pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '24h' });
  const issue = async (no_store: boolean): Promise<Body> => {
    await write('escape/pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h', no_store });
    const { data } = JSON.parse((await post('escape/pki/issue/web', { common_name: 'a.test' })).text);
    return { certificate: data.certificate };
  };
  const stored = await issue(false);
  const unstored = await issue(true);
  const wrapping = { body: { a: 1 }, headers: { 'x-vault-wrap-ttl': '1m' } };
  const { token } = JSON.parse((await node.call('POST', 'escape/sys/wrapping/wrap', wrapping)).text).wrap_info;
  await setQuota('escape', { max_storage_bytes: 1 });
  const before = await readUsage('escape/');
  for (const [path, body] of [
    ['auth/token/create/any', { entity_alias: 'ann', type: 'batch' }],
    ['sys/wrapping/rewrap', { token }],
    ['pki/revoke', unstored],
  ] as const)
    expect.soft(await post(`escape/${path}`, body), path).toMatchObject(exceeded('max_storage_bytes'));
  expect(await readUsage('escape/')).toEqual(before);
  await write('escape/pki/revoke', stored);
  await write('escape/sys/wrapping/unwrap', { token });
});

it("bounds the size of a namespace's mount table", async () => {
  await write('sys/namespaces/wide');
  const keys = Array.from({ length: 64 }, (_, at) => String(at).padEnd(64, 'k'));
  const config = { audit_non_hmac_request_keys: keys, audit_non_hmac_response_keys: keys };
  const mount = { type: 'kv', description: '€'.repeat(1_024), config };
  await write('wide/sys/mounts/small', { type: 'kv' });
  let count = 0;
  while (count < 100 && (await post(`wide/sys/mounts/kv${count}`, mount)).status === 204) count++;
  expect(count).toBeGreaterThan(80);
  expect((await post('wide/sys/mounts/more', mount)).text).toContain('exceed 1048576 bytes');
  expect((await post('wide/sys/mounts/small/tune', config)).text).toContain('exceed 1048576 bytes');
  await write('wide/sys/mounts/kv0/tune', { description: 'shorter' });
});
