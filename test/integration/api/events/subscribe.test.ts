import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bytesFromSubscriberBetweenPingsMax } from '@lockstep/server/listeners/http/event-sockets';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { type ReceivedEvent, subscribeToEvents } from '../../../support/subscriber.fixture.ts';

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  await node.call('POST', 'sys/mounts/old', { body: { type: 'kv' } });
});
afterAll(() => node.close());

const put = async (path: string, token?: string): Promise<void> => {
  const { status } = await node.call('PUT', `secret/data/${path}`, {
    body: { data: { password: 'hush' } },
    ...(token === undefined ? {} : { token }),
  });
  expect(status).toBe(200);
};

const allowed = `
path "sys/events/subscribe/kv*" { capabilities = ["read"] }
path "secret/data/app/*" { capabilities = ["list", "subscribe"] subscribe_event_types = ["kv-v2/data-*"] }`;

async function createToken(policy: string): Promise<string> {
  const name = `p${Math.random().toString(36).slice(2)}`;
  await node.call('PUT', `sys/policies/acl/${name}`, { body: { policy } });
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: [name] } });
  return (body['auth'] as { readonly client_token: string }).client_token;
}

const summarize = ({ data }: ReceivedEvent): string => `${data.event_type} ${data.event.metadata['path']}`;

test("sends KV events in Vault's format, without secret values", async () => {
  const subscriber = await subscribeToEvents(node, 'kv*');
  await put('app/a');
  const event = await subscriber.next();
  expect(event).toEqual({
    id: event.id,
    source: expect.stringMatching(/^vault:\/\/lockstep-/),
    specversion: '1.0',
    type: '*',
    datacontenttype: 'application/json',
    time: expect.stringMatching(/^20\d\d-.*Z$/),
    data: {
      event: {
        id: event.id,
        metadata: {
          current_version: '1',
          data_path: 'secret/data/app/a',
          modified: 'true',
          operation: 'data-write',
          path: 'secret/data/app/a',
        },
      },
      event_type: 'kv-v2/data-write',
      plugin_info: {
        mount_class: 'secret',
        mount_accessor: expect.stringMatching(/^kv_/),
        mount_path: 'secret/',
        plugin: 'kv',
      },
    },
  });
  await node.call('POST', 'secret/delete/app/a', { body: { versions: [1] } });
  await node.call('PUT', 'old/x', { body: { a: 'b' } });
  await node.call('DELETE', 'old/x');
  expect([
    summarize(await subscriber.next()),
    summarize(await subscriber.next()),
    summarize(await subscriber.next()),
  ]).toEqual(['kv-v2/delete secret/delete/app/a', 'kv-v1/write old/x', 'kv-v1/delete old/x']);
  subscriber.close();
});

test('replays missed events on reconnect, even after a restart', async () => {
  const first = await subscribeToEvents(node, 'kv*');
  await put('gap/1');
  const { id } = await first.next();
  first.close();
  for (const name of ['gap/2', 'gap/3']) await put(name);
  await node.stop();
  await node.start();
  const again = await subscribeToEvents(node, 'kv*', undefined, `&after=${id}&path=secret/data/gap`);
  expect([summarize(await again.next()), summarize(await again.next())]).toEqual([
    'kv-v2/data-write secret/data/gap/2',
    'kv-v2/data-write secret/data/gap/3',
  ]);
  again.close();
});

test('filters events by policy and applies policy changes immediately', async () => {
  const name = 'narrow';
  await node.call('PUT', `sys/policies/acl/${name}`, { body: { policy: allowed } });
  const created = await node.call('POST', 'auth/token/create', { body: { policies: [name] } });
  const token = (created.body['auth'] as { readonly client_token: string }).client_token;
  const subscriber = await subscribeToEvents(node, 'kv*', token);
  await put('other/a');
  await node.call('PUT', 'secret/metadata/app/a', { body: { max_versions: 3 } });
  await put('app/b');
  expect(summarize(await subscriber.next())).toBe('kv-v2/data-write secret/data/app/b');
  const policy = allowed.replace('secret/data/app/', 'secret/data/other/');
  await node.call('PUT', `sys/policies/acl/${name}`, { body: { policy } });
  await put('app/c');
  await put('other/d');
  expect(summarize(await subscriber.next())).toBe('kv-v2/data-write secret/data/other/d');
  await node.call('PUT', `sys/policies/acl/${name}`, {
    body: { policy: policy.replace('subscribe/kv', 'subscribe/pki') },
  });
  expect(await subscriber.ended()).toMatch(/^1008 permission denied.*; after=\d+-\d+$/);
});

test('disconnects a revoked token without sending further events', async () => {
  const token = await createToken(allowed);
  const subscriber = await subscribeToEvents(node, 'kv*', token);
  await node.call('POST', 'auth/token/revoke', { body: { token } });
  await put('app/late');
  expect(await subscriber.ended()).toMatch(/^1008 permission denied/);
  await expect(subscriber.next()).rejects.toThrow('ended');
});

test('rejects unauthenticated and unauthorized clients', async () => {
  await expect(subscribeToEvents(node, 'kv*', '')).rejects.toThrow('403');
  await expect(subscribeToEvents(node, 'kv*', 'hvs.none')).rejects.toThrow('403');
  await expect(subscribeToEvents(node, 'database*', await createToken(allowed))).rejects.toThrow('403');
  const plain = await node.call('GET', 'sys/events/subscribe/kv*?json=true');
  expect(plain.status).toBe(426);
});

test.each([
  ['&after=yesterday', 'after must be the id of an event'],
  ['&after=999999999-1', 'ahead of the current index'],
  ['&filter=a', 'filter is not a subscription option'],
  [`&namespaces=${'n'.repeat(257)}`, 'at most 256 characters'],
])('rejects %s', async (more, message) => {
  await expect(subscribeToEvents(node, 'kv*', undefined, more)).rejects.toThrow(message);
});

test('disconnects a client that sends a message', async () => {
  const subscriber = await subscribeToEvents(node, 'kv*');
  subscriber.socket.send('hello');
  expect(await subscriber.ended()).toBe('1003 client messages are not supported');
});

test.each(['GET', 'LIST'])(
  'an upgrade pipelined behind a %s closes the connection, not the process',
  async (method) => {
    const socket = connect(node.config.http.port, '127.0.0.1').resume();
    const upgrade =
      'GET /v1/sys/events/subscribe/* HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n';
    socket.write(`${method} /v1/sys/mounts HTTP/1.1\r\nHost: a\r\n\r\n${upgrade}`);
    // The keep-alive timeout is longer than the poll's deadline, but not than the test's.
    await expect.poll(() => socket.closed).toBe(true);
    await put('app/still');
    expect(node.logged).not.toContain('-fault');
  },
);

test.each(['ping', 'pong'] as const)('a flood of %s frames closes the connection', async (kind) => {
  const { socket, ended } = await subscribeToEvents(node, 'kv*');
  socket.ping();
  await once(socket, 'pong');
  for (let bytes = 0; bytes <= bytesFromSubscriberBetweenPingsMax; bytes += 100) socket[kind](Buffer.alloc(100));
  expect(await ended()).toBe('1006 ');
});
