import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { Secret } from '@lockstep/contract/secret';
import { createRequestHandler } from '@lockstep/server/node/node';
import type { Subscription } from '@lockstep/server/request/subscription';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { subscribeToEvents, type TestSubscriber } from '../../../support/subscriber.fixture.ts';

const unrelatedCount = 8;

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  await node.data('POST', 'sys/namespaces/shop');
  for (const namespace of ['', 'shop/']) await node.data('POST', `${namespace}sys/mounts/kv`, { type: 'kv' });
});
afterAll(() => node.close());

const write = (path: string) => node.data('POST', path, { value: 'changed' });
const readPath = async ({ next }: TestSubscriber) => (await next()).data.event.metadata['path'];

async function allowEvents(name: string, ...paths: readonly string[]): Promise<void> {
  const rules = paths.map((path) => [path, { capabilities: ['list', 'subscribe'], subscribe_event_types: ['*'] }]);
  const subscribing = ['', 'shop/'].map((at) => [`${at}sys/events/subscribe/*`, { capabilities: ['read'] }]);
  const policy = JSON.stringify({ path: Object.fromEntries([...subscribing, ...rules]) });
  await node.data('POST', `sys/policies/acl/${name}`, { policy });
}

async function createToken(policy: string): Promise<string> {
  const { text } = await node.call('POST', 'auth/token/create-orphan', { body: { policies: [policy] } });
  return JSON.parse(text).auth.client_token;
}

/** Subscribes without a listener, so that the test can read the position at any time. */
async function openSubscription(token: string, { namespace = '', path = '' } = {}): Promise<Subscription> {
  const reply = await createRequestHandler(
    node.server.context,
    () => undefined,
  )({
    operation: 'read',
    path: 'sys/events/subscribe/*',
    data: { json: true, path },
    token: Secret.fromText(token),
    namespace,
    takesEvents: true,
    transport: 'http',
    remoteAddress: '127.0.0.1',
    requestId: randomUUID(),
    signal: new AbortController().signal,
    idempotencyKey: undefined,
    wrapTtl: undefined,
    deadlineMs: undefined,
  });
  assert(reply.kind === 'events');
  return reply.subscription;
}

test('an event wakes only the subscribers that it concerns, and the others pass it later', async () => {
  await allowEvents('unrelated', 'kv/common', 'kv/other/*', 'kv/other/+/key', 'shop/kv/*');
  const unrelated = [
    await openSubscription(node.rootToken, { path: 'kv/common' }),
    await openSubscription(await createToken('unrelated'), { namespace: 'shop' }),
  ];
  while (unrelated.length < unrelatedCount) unrelated.push(await openSubscription(await createToken('unrelated')));
  const firstEvents = unrelated.map(({ events }) => events[Symbol.asyncIterator]().next());
  await allowEvents('concerned', 'kv/+/key');
  const concerned = await subscribeToEvents(node, '*', await createToken('concerned'));
  let id = '';
  const countPassed = (): number => unrelated.filter(({ position }) => position() === id).length;
  const countWoken = async (): Promise<number> => {
    await write('kv/own/key');
    ({ id } = await concerned.next());
    return countPassed();
  };
  // The periodic authorization check can coincide with an attempt.
  await expect.poll(countWoken).toBe(0);
  await expect.poll(countPassed).toBe(unrelatedCount);
  for (const namespace of ['', 'shop/']) await write(`${namespace}kv/common`);
  for (const { value } of await Promise.all(firstEvents)) expect(value).toMatchObject({ path: 'kv/common' });
  concerned.close();
  for (const subscription of unrelated) await subscription.close();
});

test('an idle subscriber receives the first event that a new permission allows', async () => {
  await allowEvents('growing', 'kv/old');
  const subscriber = await subscribeToEvents(node, '*', await createToken('growing'));
  await write('kv/old');
  expect(await readPath(subscriber)).toBe('kv/old');
  await allowEvents('growing', 'kv/old', 'kv/new');
  for (const path of ['kv/new', 'kv/unrelated', 'kv/old']) await write(path);
  expect([await readPath(subscriber), await readPath(subscriber)]).toEqual(['kv/new', 'kv/old']);
  subscriber.close();
});

test('unrelated events do not postpone the end of a revoked subscription', async () => {
  await allowEvents('revoked', 'kv/quiet');
  const token = await createToken('revoked');
  const { socket, ended } = await subscribeToEvents(node, '*', token);
  await node.data('POST', 'auth/token/revoke', { token });
  while (socket.readyState === socket.OPEN) await write('kv/unrelated');
  expect(await ended()).toMatch(/^1008 permission denied/);
});
