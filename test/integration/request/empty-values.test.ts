// The expected values are those of OpenBao 2.7.2. test/compatibility/read-back compares every field with a real server.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startFakeJwtIssuer } from '../../compatibility/differential/issuer.ts';
import { generateVariables } from '../../compatibility/read-back/resources.ts';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

type Body = { readonly [name: string]: unknown };

const user = 'auth/userpass/users/ann';
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  for (const type of ['userpass', 'approle', 'cert', 'jwt', 'kubernetes'])
    await send('POST', `sys/auth/${type}`, { type });
  for (const type of ['kv-v2', 'pki', 'ssh']) await send('POST', `sys/mounts/${type}`, { type });
  await send('POST', user, { password: 'a' });
});
afterAll(() => node.close());

/** Sends a request that must succeed, and returns the response's `auth` or `data`. */
async function send(method: string, path: string, body?: Body): Promise<Body> {
  const headers = method === 'PATCH' ? { 'Content-Type': 'application/merge-patch+json' } : {};
  const response = await node.call(method, path, { headers, ...(body && { body }) });
  expect(response.body['errors']).toBeUndefined();
  return (response.body['auth'] ?? response.body['data']) as Body;
}

async function writeAndRead(path: string, ...bodies: readonly Body[]): Promise<Body> {
  for (const body of bodies) await send('POST', path, body);
  return await send('GET', path);
}

describe('null', () => {
  test.each(['token_policies', 'policies'])("in %s removes a user's policies", async (name) => {
    await writeAndRead(user, { token_policies: ['admin'] }, { [name]: null });
    expect(await send('POST', 'auth/userpass/login/ann', { password: 'a' })).toMatchObject({ policies: ['default'] });
  });

  test.each<readonly [string, string, unknown, unknown]>([
    [user, 'token_bound_cidrs', ['127.0.0.0/8'], []],
    [user, 'token_no_default_policy', true, false],
    [user, 'token_num_uses', 5, 0],
    [user, 'token_type', 'service', 'default'],
    [user, 'token_ttl', 900, 900],
    ['identity/entity/name/ann', 'metadata', { a: 'b' }, null],
    ['sys/mounts/pki/tune', 'description', 'a', ''],
    ['pki/roles/web', 'allow_localhost', true, false],
  ])('in %s %s replaces %j with %j', async (path, name, before, after) => {
    expect((await writeAndRead(path, { [name]: before }, { [name]: null }))[name]).toEqual(after);
  });

  test.each<readonly [string, Body, Body]>([
    ['auth/approle/role/web', { bind_secret_id: true }, { bind_secret_id: null }],
    ['auth/jwt/role/web', { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'a' }, { bound_audiences: null }],
    ['pki/roles/web', { key_type: 'ec' }, { key_type: null }],
  ])('is refused if it would leave %s invalid', async (path, valid, body) => {
    const before = await writeAndRead(path, valid);
    expect((await node.call('POST', path, { body })).status).toBe(400);
    expect(await send('GET', path)).toEqual(before);
  });

  test.each<readonly [string, Body]>([
    ['sys/config/namespace-access', { denied_addresses: ['127.0.0.0/8'] }],
    ['pki/config/acme', { challenge_networks: ['127.0.0.0/8'] }],
  ])('is refused in a field of %s that Vault does not have', async (path, valid) => {
    const before = await writeAndRead(path, valid);
    const [name = ''] = Object.keys(valid);
    expect((await node.call('POST', path, { body: { [name]: null } })).text).toContain(`${name} must not be null`);
    expect(await send('GET', path)).toEqual(before);
    expect((await writeAndRead(path, { [name]: '' }))[name]).toEqual([]);
  });

  test.each(['kv-v2/metadata/a', 'sys/namespaces/a'])('in a patch of %s removes one key or all', async (path) => {
    await send('POST', path, { custom_metadata: { a: '1', b: '2' } });
    await send('PATCH', path, { custom_metadata: { a: null } });
    expect((await send('GET', path))['custom_metadata']).toEqual({ b: '2' });
    await send('PATCH', path, { custom_metadata: null });
    expect((await send('GET', path))['custom_metadata'] ?? {}).toEqual({});
  });

  test('is stored in a secret, and removes a key in a patch', async () => {
    expect((await writeAndRead('kv-v2/data/b', { data: { a: null, b: 1 } }))['data']).toEqual({ a: null, b: 1 });
    await send('PATCH', 'kv-v2/data/b', { data: { b: null } });
    expect((await send('GET', 'kv-v2/data/b'))['data']).toEqual({ a: null });
  });

  test.each(['POST', 'PATCH'])("in place of a secret's data writes an empty version with %s", async (method) => {
    await send('POST', 'kv-v2/data/c', { data: { a: 1 } });
    await send(method, 'kv-v2/data/c', { data: null });
    expect((await send('GET', 'kv-v2/data/c'))['data'] ?? {}).toEqual({});
  });

  test.each<readonly [Body, Body, number]>([
    [{ denied_parameters: { token_bound_cidrs: [[]] } }, { token_bound_cidrs: null }, 403],
    [{ denied_parameters: { token_bound_cidrs: [''] } }, { bound_cidrs: null }, 403],
    [{ denied_parameters: { token_bound_cidrs: [] } }, { bound_cidrs: null }, 403],
    [{ denied_parameters: { token_no_default_policy: [false] } }, { token_no_default_policy: null }, 403],
    [{ denied_parameters: { token_num_uses: [0] } }, { num_uses: '' }, 403],
    [{ denied_parameters: { token_ttl: [0] } }, { token_ttl: '' }, 403],
    [{ denied_parameters: { token_type: ['default'] } }, { token_type: null }, 403],
    [{ allowed_parameters: { '*': [], token_bound_cidrs: ['127.0.0.0/8'] } }, { bound_cidrs: null }, 403],
    [{ allowed_parameters: { token_policies: [[]] } }, { token_policies: null }, 204],
    [{ required_parameters: ['token_policies'] }, { token_policies: null }, 204],
    [{ required_parameters: ['token_ttl'] }, { token_ttl: null }, 403],
  ])('is the empty value for the rule %j: %j gets %i', async (rule, body, status) => {
    const policy = JSON.stringify({ path: { [user]: { capabilities: ['update'], ...rule } } });
    await send('POST', 'sys/policies/acl/tested', { policy });
    const token = String((await send('POST', 'auth/token/create', { policies: ['tested'] }))['client_token']);
    expect((await node.call('POST', user, { token, body })).status).toBe(status);
  });
});

describe.each([[['']], [[null]], [' '], [',']])('the list %j, which has only blank elements,', (blank) => {
  test("gives a new token only the default policy, instead of its parent's", async () => {
    expect(await send('POST', 'auth/token/create', { policies: blank })).toMatchObject({ policies: ['default'] });
  });

  // OpenBao refuses a blank CIDR block. It stores a blank name, which then matches no login.
  test.each([
    [user, 'token_bound_cidrs'],
    [user, 'bound_cidrs'],
    ['auth/token/roles/a', 'bound_cidrs'],
    ['auth/approle/role/a', 'secret_id_bound_cidrs'],
    ['auth/approle/role/a', 'bound_cidr_list'],
    ['auth/approle/role/a/secret-id', 'cidr_list'],
    ['auth/approle/role/a/secret-id', 'token_bound_cidrs'],
    ['auth/cert/certs/a', 'allowed_common_names'],
    ['auth/cert/certs/a', 'required_extensions'],
    ['auth/jwt/role/a', 'bound_audiences'],
    ['auth/jwt/config', 'jwt_supported_algs'],
    ['auth/kubernetes/config', 'pem_keys'],
    ['pki/roles/a', 'allowed_ip_sans_cidr'],
    ['pki/config/acme', 'challenge_permitted_ip_ranges'],
  ])('does not lift the restriction %s %s', async (path, name) => {
    const { text } = await node.call('POST', path, { body: { [name]: blank } });
    expect(text).toContain(`${name} must not have only blank elements`);
  });
});

test.each([null, ''])('takes a check-and-set version of %j as 0', async (cas) => {
  const body = { data: { a: 1 }, options: { cas } };
  await send('POST', `kv-v2/data/cas-${cas}`, body);
  expect((await node.call('POST', `kv-v2/data/cas-${cas}`, { body })).text).toContain('did not match');
});

test('generates the client ID of an identity token role if it is empty', async () => {
  await send('POST', 'identity/oidc/key/a', { algorithm: 'ES256' });
  const role = await writeAndRead('identity/oidc/role/a', { key: 'a', client_id: '' });
  expect(role['client_id']).toMatch(/^\w{26}$/);
  expect(await writeAndRead('identity/oidc/role/a', { ttl: 60 })).toMatchObject({ client_id: role['client_id'] });
});

test.each(['', '\n'])('returns an imported SSH public key that ends in %j as written', async (end) => {
  const keys = generateVariables();
  const publicKey = `${keys.get('sshPublic')}${end}`;
  await send('DELETE', 'ssh/config/ca');
  const stored = await writeAndRead('ssh/config/ca', { public_key: publicKey, private_key: keys.get('sshPrivate') });
  expect(stored['public_key']).toBe(publicKey);
});

test('allows no critical option if allowed_critical_options is blank', async () => {
  await send('DELETE', 'ssh/config/ca');
  const { public_key } = await send('POST', 'ssh/config/ca', { key_type: 'ssh-ed25519' });
  const role = { key_type: 'ca', allow_user_certificates: true, allowed_users: 'a', allowed_critical_options: ' ' };
  await send('POST', 'ssh/roles/a', role);
  const body = { public_key, valid_principals: 'a', critical_options: { 'force-command': 'ls' } };
  expect((await node.call('POST', 'ssh/sign/a', { body })).text).toContain('not on allowed list');
});

test('keeps the final slash of oidc_discovery_url', async ({ onTestFinished }) => {
  const { variables, close } = await startFakeJwtIssuer(Date.now());
  onTestFinished(close);
  const config = {
    oidc_discovery_url: `${variables.get('issuerUrl')}/`,
    oidc_discovery_ca_pem: variables.get('issuerCa'),
  };
  expect(await writeAndRead('auth/jwt/config', config)).toMatchObject(config);
});

test.each<readonly [string, Body]>([
  ['auth/kubernetes/config', { kubernetes_host: 'https://127.0.0.1:1/' }],
  ['auth/kubernetes/config', { kubernetes_host: '127.0.0.1:1' }],
  ['pki/config/cluster', { path: 'https://127.0.0.1:1/v1/pki/' }],
  ['pki/config/crl', { expiry: '1440m', ocsp_expiry: '1h0m0s' }],
  ['pki/config/auto-tidy', { tidy_revoked_cert_issuer_associations: true, pause_duration: '1m0s' }],
  [user, { token_policies: ['b', 'a'] }],
  [user, { token_policies: ['T', 'Beta', 'beta'] }],
])('%s reads back %j', async (path, body) => {
  expect(await writeAndRead(path, body)).toMatchObject(body);
});

test('gives a token the policies of its role in lower case, but never root', async () => {
  await send('POST', user, { token_policies: ['T', 'Beta', 'beta'] });
  const auth = await send('POST', 'auth/userpass/login/ann', { password: 'a' });
  expect(auth['policies']).toEqual(['beta', 'default', 't']);
  await send('POST', 'auth/token/renew', { token: auth['client_token'] });
  expect((await node.call('POST', user, { body: { token_policies: 'Root' } })).status).toBe(400);
});

test.each([
  ['auth/token/roles/a', 'allowed_policies'],
  [user, 'policies'],
])('%s sorts %s', async (path, name) => {
  expect((await writeAndRead(path, { [name]: ['b', 'A', 'b'] }))[name]).toEqual(['a', 'b']);
});

test('shows the accessor of a wrapped secret ID', async () => {
  await send('POST', 'auth/approle/role/wrapped', {});
  const headers = { 'X-Vault-Wrap-TTL': '1m' };
  const { body } = await node.call('POST', 'auth/approle/role/wrapped/secret-id', { headers });
  const { token, wrapped_accessor: accessor } = body['wrap_info'] as Body;
  expect(await send('POST', 'sys/wrapping/unwrap', { token })).toMatchObject({ secret_id_accessor: accessor });
});
