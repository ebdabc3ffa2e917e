import { createHmac } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import { webhooksMax } from '@lockstep/server/features/api/events/webhooks/write-webhook';
import { webhookResponseBytesMax } from '@lockstep/server/features/api/events/webhooks/post-event';
import { eventHistoryBytesMax } from '@lockstep/server/apply/event-history';
import { webhookSigningKey, startWebhookReceiver } from './receiver.fixture.ts';

const hooks = 'sys/events/webhooks';
const unused = { url: 'http://127.0.0.1:1/', secret: `whsec_${webhookSigningKey.toString('base64')}` };
let node: TestNode;

beforeAll(async () => {
  node = await startTestNode();
  await write('sys/mounts/secret', { type: 'kv' });
});
afterEach(async () => {
  const { data } = (await node.call('GET', `${hooks}?list=true`)).body as { data?: { keys: string[] } };
  await Promise.all((data?.keys ?? []).map((name) => node.call('DELETE', `${hooks}/${name}`)));
  expect(node.logged).not.toContain('-fault');
});
afterAll(() => node.close());

async function write(path: string, body: object, token = node.rootToken): Promise<void> {
  await node.client.with({ token }).send('PUT', path, { ...body });
}

async function put(...paths: readonly string[]): Promise<void> {
  for (const path of paths) await write(`secret/${path}`, { password: 'hush' });
}

async function expectStatus(name: string, expected: object): Promise<void> {
  const read = async (): Promise<unknown> => (await node.call('GET', `${hooks}/${name}`)).body['data'];
  await expect.poll(read).toMatchObject(expected);
}

async function createToken(name: string, policy: string): Promise<string> {
  await write(`sys/policies/acl/${name}`, { policy });
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: [name] } });
  return (body['auth'] as { readonly client_token: string }).client_token;
}

const manage = `path "${hooks}/*" { capabilities = ["create", "update", "read", "delete", "sudo"] }\n`;
const subscribe = `path "sys/events/subscribe/*" { capabilities = ["read"] }
path "secret/app/*" { capabilities = ["list", "subscribe"] subscribe_event_types = ["*"] }`;

test.each([
  [{ url: undefined }, 'must be a URL'],
  [{ url: 'http://0.0.0.0:1/' }, 'must use https'],
  [{ url: 'https://a:b@127.0.0.1/' }, 'user or password'],
  [{ secret: undefined }, 'secret is required'],
  [{ secret: 'whsec_c2hvcnQ=' }, '24 to 64 bytes'],
  [{ ca_cert: 'none' }, 'in PEM'],
  [{ timeout: 61 }, 'from 1s to 60s'],
  [{ event_types: 'kv*,pki*' }, 'one pattern'],
  [{ path: 'secret/*' }, 'must not start'],
])('rejects %j', async (change, message) => {
  await expect(write(`${hooks}/a`, { ...unused, ...change })).rejects.toThrow(message);
});

test('the number of webhooks is bounded', async () => {
  for (let at = 0; at < webhooksMax; at++) await write(`${hooks}/n${at}`, unused);
  await expect(write(`${hooks}/more`, unused)).rejects.toThrow(`at most ${webhooksMax}`);
  await write(`${hooks}/n0`, { timeout: 60 });
});

test('webhooks need sudo and the right to subscribe', async () => {
  const token = await createToken('no-sudo', manage.replace(', "sudo"', '') + subscribe);
  for (const method of ['GET', 'PUT', 'DELETE'])
    expect((await node.call(method, `${hooks}/a`, { token })).status).toBe(403);
  await expect(write(`${hooks}/a`, unused, await createToken('manage', manage))).rejects.toThrow(
    /403.*also needs read/,
  );
});

test('matching events are signed, retried in order, and show no secret', async () => {
  await using receiver = await startWebhookReceiver((response, number) =>
    response.writeHead(number === 1 ? 500 : 204).end(),
  );
  await put('app/earlier');
  await write(`${hooks}/a`, { ...receiver.fields, path: 'secret/app', event_types: '*/write' });
  await node.call('DELETE', 'secret/app/earlier');
  await put('app/1', 'apple', 'app/2');
  await expectStatus('a', { state: 'active', delivered: 2, dropped: 0, gaps: 0 });
  expect(receiver.names()).toEqual(['1', '1', '2']);
  expect(new Set(receiver.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(2);
  for (const { headers, body } of receiver.requests) {
    const signed = [headers['webhook-id'], headers['webhook-timestamp'], body].join('.');
    expect(headers['webhook-signature']).toBe(
      `v1,${createHmac('sha256', webhookSigningKey).update(signed).digest('base64')}`,
    );
    expect(body).not.toContain('hush');
  }
  const { text } = await node.call('GET', `${hooks}/a`);
  expect(text + node.audited + node.logged).not.toContain(webhookSigningKey.toString('base64'));
});

test('bad receivers fail within bounds and delay no other webhook', async () => {
  await using opened = new AsyncDisposableStack();
  const good = opened.use(await startWebhookReceiver());
  const bad: readonly (readonly [string, (response: ServerResponse) => unknown, object?])[] = [
    ['in time', () => undefined, { timeout: 1 }],
    ['status 307', (response) => response.writeHead(307, { location: good.fields.url }).end()],
    ['more than', (response) => response.end(Buffer.alloc(webhookResponseBytesMax + 1))],
    ['in time', (response) => response.write('never ends'), { timeout: 1 }],
    ['no answer', (response) => response.writeHead(101, { connection: 'upgrade', upgrade: 'a' }).end()],
    ['invalid HTTP status', (response) => response.writeHead(999).end()],
    ['malformed HTTP', (response) => response.socket?.end('HTTP/1.1 200 OK\r\na: \0\r\n\r\n')],
    ['HEADERS_OVERFLOW', (response) => response.writeHead(200, { a: 'a'.repeat(100_000) }).end()],
    ['SELF_SIGNED', (response) => response.end(), { ca_cert: '' }],
  ];
  const hanging = opened.use(await startWebhookReceiver(() => undefined));
  await write(`${hooks}/hanging`, { ...hanging.fields, timeout: 60 });
  for (const [at, [, respond, more]] of bad.entries())
    await write(`${hooks}/n${at}`, {
      ...opened.use(await startWebhookReceiver(respond)).fields,
      max_attempts: 1,
      ...more,
    });
  await write(`${hooks}/good`, good.fields);
  await put('1');
  for (const [at, [error]] of bad.entries())
    await expectStatus(`n${at}`, { state: 'failing', dropped: 1, last_error: expect.stringContaining(error) });
  await put('2');
  await expect.poll(good.names).toEqual(['1', '2']);
  // The first attempt has not timed out yet.
  await expectStatus('hanging', { state: 'active' });
  expect(hanging.names()).toEqual(['1']);
});

test("a webhook has its last writer's current policies, also after that token is revoked", async () => {
  await using receiver = await startWebhookReceiver();
  await write(`${hooks}/a`, unused);
  await put('other/pending');
  const token = await createToken('narrow', manage + subscribe);
  await write(`${hooks}/a`, receiver.fields, token);
  await write('auth/token/revoke', { token });
  await put('other/1', 'app/2');
  await expectStatus('a', { delivered: 1 });
  await write('sys/policies/acl/narrow', { policy: manage });
  await expectStatus('a', { state: 'denied' });
  await put('app/3', 'other/4');
  await write('sys/policies/acl/narrow', { policy: subscribe.replace('app/', 'other/') });
  await expect.poll(receiver.names).toEqual(['2', '4']);
});

test('a restore ends subscriptions, and a webhook counts a gap and continues', async () => {
  await using receiver = await startWebhookReceiver();
  await write(`${hooks}/a`, receiver.fields);
  const { bytes: snapshot } = await node.call('GET', 'sys/storage/raft/snapshot');
  const listener = await subscribeToEvents(node, '*');
  await write('sys/policies/acl/lost', { policy: manage });
  await node.client.write('sys/storage/raft/snapshot', snapshot);
  await put('1');
  expect(await listener.ended()).toMatch(/^1008 .*no longer stored/);
  await expectStatus('a', { state: 'active', delivered: 1, gaps: 1 });
  expect(receiver.names()).toEqual(['1']);
});

test('a webhook that falls behind the stored history counts a gap and continues', async () => {
  await using receiver = await startWebhookReceiver();
  await write('sys/mounts/noisy', { type: 'kv', options: { version: '2' } });
  await write('noisy/data/a', { data: { a: 'b' } });
  await write(`${hooks}/a`, { ...unused, path: 'secret' });
  await put('lost');
  await expectStatus('a', { state: 'failing' });
  // Use a long version list to make each delete event large. Large events fill the event history quickly.
  const versions = Array.from({ length: 1000 }, (_, at) => 10 ** 14 + at).with(0, 1);
  for (let bytes = 0; bytes < eventHistoryBytesMax; bytes += 50 * JSON.stringify(versions).length)
    await Promise.all(Array.from({ length: 50 }, () => write('noisy/delete/a', { versions })));
  await put('kept');
  await write(`${hooks}/a`, receiver.fields);
  await expectStatus('a', { state: 'active', delivered: 1, gaps: expect.toSatisfy((gaps: number) => gaps > 0) });
  expect(receiver.names()).toEqual(['kept']);
});
