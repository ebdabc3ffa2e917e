// The CLI behind a gateway: a path prefix, an identity-aware proxy, and pages that are not the node's.
import { once } from 'node:events';
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, request as forward } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { decodeUserInvitation, encodeUserInvitation } from '../workloads/host/enrollment-token.ts';
import { resolveHeadersFor } from './settings.ts';
import { createTerminal, runCli } from '../program/run-cli.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());
await node.data('POST', 'sys/auth/userpass', { type: 'userpass' });
await node.data('POST', 'sys/mounts/secret', { type: 'kv-v2' });
const header = 'Authorization=Bearer gateway-secret';

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const address = server.address();
  return `http://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`;
}

/** Serves the node at `/vault`, and a login page to a client without the gateway's token. */
async function startGateway(): Promise<string> {
  const origin = await listen((request, response) => {
    const { url = '', method, headers } = request;
    if (!url.startsWith('/vault/')) return void response.writeHead(404).end();
    if (headers.authorization !== 'Bearer gateway-secret')
      return void response.writeHead(200, { 'Content-Type': 'text/html' }).end('<h1>Sign in</h1>');
    const outgoing = forward(node.http + url.slice('/vault'.length), { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(outgoing.on('error', () => response.destroy()));
  });
  return `${origin}/vault`;
}

function createShell(environment: { readonly [name: string]: string } = {}) {
  const terminal = createTerminal(mkdtempSync(join(node.folder, 'home-')), environment);
  return (line: string, ...rest: string[]) => runCli([...line.split(' '), ...rest], terminal);
}

test.each([
  [200, 'text/html', '<h1>Sign in</h1>'],
  [200, 'text/plain', 'Sign in'],
  [200, 'application/json', '{"message":"Sign in"}'],
  [200, 'text/plain', ''],
  [302, 'text/html', 'Sign in'],
  [403, 'application/json', '{"message":"Sign in"}'],
  [404, 'text/html', 'Sign in'],
])("fails on a proxy's response with status %i and the type %s", async (status, type, body) => {
  const address = await listen((_, response) => response.writeHead(status, { 'Content-Type': type }).end(body));
  const shell = createShell({ LOCKSTEP_ADDR: address, LOCKSTEP_TOKEN: 'token', LOCKSTEP_IMPACT: 'off' });
  for (const line of ['write sys/policies/acl/x policy=x', 'token revoke --self', 'read secret/data/a']) {
    const { code, out, err } = await shell(line);
    expect({ line, code, out }).toEqual({ line, code: 2, out: '' });
    expect(err).toContain("not from Lockstep's HTTP API");
    expect(err).not.toContain('Sign in');
  }
});

test('saves no login page as a snapshot', async () => {
  const file = join(node.folder, 'page.snapshot');
  const shell = createShell({ LOCKSTEP_ADDR: await startGateway(), LOCKSTEP_TOKEN: node.rootToken });
  expect((await shell('snapshot save', file)).err).toContain("not from Lockstep's HTTP API");
  expect(existsSync(file)).toBe(false);
  expect(await shell('snapshot save', file, '--header', header)).toMatchObject({ code: 0 });
});

test("a context's headers pass the gateway, and go to no other address", async () => {
  const shell = createShell();
  const file = join(node.folder, 'header');
  writeFileSync(file, 'Bearer gateway-secret\n');
  await shell(`context set prod --address=${await startGateway()}`);
  expect((await shell('login', node.rootToken)).err).toContain('--header');
  await shell(`context set prod --header=Authorization=@${file}`);
  expect(await shell('login', node.rootToken)).toMatchObject({ code: 0 });
  expect(await shell('kv put secret/app KEY=one')).toMatchObject({ code: 0 });
  expect(await shell('run --env secret/app -- sh -c', 'test "$KEY" = one')).toMatchObject({ code: 0 });
  const { out: curl } = await shell('read --output-curl-string sys/mounts');
  expect(curl).toContain('/vault/v1/sys/mounts');
  expect(curl + (await shell('context list --format=json')).out).not.toContain('gateway-secret');

  const received: unknown[] = [];
  const other = await listen((request, response) => {
    received.push(request.headers.authorization);
    response.writeHead(204).end();
  });
  await shell(`read sys/mounts --context=prod --address=${other}`);
  expect((await shell(`context set prod --address=${other}`)).err).toContain('headers');
  await shell('read sys/mounts');
  expect(received).toEqual([undefined, undefined]);
});

test("an invitation keeps the gateway's address, and its context keeps the headers", async () => {
  const address = await startGateway();
  const VAULT_HEADERS = JSON.stringify({ Authorization: 'Bearer gateway-secret' });
  const admin = createShell({ VAULT_ADDR: `${address}/`, VAULT_TOKEN: node.rootToken, VAULT_HEADERS });
  const { invitation, link } = JSON.parse((await admin('user invite mia --format=json')).out);
  expect(decodeUserInvitation(invitation).regions).toEqual([['', [`${address}/`]]]);
  expect(link).toContain(`${address}/ui/#/`);
  const mia = createShell();
  expect(await mia('login', invitation, 'password=first-one', '--header', header)).toMatchObject({ code: 0 });
  expect(await mia('token lookup')).toMatchObject({ code: 0 });
});

test('an invitation passes a proxy that has its own certificate, with the suggested --ca-cert', async () => {
  await node.client.write('sys/mounts/proxy-ca', { type: 'pki' });
  await node.client.write('proxy-ca/root/generate/internal', { common_name: 'Proxy CA', key_type: 'ec' });
  await node.client.write('proxy-ca/roles/proxy', {
    allow_ip_sans: true,
    allow_any_name: true,
    key_type: 'ec',
    ttl: '1h',
  });
  const issued = await node.client.write('proxy-ca/issue/proxy', { common_name: 'proxy', ip_sans: '127.0.0.1' });
  const tls = { cert: String(issued['certificate']), key: String(issued['private_key']) };
  const proxy = createTlsServer(tls, (request, response) => {
    const { url, method, headers } = request;
    const outgoing = forward(`${node.http}${url}`, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    request.pipe(outgoing);
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  const address = `https://127.0.0.1:${Object(proxy.address()).port}`;

  const admin = createShell({ VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken });
  const { out } = await admin(`user invite tls --user-address=${address}`);
  const invitation = encodeUserInvitation({
    ...decodeUserInvitation(out),
    trust: { kind: 'hash', value: 'a'.repeat(64) },
  });
  const user = createShell();
  expect((await user('login', invitation, 'password=first-one')).err).toContain('add --ca-cert=FILE');
  expect((await user('login', invitation, 'password=first-one', '--ca-cert=')).code).toBe(2);
  const caFile = join(node.folder, 'proxy-ca.pem');
  writeFileSync(caFile, String(issued['issuing_ca']));
  expect(await user('login', invitation, 'password=first-one', `--ca-cert=${caFile}`)).toMatchObject({ code: 0 });
  expect(await user('token lookup')).toMatchObject({ code: 0 });
});

test("an agent sends the header variable only to the address variable's server", () => {
  const resolve = (VAULT_ADDR?: string) =>
    resolveHeadersFor(['https://127.0.0.1'], {}, createTerminal('/', { VAULT_ADDR, VAULT_HEADERS: '{"A":"b"}' }));
  expect([undefined, '127.0.0.1', '127.0.0.2'].map(resolve)).toEqual([{ a: 'b' }, { a: 'b' }, undefined]);
});

test.each(['X-Vault-Token=hunter2', 'Content-Length=hunter2', 'A: hunter2', 'A: hunter2=', 'A=hunter2\r\nB: c'])(
  'refuses the header %j, and does not repeat its value',
  async (given) => {
    const { code, err } = await createShell({ LOCKSTEP_ADDR: node.http })('status --header', given);
    expect(code).toBe(1);
    expect(err).toContain('--header NAME=VALUE');
    expect(err).not.toContain('hunter2');
  },
);

test('run --login sends the headers of the variable, and keeps them from its command', async () => {
  await node.data('POST', 'sys/auth/approle', { type: 'approle' });
  await node.data('PUT', 'sys/policies/acl/job', { policy: 'path "secret/*" { capabilities = ["read"] }' });
  await node.data('POST', 'auth/approle/role/job', { token_policies: 'job', role_id: 'job' });
  await node.data('POST', 'secret/data/job', { data: { KEY: 'one' } });
  const file = join(node.folder, 'secret-id');
  writeFileSync(file, String((await node.data('POST', 'auth/approle/role/job/secret-id', {}))['secret_id']));
  const LOCKSTEP_HEADERS = JSON.stringify({ Authorization: 'Bearer gateway-secret' });
  const shell = createShell({ LOCKSTEP_ADDR: await startGateway(), LOCKSTEP_HEADERS });
  const line = `run --login approle,role_id=job,secret_id_file=${file} --env secret/job -- sh -c`;
  expect(await shell(line, 'test "$KEY$LOCKSTEP_HEADERS" = one')).toMatchObject({ code: 0, err: '' });
});

test('an invitation that the gateway stops names --header, and leaves no context', async () => {
  const admin = createShell({ VAULT_ADDR: await startGateway(), VAULT_TOKEN: node.rootToken });
  const { invitation } = JSON.parse((await admin('user invite ann --format=json --header', header)).out);
  const ann = createShell();
  expect.soft((await ann('login', invitation, 'password=first-one')).err).toContain('--header');
  expect((await ann('context list')).out).not.toContain('ann.');
});

test.each([
  'write secret/data/acme/db a=b',
  'write sys/policies/acl/acme-admin a=b',
  'operator init',
  'operator unseal a',
])("%s fails on a proxy's JSON", async (line) => {
  const address = await listen((_, response) =>
    response.writeHead(200, { 'Content-Type': 'application/json' }).end('{"message":"Sign in"}'),
  );
  const shell = createShell({ LOCKSTEP_ADDR: address, LOCKSTEP_TOKEN: 'token', LOCKSTEP_IMPACT: 'off' });
  const { code, err } = await shell(line);
  expect(code).not.toBe(0);
  expect(err).toContain("not from Lockstep's HTTP API");
});
