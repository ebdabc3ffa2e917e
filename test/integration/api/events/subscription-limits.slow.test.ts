import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import {
  subscriptionsPerTokenMax,
  subscriptionsPerClientMax,
} from '@lockstep/server/features/api/events/subscriptions';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';

const password = 'a long password';
const policy = `
path "sys/events/subscribe/*" { capabilities = ["read"] }
path "notes/*" {
  capabilities = ["list", "subscribe"]
  subscribe_event_types = ["*"]
}
path "auth/token/create" { capabilities = ["update"] }`;

let node: TestNode;
beforeAll(async () => {
  node = await startTestNode();
  await node.call('PUT', 'sys/policies/acl/events', { body: { policy } });
  await node.call('POST', 'sys/mounts/notes', { body: { type: 'kv' } });
  await node.call('POST', 'sys/auth/userpass', { body: { type: 'userpass' } });
  await node.call('POST', 'auth/userpass/users/a', { body: { password, token_policies: 'events' } });
});
afterAll(() => node.close());

async function requestToken(path: string, body: { readonly [name: string]: unknown }, token: string): Promise<string> {
  const response = await node.call('POST', `auth/${path}`, { body, token });
  return (response.body['auth'] as { readonly client_token: string }).client_token;
}

const logIn = (): Promise<string> => requestToken('userpass/login/a', { password }, '');
const createOrphan = (): Promise<string> =>
  requestToken('token/create-orphan', { policies: ['events'] }, node.rootToken);

test.each([
  ['the logins of one user', logIn, logIn],
  [
    'the descendants of one token',
    createOrphan,
    (parent: string) => requestToken('token/create', { type: 'batch' }, parent),
  ],
])(
  '%s share a limit that leaves subscriptions for other clients, and all receive an event',
  async (_, first, another) => {
    const parent = await requestToken('token/create', {}, await first());
    const open = [];
    while (open.length < subscriptionsPerClientMax) {
      const token = await requestToken('token/create', {}, parent);
      const opening = Array.from({ length: subscriptionsPerTokenMax }, () => subscribeToEvents(node, '*', token));
      open.push(...(await Promise.all(opening)));
      await expect(subscribeToEvents(node, '*', token)).rejects.toThrow(/^429 .*a token may have/);
    }
    const last = await another(parent);
    await expect(subscribeToEvents(node, '*', last)).rejects.toThrow(/^429 .*one entity or token tree/);
    open.push(await subscribeToEvents(node, '*', await createOrphan()));
    await node.call('POST', 'notes/a', { body: { value: 'changed' } });
    for (const listener of open) expect((await listener.next()).data.event.metadata['path']).toBe('notes/a');
    for (const listener of open) listener.close();
    await waitUntil(() => subscribeToEvents(node, '*', last).then(Boolean, () => false));
  },
);
