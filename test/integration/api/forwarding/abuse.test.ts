import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

// Tests request forwarding with malicious clients and a hostile source Vault. The fake source Vault accepts every
// request, so any rejection comes from Lockstep.
const forwardingToken = 'hvs.forwarding';
let node: TestNode;
let received: IncomingMessage[] = [];
let respond: (response: ServerResponse) => void;
const old = createServer((request, response) => {
  if (request.url === '/v1/auth/token/lookup') {
    response.end('{"data":{}}');
    return;
  }
  received.push(request);
  respond(response);
});
const port = (): number => (old.address() as AddressInfo).port;

beforeAll(async () => {
  await once(old.listen(0, '127.0.0.1'), 'listening');
  node = await startTestNode();
  await node.call('PUT', 'sys/mounts/secret', { body: { type: 'kv' } });
  await node.call('PUT', 'sys/auth/userpass', { body: { type: 'userpass' } });
  await node.call('PUT', 'auth/userpass/users/ann', { body: { password: 'outdated' } });
  const policy = ['secret/*', 'pki/root*', 'pki/issuer/*', 'sys/leases/revoke/mine/*', 'auth/token/create*']
    .map((path) => `path "${path}" { capabilities = ["create", "read", "update", "delete"] }`)
    .join('\n');
  await node.call('PUT', 'sys/policies/acl/app', { body: { policy } });
});
beforeEach(async () => {
  respond = (response) => response.end('{"sealed":false}');
  await node.call('DELETE', 'sys/forwarding');
  await node.call('PUT', 'sys/forwarding', { body: { address: `http://127.0.0.1:${port()}`, token: forwardingToken } });
  for (const mount of ['secret', 'pki', 'auth/userpass'])
    await node.call('PUT', `sys/forwarding/mounts/${mount}`, { body: { revert: true } });
  received = [];
});
afterAll(async () => {
  old.closeAllConnections();
  old.close();
  await node.close();
});

async function appToken(overrides = {}): Promise<string> {
  const { body } = await node.call('PUT', 'auth/token/create', { body: { policies: ['app'], ...overrides } });
  return (body['auth'] as { client_token: string }).client_token;
}

const tokensSent = () => received.map(({ headers }) => headers['x-vault-token']);
const localOnlyHeaders = { 'X-Vault-No-Request-Forwarding': 'true' };

test.each([
  ['DELETE', 'pki/root', undefined],
  ['PUT', 'pki/root/sign-self-issued', {}],
  ['PUT', 'pki/issuer/a/sign-self-issued', {}],
  ['PUT', 'sys/internal/ui/mounts/secret/a', {}],
  ['PUT', 'sys/leases/revoke/mine/1', { lease_id: 'theirs/1' }],
  ['GET', 'secret/..%2Fsys/mounts', undefined],
  ['GET', 'secret/%252e%252e/sys/mounts', undefined],
  ['GET', 'secret/..%5Csys/mounts', undefined],
])('%s %s is not sent with the forwarding token', async (method, path, body) => {
  const { status } = await node.call(method, path, { token: await appToken(), ...(body && { body }) });
  expect([400, 403]).toContain(status);
  expect(tokensSent()).toEqual([]);
});

test('another spelling does not bypass a policy on a forwarded mount', async () => {
  const denied = 'denied_parameters = { token_policies = ["admin"], serial_number = ["0a:1b"] }';
  const policy = `path "*" { capabilities = ["update"] ${denied} }
    path "auth/userpass/users/admin" { capabilities = ["read"] }`;
  await node.call('PUT', 'sys/policies/acl/narrow', { body: { policy } });
  const token = await appToken({ policies: ['narrow'] });
  const put = async (path: string, body = {}) => (await node.call('PUT', path, { token, body })).status;
  expect([
    await put('auth/userpass/users/ADMIN'),
    await put('auth/userpass/users/adm%C4%B0n'),
    await put('auth/userpass/users/bob', { policies: 'Admin' }),
    await put('pki/revoke', { serial_number: '0A-1B' }),
    await put('auth/userpass/users/Bob', { policies: 'web' }),
  ]).toEqual([403, 403, 403, 403, 200]);
});

test('a deny binds an alias on a forwarded mount whose type is unknown', async () => {
  const policy = `path "transit/*" { capabilities = ["update"] }
    path "transit/sign/+/sha1" { capabilities = ["deny"] }`;
  await node.call('PUT', 'sys/policies/acl/signer', { body: { policy } });
  await node.call('PUT', 'sys/forwarding/mounts/transit');
  const token = await appToken({ policies: ['signer'] });
  const sign = async (algorithm: string) =>
    (await node.call('PUT', 'transit/sign/k', { token, body: { hash_algorithm: algorithm } })).status;
  expect([await sign('sha1'), await sign('sha2-256')]).toEqual([403, 200]);
});

test('a forwarded request spends a use of its token', async () => {
  const token = await appToken({ num_uses: 2 });
  const responses = await Promise.all([1, 2, 3, 4].map(() => node.call('GET', 'secret/a', { token })));
  expect(responses.filter(({ status }) => status === 200).length).toBeGreaterThanOrEqual(2);
  expect(tokensSent().filter((sent) => sent === forwardingToken)).toHaveLength(2);
});

test('a client needs no policy for a CA certificate, and is anonymous there', async () => {
  expect((await node.call('GET', 'pki/ca/pem', { token: await appToken() })).status).toBe(200);
  expect(tokensSent()).toEqual([undefined]);
});

test('a body that policies did not see is not sent under a content type that Vault parses as JSON', async () => {
  const headers = { 'Content-Type': 'application/ocsp-request; broken' };
  await node.call('PUT', 'secret/a', { token: await appToken(), headers, body: { denied: true } });
  expect(tokensSent()).not.toContain(forwardingToken);
});

test('only an operator reaches the local copy of a forwarded mount', async () => {
  const write = { headers: localOnlyHeaders, body: { planted: true } };
  expect((await node.call('PUT', 'secret/a', { ...write, token: await appToken() })).status).toBe(403);
  const login = { headers: localOnlyHeaders, token: '', body: { password: 'outdated' } };
  expect((await node.call('PUT', 'auth/userpass/login/ann', login)).status).toBe(403);
  expect((await node.call('PUT', 'secret/a', write)).status).toBe(204);
  expect(received).toEqual([]);
});

test('the stored token is not sent to another address', async () => {
  const { text } = await node.call('PUT', 'sys/forwarding', { body: { address: `http://localhost:${port()}` } });
  expect(text).toMatch(/token must be given again/);
  expect(received).toEqual([]);
});

test('a redirect is not passed to a client, which would send its token there', async () => {
  respond = (response) => response.writeHead(307, { location: 'http://127.0.0.1:1/' }).end();
  expect(await node.call('GET', 'secret/a')).toMatchObject({ status: 503, text: expect.stringMatching(/redirect/) });
});

test('a page from the source Vault runs no script in the origin of the console', async () => {
  respond = (response) => response.writeHead(200, { 'content-type': 'text/html' }).end('<script></script>');
  const { headers } = await node.call('GET', 'secret/a', { token: '' });
  expect(headers['content-security-policy']).toContain('sandbox');
});

test.each(['root', 'Root', ' root'])('the policy %j of an old token grants nothing', async (name) => {
  respond = (response) => response.end(JSON.stringify({ data: { policies: [name], identity_policies: [name] } }));
  expect((await node.call('GET', 'sys/mounts', { token: `hvs.${encodeURI(name)}` })).status).toBe(403);
});

test('an old token creates no token here', async () => {
  respond = (response) => response.end(JSON.stringify({ data: { policies: ['app'], ttl: 60 } }));
  for (const path of ['auth/token/create', 'auth/token/create-orphan'])
    expect((await node.call('PUT', path, { token: 'hvs.old', headers: localOnlyHeaders })).text).not.toContain(
      'client_token',
    );
});

test('an old token creates no webhook, which would escape its templated rules', async () => {
  const policy = 'path "sys/events/*" { capabilities = ["create", "read", "update", "sudo"] }';
  await node.call('PUT', 'sys/policies/acl/hooks', { body: { policy } });
  respond = (response) => response.end(JSON.stringify({ data: { policies: ['hooks'], ttl: 60 } }));
  const body = { url: 'http://127.0.0.1:1/', secret: `whsec_${'A'.repeat(32)}` };
  const { status, text } = await node.call('PUT', 'sys/events/webhooks/a', { token: 'hvs.hooks', body });
  expect([status, text]).toEqual([400, expect.stringContaining('log in to this cluster')]);
});

test.each([429, 503])('a token lookup that fails with %i is not treated as a denial', async (status) => {
  respond = (response) => response.writeHead(status).end();
  expect((await node.call('GET', 'sys/mounts', { token: 'hvs.other' })).status).toBe(503);
});

const journal = 'sys/forwarding/journal/secret';
const fetchData = async (method: string, path: string) =>
  (await node.call(method, path)).body['data'] as { cursor: string; paths: string[] };
const switchAt = (cursor: string) => node.call('DELETE', `sys/forwarding/mounts/secret?cursor=${cursor}`);

test('the journal lists every possibly applied write across a restart, and a stale cursor cannot switch the mount', async () => {
  const { cursor } = await fetchData('PUT', journal);
  for (const status of [200, 403, 500]) {
    respond = (response) => response.writeHead(status).end();
    await node.call('PUT', `secret/${status}`, { token: 'hvs.old' });
  }
  await node.stop();
  await node.start();
  const read = await fetchData('GET', `${journal}?cursor=${cursor}`);
  expect(read.paths).toEqual(['200', '500']);
  expect((await switchAt(cursor)).status).toBe(400);
  expect((await switchAt(read.cursor)).status).toBe(204);
  expect((await node.call('GET', `${journal}?cursor=${read.cursor}`)).status).toBe(400);
});

test.each([
  { isSwitched: false, status: 200 },
  { isSwitched: true, status: 409 },
])('a write in flight is in the journal or is not acknowledged: %j', async ({ isSwitched, status }) => {
  const arrived = Promise.withResolvers<ServerResponse>();
  respond = arrived.resolve;
  const written = node.call('PUT', 'secret/slow', { token: 'hvs.old' });
  const response = await arrived.promise;
  const { cursor } = await fetchData('PUT', journal);
  if (isSwitched) await switchAt(cursor);
  response.end('{}');
  expect((await written).status).toBe(status);
  if (!isSwitched) expect((await fetchData('GET', `${journal}?cursor=${cursor}`)).paths).toEqual(['slow']);
});

test('an unauthenticated client adds nothing to the journal but an ACME revocation', async () => {
  await node.call('PUT', 'sys/mounts/pki', { body: { type: 'pki' } });
  const { cursor } = await fetchData('PUT', 'sys/forwarding/journal/pki');
  for (const path of ['ocsp', 'acme/new-account', 'acme/revoke-cert'])
    expect((await node.call('POST', `pki/${path}`, { token: 'junk' })).status).toBe(200);
  respond = (response) => response.writeHead(500).end();
  expect((await node.call('PUT', 'pki/roles/a', { token: 'junk' })).status).toBe(500);
  expect((await fetchData('GET', `sys/forwarding/journal/pki?cursor=${cursor}`)).paths).toEqual(['acme/revoke-cert']);
});

test('an access report does not know who can log in at the source Vault', async () => {
  const listNotes = async () => String((await node.data('GET', 'sys/access/path?path=secret/a'))['indirect_notes']);
  expect(await listNotes()).toMatch(/through auth\/userpass\/.*through sys\/forwarding/);
  await node.call('DELETE', 'sys/forwarding');
  expect(await listNotes()).not.toContain('unknown');
});
