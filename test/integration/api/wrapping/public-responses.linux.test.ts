import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { createMfaUser } from '../../../support/login-mfa.fixture.ts';
import { type TestCallOptions, TestClient, type TestResponse } from '../../../support/test-client.ts';

// Anyone can obtain a wrapping token from a public route, so that token must be worth nothing but its response.
let node: TestNode;
let root: TestClient;
const headers = { 'X-Vault-Wrap-TTL': '768h' };
const longTtl = 768 * 3_600;
const shortTtl = 300;

beforeAll(async () => {
  node = await startTestNode();
  root = node.client;
  await root.write('sys/namespaces/shop');
  for (const prefix of ['', 'shop/']) {
    await root.write(`${prefix}sys/mounts/pki`, { type: 'pki' });
    await root.write(`${prefix}pki/root/generate/internal`, { common_name: 'Root', key_type: 'ec' });
  }
  await root.write('sys/auth/approle', { type: 'approle' });
  await root.write('auth/approle/role/web', { role_id: 'web', secret_id_num_uses: 1 });
  await root.write('sys/auth/userpass', { type: 'userpass' });
  const accessor = String(getAt(await root.send('GET', 'sys/auth'), 'data.userpass/.accessor'));
  const methodId = String(
    getAt(await root.send('POST', 'identity/mfa/method/totp', { issuer: 'Acme' }), 'data.method_id'),
  );
  await createMfaUser((path, body) => root.send('POST', path, body), { name: 'mia', accessor, methodId });
  await root.write('identity/mfa/login-enforcement/all', { mfa_method_ids: [methodId], auth_method_types: 'userpass' });
});
afterAll(() => node.close());

/** Sends each request on a new connection, because the root token has authenticated those of `node.client`. */
const send = (method: string, path: string, options: TestCallOptions = {}) =>
  new TestClient({ http: node.http, caFile: node.caFile }).call(method, path, { headers, ...options });
const getTtl = ({ body }: TestResponse): unknown => getAt(body, 'wrap_info.ttl');
const getToken = ({ body }: TestResponse): string => String(getAt(body, 'wrap_info.token'));
const wrapPublic = async (prefix = ''): Promise<string> => getToken(await send('GET', `${prefix}pki/cert/ca`));
const createLogin = async () => ({
  role_id: 'web',
  secret_id: getAt(await root.send('POST', 'auth/approle/role/web/secret-id', {}), 'data.secret_id'),
});
const beginMfaLogin = () => send('POST', 'auth/userpass/login/mia', { body: { password: 'pw' } });

test('limits the TTL for every public response except a successful login', async () => {
  expect(getTtl(await send('GET', 'pki/cert/ca'))).toBe(shortTtl);
  expect(getTtl(await send('GET', 'pki/cert/ca', { token: node.rootToken }))).toBe(shortTtl);
  expect(getTtl(await send('GET', 'pki/cert/ca', { headers: { 'X-Vault-Wrap-TTL': '7s' } }))).toBe(7);
  expect(getTtl(await send('POST', 'sys/wrapping/lookup', { token: await wrapPublic() }))).toBe(shortTtl);
  expect(getTtl(await beginMfaLogin())).toBe(shortTtl);
  expect(getTtl(await send('POST', 'auth/approle/login', { body: await createLogin() }))).toBe(longTtl);
});

/** Only an authenticated client may send a body of this size. */
async function isAuthentication(token: string): Promise<boolean> {
  const body = { token, padding: 'x'.repeat(100_000) };
  return (await send('POST', 'sys/wrapping/lookup', { token, body, headers: {} })).status === 200;
}

test.each<[string, (token: string) => Promise<string>]>([
  ['as issued', async (token) => token],
  ['after a wrapped unwrap', async (token) => getToken(await send('POST', 'sys/wrapping/unwrap', { token }))],
  ['after a wrapped legacy unwrap', async (token) => getToken(await send('GET', 'cubbyhole/response', { token }))],
  [
    'after a rewrap',
    async (token) => getToken(await send('POST', 'sys/wrapping/rewrap', { token: node.rootToken, body: { token } })),
  ],
])('the token is short-lived and does not authenticate a connection %s', async (_, exchange) => {
  const token = await exchange(await wrapPublic());
  expect(getAt(await root.send('POST', 'sys/wrapping/lookup', { token }), 'data.creation_ttl')).toBe(shortTtl);
  expect(await isAuthentication(token)).toBe(false);
});

test('the wrapping token of a successful login authenticates a connection', async () => {
  const token = getToken(await send('POST', 'auth/approle/login', { body: await createLogin() }));
  expect(await isAuthentication(token)).toBe(true);
});

test.each(['sys/wrapping/lookup', 'sys/wrapping/unwrap', 'auth/approle/login', 'sys/mounts/x', 'sys/seal'])(
  'a request to %s with the token is audited as unauthenticated',
  async (path) => {
    await send('POST', path, { token: await wrapPublic(), body: { chosen_by_anyone: 1 }, headers: {} });
    expect(node.audited).not.toContain('chosen_by_anyone');
  },
);

test("the token counts against no quota of its namespace, and shows that namespace in the token's path", async () => {
  await root.write('sys/quotas/namespace/shop', { max_tokens: 1, max_storage_bytes: 1 });
  const readUsage = async () => getAt(await root.send('GET', 'shop/sys/quotas/usage'), 'data.usage');
  const before = await readUsage();
  const first = await wrapPublic('shop/');
  const second = await wrapPublic('shop/');
  const third = await wrapPublic('shop/');
  expect(await readUsage()).toEqual(before);
  const lookUp = async (session: TestClient) =>
    getAt(await session.send('POST', 'sys/wrapping/lookup', { token: first }), 'data.creation_path');
  expect([await lookUp(root), await lookUp(root.with({ namespace: 'shop' }))]).toEqual([
    'shop/pki/cert/ca',
    'pki/cert/ca',
  ]);
  const shop = root.with({ namespace: 'shop' });
  expect(
    getAt(await shop.with({ token: first }).send('POST', 'sys/wrapping/unwrap', {}), 'data.certificate'),
  ).toContain('BEGIN');
  expect(getAt(await shop.with({ token: second }).send('GET', 'cubbyhole/response'), 'data.response')).toContain(
    'BEGIN',
  );
  await root.write('sys/namespaces/api-lock/lock/shop');
  expect(await root.with({ token: third }).status('POST', 'sys/wrapping/unwrap')).toBeGreaterThanOrEqual(400);
});

test.each(['soon', '-5s'])('refuses the wrapping TTL %s before a login spends its secret ID', async (ttl) => {
  const body = await createLogin();
  expect((await send('POST', 'auth/approle/login', { body, headers: { 'X-Vault-Wrap-TTL': ttl } })).status).toBe(400);
  expect((await send('POST', 'auth/approle/login', { body, headers: {} })).status).toBe(200);
});

test('refuses to store a large response', async () => {
  await root.write('pki/roles/any', { allow_any_name: true, key_type: 'ec', allowed_uri_sans: '*' });
  const uri_sans = Array.from({ length: 60 }, (_, index) => `urn:${index}:${'x'.repeat(900)}`);
  const issued = await root.send('POST', 'pki/issue/any', { common_name: 'a.test', ttl: '1h', uri_sans });
  const serial = String(getAt(issued, 'data.serial_number'));
  const { status, text } = await send('GET', `pki/cert/${serial}`);
  expect([status, text]).toEqual([413, expect.stringContaining('X-Vault-Wrap-TTL')]);
});

test('a login that awaits MFA and finds no free slot names the limit', async () => {
  let response = await beginMfaLogin();
  for (let count = 1; count < 40 && response.status === 200; count++) response = await beginMfaLogin();
  expect([response.status, response.text]).toEqual([429, expect.stringContaining('omit X-Vault-Wrap-TTL')]);
});

test('a flood fills a bounded share, denies nobody else, and leaves nothing after expiry', async () => {
  const countTokens = async () =>
    (getAt(await root.send('LIST', 'auth/token/accessors'), 'data.keys') as string[]).length;
  const flood = async (localAddress: string): Promise<number> => {
    const responses = await Promise.all(Array.from({ length: 40 }, () => send('GET', 'pki/cert/ca', { localAddress })));
    expect(responses.filter(({ status }) => ![200, 429].includes(status))).toEqual([]);
    return responses.filter(({ status }) => status === 200).length;
  };
  node.advance(shortTtl * 1_000);
  expect(await flood('127.0.0.1')).toBeLessThanOrEqual(32);
  expect(await flood('127.0.1.1')).toBeGreaterThan(0);
  for (let host = 2; host < 20; host++) await flood(`127.0.1.${host}`);
  expect(await countTokens()).toBeLessThan(530);

  expect((await send('GET', 'pki/cert/ca')).status).toBe(429);
  expect(getTtl(await send('GET', 'pki/cert/ca', { token: node.rootToken }))).toBe(shortTtl);
  expect(getTtl(await send('GET', 'sys/mounts', { token: node.rootToken }))).toBe(longTtl);
  expect(getTtl(await beginMfaLogin())).toBe(shortTtl);
  expect(getTtl(await send('POST', 'auth/approle/login', { body: await createLogin() }))).toBe(longTtl);

  await root.write('sys/mounts/ssh', { type: 'ssh' });
  await root.write('ssh/roles/otp', { key_type: 'otp', default_user: 'ann', cidr_list: '127.0.0.0/8' });
  const body = { otp: getAt(await root.send('POST', 'ssh/creds/otp', { ip: '127.0.0.1' }), 'data.key') };
  expect((await send('POST', 'ssh/verify', { body })).status).toBe(429);
  node.advance(shortTtl * 1_000);
  expect(getTtl(await send('POST', 'ssh/verify', { body }))).toBe(shortTtl);
  await expect.poll(countTokens).toBeLessThan(20);
});
