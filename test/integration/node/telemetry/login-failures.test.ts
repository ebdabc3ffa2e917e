import { generateKeyPairSync, sign } from 'node:crypto';
import { loginFailuresLoggedPerMinuteMax } from '@lockstep/server/request/audit/login-failures';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

type Fields = { readonly [name: string]: unknown };

const canary = 'canary-7f3a91c2';
const keys = generateKeyPairSync('ed25519');
const publicKey = keys.publicKey.export({ type: 'spki', format: 'pem' });
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  for (const type of ['approle', 'userpass', 'jwt', 'ldap', 'kubernetes']) await write(`sys/auth/${type}`, { type });
});
afterAll(() => node.close());

async function write(path: string, body: Fields = {}): Promise<Fields> {
  return Object(await node.client.write(path, body));
}

const listFailures = async (): Promise<readonly Fields[]> =>
  Object((await node.call('GET', 'sys/login-failures')).body['data']).failures;

/**
 * Attempts a login that must fail. Returns the errors that the client received, merged with the entry from
 * `sys/login-failures`.
 */
async function failLogin(path: string, body: Fields): Promise<Fields> {
  const response = await node.call('POST', `auth/${path}`, { body, token: '' });
  const failure = (await listFailures()).at(-1);
  expect(Object.keys(response.body)).toEqual(['errors']);
  expect(node.logged + JSON.stringify(failure)).not.toContain(canary);
  return { ...failure, errors: response.body['errors'] };
}

const because = (text: string): Fields => ({ reason: expect.stringContaining(text) });

function signJwt(claims: Fields): string {
  const parts = [{ alg: 'EdDSA' }, { sub: 'job-1', exp: 2 ** 32, iat: 1, ...claims }];
  const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${text}.${sign(null, Buffer.from(text), keys.privateKey).toString('base64url')}`;
}

test('userpass: the client cannot tell a wrong password, an unknown user and a lockout apart', async () => {
  await write('auth/userpass/users/ann', { password: 'correct' });
  const errors = ['invalid username or password'];
  expect(await failLogin(`userpass/login/${canary}`, { password: 'x' })).toMatchObject({
    errors,
    user: '',
    ...because('user is unknown'),
  });
  for (let attempt = 0; attempt < 5; attempt++)
    expect(await failLogin('userpass/login/ann', { password: canary })).toMatchObject({
      errors,
      user: 'ann',
      ...because('password is wrong'),
    });
  expect(await failLogin('userpass/login/ann', { password: 'correct' })).toMatchObject({
    errors,
    ...because('locked out'),
  });
  expect(node.audited).toContain('"login_failure":{"role":"","user":"ann","reason":"the password is wrong"}');
  expect(node.logged).toMatch(/"level":"warn".*"event":"login-failed".*"mount":"auth\/userpass\/".*"user":"ann"/);
});

test('userpass: records a login from outside token_bound_cidrs', async () => {
  await write('auth/userpass/users/bob', { password: 'correct', token_bound_cidrs: '127.9.0.0/16' });
  const expected = { errors: ['permission denied'], user: 'bob', client: '127.0.0.1', ...because('token_bound_cidrs') };
  expect(await failLogin('userpass/login/bob', { password: 'correct' })).toMatchObject(expected);
});

test('approle: records the role with a wrong, bound or expired secret ID', async () => {
  await write('auth/approle/role/web', { secret_id_bound_cidrs: '127.9.0.0/16', secret_id_ttl: 60 });
  await write('auth/approle/role/web/role-id', { role_id: 'web-id' });
  const { secret_id } = await write('auth/approle/role/web/secret-id');
  const errors = ['invalid role or secret ID'];
  const logIn = (body: Fields): Promise<Fields> =>
    failLogin('approle/login', { role_id: 'web-id', secret_id, ...body });
  expect(await logIn({ role_id: canary })).toMatchObject({ errors, role: '', ...because('role ID is unknown') });
  expect(await logIn({ secret_id: canary })).toMatchObject({ errors, role: 'web', ...because('secret ID is unknown') });
  expect(await logIn({})).toMatchObject({ errors, role: 'web', ...because('secret_id_bound_cidrs') });
  node.advance(120_000);
  expect(await logIn({})).toMatchObject({ errors, role: 'web', ...because('expired') });
  expect(node.logged).not.toContain(secret_id);
});

test('jwt: records the audience and the expiry, but not an unknown role name', async () => {
  await write('auth/jwt/config', { jwt_validation_pubkeys: [publicKey], jwt_supported_algs: ['EdDSA'] });
  await write('auth/jwt/role/ci', { role_type: 'jwt', user_claim: 'sub', bound_audiences: ['lockstep'] });
  const logIn = (role: string, claims: Fields): Promise<Fields> =>
    failLogin('jwt/login', { role, jwt: signJwt(claims) });
  expect(await logIn('ci', { aud: 'other' })).toMatchObject({
    role: 'ci',
    user: 'job-1',
    ...because('claim "aud" is "other", and the role allows ["lockstep"]'),
  });
  expect(await logIn('ci', { exp: 1_000 })).toMatchObject({ role: 'ci', ...because('expired') });
  expect(await logIn(canary, {})).toMatchObject({ role: '', reason: 'role "…" could not be found' });
});

test('ldap: records why the server is unreachable', async () => {
  await write('auth/ldap/config', { url: 'ldaps://127.0.0.1:1', userdn: 'dc=example' });
  expect(await failLogin(`ldap/login/${canary}`, { password: canary })).toMatchObject({
    user: '',
    ...because('ECONNREFUSED'),
  });
});

test('kubernetes: records the role with an invalid token', async () => {
  await write('auth/kubernetes/config', { kubernetes_host: 'https://127.0.0.1:1', disable_local_ca_jwt: true });
  await write('auth/kubernetes/role/web', { bound_service_account_names: 'a', bound_service_account_namespaces: 'b' });
  const expected = { errors: ['permission denied'], role: 'web', ...because('not a well-formed JWT') };
  expect(await failLogin('kubernetes/login', { role: 'web', jwt: canary })).toMatchObject(expected);
});

test('a flood of random credentials is logged within a limit, and does not hide failures of real users', async () => {
  const before = node.logged.length;
  for (let attempt = 0; attempt < 3 * loginFailuresLoggedPerMinuteMax; attempt++)
    await node.call('POST', 'auth/approle/login', { body: { role_id: 'x', secret_id: 'x' }, token: '' });
  await failLogin('userpass/login/bob', { password: 'wrong' });
  const lines = node.logged.slice(before).match(/^.*login-failed.*$/gm) ?? [];
  // Allow twice the per-minute log limit, because the failed logins may span two one-minute windows.
  expect(lines.length).toBeLessThanOrEqual(2 * loginFailuresLoggedPerMinuteMax + 1);
  expect(lines.at(-1)).toContain('"user":"bob"');
});

test('reading the failures needs sudo', async () => {
  await write('sys/policies/acl/reader', { policy: 'path "sys/login-failures" { capabilities = ["read"] }' });
  const { auth } = (await node.call('POST', 'auth/token/create', { body: { policies: ['reader'] } })).body;
  expect((await node.call('GET', 'sys/login-failures', { token: Object(auth).client_token })).status).toBe(403);
});
