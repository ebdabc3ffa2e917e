import { on } from 'node:events';
import { ChannelCredentials, Client, Metadata, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { subscriptionsPerTokenMax } from '@lockstep/server/features/api/events/subscriptions';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { loadProtos, getServiceDefinition } from '@lockstep/server/listeners/grpc/protos';

const method = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.EventService')['Subscribe'] ?? expect.unreachable();
const policy = `path "sys/events/subscribe/kv*" { capabilities = ["read"] }
path "secret/data/app/*" { capabilities = ["list", "subscribe"] subscribe_event_types = ["*"] }`;
let node: TestNode;
let client: Client;

beforeAll(async () => {
  node = await startTestNode();
  client = new Client(node.grpc, ChannelCredentials.createInsecure());
  await node.call('POST', 'sys/mounts/secret', { body: { type: 'kv', options: { version: '2' } } });
  await node.call('PUT', 'sys/policies/acl/app', { body: { policy } });
});
afterAll(async () => {
  client.close();
  await node.close();
});

const put = (path: string): Promise<unknown> => node.call('PUT', `secret/data/${path}`, { body: { data: { a: 'b' } } });

async function createAppToken(): Promise<string> {
  const { body } = await node.call('POST', 'auth/token/create', { body: { policies: ['app'] } });
  return (body['auth'] as { readonly client_token: string }).client_token;
}

/** Opens a subscription and waits for its first message. */
async function subscribe(request: object, token = node.rootToken) {
  const metadata = new Metadata();
  metadata.set('x-vault-token', token);
  const { path, requestSerialize, responseDeserialize } = method;
  const input = { event_types: 'kv-v2/*', ...request };
  const call = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, input, metadata);
  const messages = on(call, 'data');
  const next = async (): Promise<{ position: string; event?: { path: string } }> => (await messages.next()).value?.[0];
  return { call, next, start: (await next()).position };
}

test.each([
  [{ event_types: '' }, status.INVALID_ARGUMENT],
  [{ event_types: 'kv/../../../mounts' }, status.INVALID_ARGUMENT],
  [{ event_types: 'pki/*' }, status.PERMISSION_DENIED],
  [{ after: 'yesterday' }, status.INVALID_ARGUMENT],
  [{ after: '99999-1' }, status.FAILED_PRECONDITION],
])('rejects %j', async (request, code) => {
  await expect(subscribe(request, await createAppToken())).rejects.toMatchObject({ code });
});

test('a stream delivers only allowed events, ends when its token is revoked, and can be replayed', async () => {
  const token = await createAppToken();
  const { next, start } = await subscribe({}, token);
  await put('other');
  await put('app/a');
  const message = await next();
  expect(message.event).toMatchObject({
    id: message.position,
    event_type: 'kv-v2/data-write',
    data_path: 'secret/data/app/a',
    metadata: { current_version: '1' },
  });
  await node.call('POST', 'auth/token/revoke', { body: { token } });
  await put('app/b');
  await expect(next()).rejects.toMatchObject({ code: status.PERMISSION_DENIED });
  const again = await subscribe({ after: start, path: 'secret/data/app' });
  expect([await again.next(), (await again.next()).event?.path]).toEqual([message, 'secret/data/app/b']);
  again.call.cancel();
});

test('a client that stops reading blocks no write, loses nothing, and has no queue on the node', async () => {
  const token = await createAppToken();
  const paused = await subscribe({});
  const revoked = await subscribe({}, token);
  for (const { call } of [paused, revoked]) call.pause();
  const count = 300;
  for (let at = 0; at < count; at += 50)
    await Promise.all(Array.from({ length: 50 }, (_, more) => put(`app/${'x'.repeat(400)}${at + more}`)));
  await node.call('POST', 'auth/token/revoke', { body: { token } });
  for (const { call } of [paused, revoked]) call.resume();
  const readAll = async ({ next }: typeof paused): Promise<void> => {
    const paths = new Set<string>();
    while (paths.size < count) {
      const { event } = await next();
      if (event !== undefined) paths.add(event.path);
    }
  };
  await readAll(paused);
  // The stream must fail with PERMISSION_DENIED instead of delivering all events queued before the token was revoked.
  await expect(readAll(revoked)).rejects.toMatchObject({ code: status.PERMISSION_DENIED });
  paused.call.cancel();
});

test('streams count towards the limit until they are cancelled', async () => {
  const token = await createAppToken();
  const open = await Promise.all(Array.from({ length: subscriptionsPerTokenMax }, () => subscribe({}, token)));
  await expect(subscribe({}, token)).rejects.toMatchObject({ code: status.RESOURCE_EXHAUSTED });
  for (const { call } of open) call.cancel();
  await expect.poll(async () => (await subscribe({}, token)).start).toMatch(/^\d+-0$/);
});

test('a node that stops ends its streams', async () => {
  const { next } = await subscribe({});
  await node.stop();
  await expect(next()).rejects.toThrow(/UNAVAILABLE.*stopping/);
  expect(node.logged).not.toContain('-fault');
});
