import { once } from 'node:events';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { buildConsoleHeaders, startConsoleSession } from '../../../support/console-session.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';

type Body = { readonly [name: string]: unknown };
type Headers = { readonly [name: string]: string };
const minuteMs = 60_000;
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  await node.client.write('sys/namespaces/shop');
  for (const prefix of ['', 'shop/']) {
    await node.client.write(`${prefix}sys/policies/acl/all`, {
      policy: 'path "*" { capabilities = ["read", "update", "sudo"] }',
    });
    await node.client.write(`${prefix}sys/auth/userpass`, { type: 'userpass' });
    await node.client.write(`${prefix}auth/userpass/users/ada`, { password: 'pw', token_policies: 'all' });
  }
});
afterAll(() => node.close());

async function send(line: string, headers: Headers, body?: Body) {
  const [method = '', path] = line.split(' ');
  const response = await fetch(`${node.http}/v1/${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  const setCookie = response.headers.get('Set-Cookie') ?? '';
  const json: unknown = JSON.parse(text || '{}');
  return { status: response.status, text, json, setCookie, cookie: setCookie.split(';')[0] ?? '' };
}

const sendWithCookie = (line: string, cookie: string, body?: Body) =>
  send(line, buildConsoleHeaders('session', cookie), body);
const probe = async (cookie: string) => (await sendWithCookie('GET auth/token/lookup-self', cookie)).status;
const logIn = (headers = buildConsoleHeaders('login'), prefix = '') =>
  send(`POST ${prefix}auth/userpass/login/ada`, headers, { password: 'pw' });

async function startSession(settings: Body = {}) {
  const token = String(
    getAt(await node.client.send('POST', 'auth/token/create', { policies: ['all'], ...settings }), 'auth.client_token'),
  );
  return { token, cookie: await startConsoleSession(node.http, token) };
}

test('a console login returns a cookie instead of its token', async () => {
  const { json, text, setCookie, cookie } = await logIn();
  expect(setCookie).toMatch(/^__Host-lockstep-session=[\w-]+; Path=\/; HttpOnly; Secure; SameSite=Strict$/);
  expect(text).not.toContain('hvs.');
  const self = await sendWithCookie('GET auth/token/lookup-self', `a=b; ${cookie}; c=d`);
  expect(getAt(self.json, 'data')).toMatchObject({ id: '', accessor: getAt(json, 'auth.accessor') });
});

test.each<[string, Headers]>([
  ['without the custom header', { 'Sec-Fetch-Site': 'same-origin' }],
  ['without Sec-Fetch-Site', { 'X-Lockstep-Console': 'MODE' }],
  ['from another port or subdomain', { 'X-Lockstep-Console': 'MODE', 'Sec-Fetch-Site': 'same-site' }],
  ['from another site', { 'X-Lockstep-Console': 'MODE', 'Sec-Fetch-Site': 'cross-site' }],
  ['from the address bar', { 'X-Lockstep-Console': 'MODE', 'Sec-Fetch-Site': 'none' }],
])('neither accepts, sets nor removes a cookie %s', async (_name, template) => {
  const { cookie } = await startSession();
  const build = (mode: string): Headers => JSON.parse(JSON.stringify({ ...template, cookie }).replace('MODE', mode));
  expect((await send('GET auth/token/lookup-self', build('session'))).status).toBe(403);
  for (const method of ['POST', 'DELETE'])
    expect(await send(`${method} sys/console/session`, build('session'))).toMatchObject({ status: 400, setCookie: '' });
  expect(await logIn(build('login'))).toMatchObject({ text: expect.stringContaining('hvs.'), setCookie: '' });
  expect(await probe(cookie)).toBe(200);
});

test('allows no CORS preflight', async () => {
  const headers = { Origin: 'http://127.0.0.2', 'Access-Control-Request-Headers': 'x-lockstep-console' };
  const response = await fetch(`${node.http}/v1/auth/token/lookup-self`, { method: 'OPTIONS', headers });
  expect([response.ok, response.headers.get('Access-Control-Allow-Origin')]).toEqual([false, null]);
});

test('opens no WebSocket with a cookie', async () => {
  await node.client.write('sys/policies/acl/events', {
    policy: 'path "sys/events/subscribe/*" { capabilities = ["read"] }',
  });
  const { token, cookie } = await startSession({ policies: ['events'] });
  const subscribe = async (headers: Headers): Promise<void> => {
    const socket = new WebSocket(`${node.http}/v1/sys/events/subscribe/*?json=true`, { headers });
    await once(socket, 'open');
    socket.close();
  };
  await expect(subscribe(buildConsoleHeaders('session', cookie))).rejects.toThrow('403');
  await subscribe({ 'X-Vault-Token': token });
});

test('rejects a modified cookie, and does not confuse cookies with tokens', async () => {
  const { cookie } = await startSession();
  const [name, value = ''] = cookie.split('=');
  const batch = (await startSession({ type: 'batch' })).token;
  const modified = Buffer.from(value, 'base64url').map((byte, at) => (at === 60 ? byte ^ 1 : byte));
  for (const other of [Buffer.from(modified).toString('base64url'), value.slice(0, 40), 'a', batch.slice(4)])
    expect(await probe(`${name}=${other}`)).toBe(403);
  for (const token of [value, `hvb.${value}`, `session,${value}`])
    expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBeGreaterThanOrEqual(400);
});

test.each([
  'sys/capabilities',
  ...['lookup', 'renew', 'revoke', 'revoke-orphan'].map((name) => `auth/token/${name}`),
  ...['lookup', 'unwrap', 'rewrap'].map((name) => `sys/wrapping/${name}`),
])('%s treats a cookie in its body as an unknown token', async (path) => {
  const { cookie } = await startSession();
  const post = async (value = '') => {
    const body = { token: `session,${value}`, ...(path === 'sys/capabilities' && { paths: ['a'] }) };
    const { status, text } = await node.call('POST', path, { body });
    return { status, text };
  };
  expect(await post(cookie.split('=')[1])).toEqual(await post('unknown'));
  expect(await probe(cookie)).toBe(200);
});

test('no response or audit line contains the token or the cookie', async () => {
  const { token, cookie } = await startSession();
  const texts: string[] = [];
  const lines = ['lookup', 'renew-self', 'create', 'create-orphan'].map((path) => `POST auth/token/${path}`);
  for (const line of ['GET auth/token/lookup-self', ...lines, 'POST sys/console/session']) {
    const plain = await sendWithCookie(line, cookie);
    const wrapped = await send(line, { ...buildConsoleHeaders('session', cookie), 'X-Vault-Wrap-TTL': '1m' });
    const body = { token: getAt(wrapped.json, 'wrap_info.token') };
    const unwrapped = await sendWithCookie('POST sys/wrapping/unwrap', cookie, body);
    expect([plain.status, unwrapped.status, wrapped.setCookie, unwrapped.setCookie], line).toEqual([200, 200, '', '']);
    texts.push(plain.text, wrapped.text, unwrapped.text);
  }
  for (const secret of [token, cookie.split('=')[1]]) expect(texts.join() + node.audited).not.toContain(secret);
  const readAuditedCaller = (): unknown => getAt(JSON.parse(node.audited.trim().split('\n').at(-1)!), 'auth.accessor');
  await probe(cookie);
  const withCookie = readAuditedCaller();
  await node.call('GET', 'auth/token/lookup-self', { token });
  expect([withCookie, readAuditedCaller()]).toEqual([expect.stringMatching(/^hmac/), withCookie]);
});

test('a login that is wrapped and unwrapped sets no cookie', async () => {
  const wrapped = await logIn({ ...buildConsoleHeaders('login'), 'X-Vault-Wrap-TTL': '1m' });
  const token = String(getAt(wrapped.json, 'wrap_info.token'));
  const unwrapped = await send('POST sys/wrapping/unwrap', { ...buildConsoleHeaders('login'), 'X-Vault-Token': token });
  expect([unwrapped.status, wrapped.setCookie, unwrapped.setCookie]).toEqual([200, '', '']);
});

test.each<[string, Body]>([
  ['root token', { policies: ['root'] }],
  ['batch token', { type: 'batch' }],
  ['limited-use token', { num_uses: 5 }],
  ['token that may not revoke itself', { policies: ['none'], no_default_policy: true }],
])('gives no cookie to a %s', async (_name, settings) => {
  expect((await startSession(settings)).cookie).toBe('');
});

test('logout ends every copy of the cookie, even if a policy now denies revoke-self', async () => {
  const { token, cookie } = await startSession({ policies: ['later'] });
  const extended = (await sendWithCookie('POST sys/console/session', cookie)).cookie;
  await node.client.write('sys/policies/acl/later', {
    policy: 'path "auth/token/revoke-self" { capabilities = ["deny"] }',
  });
  await send('DELETE sys/console/session', { ...buildConsoleHeaders('session'), 'X-Vault-Token': token });
  expect([await probe(cookie), await probe(extended)]).toEqual([200, 200]);
  for (const _ of ['first', 'repeated']) {
    const { status, setCookie } = await sendWithCookie('DELETE sys/console/session', extended);
    expect([status, setCookie]).toEqual([204, expect.stringMatching(/^__Host-lockstep-session=; .*Max-Age=0$/)]);
  }
  expect([await probe(cookie), await probe(extended)]).toEqual([403, 403]);
  expect((await sendWithCookie('POST sys/console/session', cookie)).setCookie).toBe('');
});

test('logout revokes a token that cannot authenticate at that moment', async () => {
  const { cookie, json } = await logIn();
  const entity = `identity/entity/id/${String(getAt(json, 'auth.entity_id'))}`;
  await node.client.write(entity, { disabled: true });
  expect((await sendWithCookie('DELETE sys/console/session', cookie)).status).toBe(204);
  await node.client.write(entity, { disabled: false });
  expect(await probe(cookie)).toBe(403);
});

test('revocation ends the cookie, even if a new token gets the same ID', async () => {
  const { cookie } = await startSession({ id: 'chosen' });
  expect(await probe(cookie)).toBe(200);
  await node.client.write('auth/token/revoke', { token: 'chosen' });
  expect(await probe(cookie)).toBe(403);
  await expect
    .poll(async () => (await node.call('POST', 'auth/token/create', { body: { id: 'chosen' } })).status)
    .toBe(200);
  expect(await probe(cookie)).toBe(403);
});

test("keeps a tenant's cookie in its namespace, and logs out while that is locked", async () => {
  const { cookie } = await logIn(buildConsoleHeaders('login'), 'shop/');
  expect((await sendWithCookie('GET shop/sys/mounts', cookie)).status).toBe(200);
  expect((await sendWithCookie('GET sys/mounts', cookie)).status).toBe(403);
  expect((await sendWithCookie('POST sys/console/session', cookie)).cookie).not.toBe('');
  await node.client.write('sys/namespaces/api-lock/lock/shop');
  expect((await sendWithCookie('DELETE sys/console/session', cookie)).status).toBe(204);
  await node.client.write('sys/namespaces/api-lock/unlock/shop');
  expect(await probe(cookie)).toBe(403);
});

test('accepts a cookie after a key rotation and a restart', async () => {
  const { cookie } = await startSession();
  await node.client.write('sys/rotate');
  await node.stop();
  await node.start();
  expect(await probe(cookie)).toBe(200);
});

test('after a restore, accepts a cookie only if its token is in the snapshot', async () => {
  const before = await startSession();
  const { bytes: snapshot } = await node.call('GET', 'sys/storage/raft/snapshot');
  const after = await startSession({ id: 'lost' });
  await node.client.write('sys/storage/raft/snapshot', snapshot);
  await node.client.write('auth/token/create', { id: 'lost' });
  expect([await probe(before.cookie), await probe(after.cookie)]).toEqual([200, 403]);
  expect(await probe((await logIn()).cookie)).toBe(200);
});

test('a cookie expires after 30 minutes unless it is extended', async () => {
  const { cookie } = await startSession();
  node.advance(29 * minuteMs);
  await node.client.write('sys/policies/acl/tick', { policy: '# first' });
  const extended = (await sendWithCookie('POST sys/console/session', cookie)).cookie;
  expect(await probe(cookie)).toBe(200);
  node.advance(2 * minuteMs);
  await node.client.write('sys/policies/acl/tick', { policy: '# second' });
  expect([await probe(cookie), await probe(extended)]).toEqual([403, 200]);
  expect((await sendWithCookie('POST sys/console/session', cookie)).status).toBe(403);
});
