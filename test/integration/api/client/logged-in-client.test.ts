import { openHttpClient } from '@lockstep/client/http-client';
import type { Client, Outcome } from '@lockstep/client/client';
import { createAuthenticatedClient } from '@lockstep/client/authenticated-client';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';

// Tests that a client with automatic login keeps working when its token nears expiry or is revoked.
let node: TestNode;
let client: Client;
let logins = 0;
const login = {
  path: 'auth/userpass/login/web',
  data: () => {
    logins += 1;
    return { password: 'right' };
  },
};
beforeAll(async () => {
  node = await startTestNode();
  client = openHttpClient({ addresses: [node.http] });
  await node.call('POST', 'sys/auth/userpass', { body: { type: 'userpass' } });
  await node.call('POST', 'auth/userpass/users/web', { body: { password: 'right', token_ttl: '3s' } });
});
afterAll(async () => {
  client.close();
  await node.close();
});

const getAccessor = (outcome: Outcome): string =>
  outcome.kind === 'applied' ? (outcome.data['accessor'] as string) : `${outcome.kind}: ${outcome.message}`;

test('shares one login between concurrent requests, and logs in again only after revocation', async () => {
  const service = createAuthenticatedClient(client, login);
  const lookUpSelf = async (): Promise<string> => getAccessor(await service.request('read', 'auth/token/lookup-self'));
  const [first, second] = await Promise.all([lookUpSelf(), lookUpSelf()]);
  expect([first === second, logins]).toEqual([true, 1]);
  await node.call('POST', 'auth/token/revoke-accessor', { body: { accessor: first } });
  expect(await lookUpSelf()).not.toBe(first);
  expect(logins).toBe(2);
  expect(await service.request('read', 'sys/policies/acl/default')).toMatchObject({ kind: 'refused', code: 'denied' });
  expect(logins).toBe(2);
  service.close();
});

test('renews the token before it expires', async () => {
  const service = createAuthenticatedClient(client, login);
  const lookUpSelf = async (): Promise<Outcome> => await service.request('read', 'auth/token/lookup-self');
  const first = getAccessor(await lookUpSelf());
  await waitUntil(async () => {
    const outcome = await lookUpSelf();
    return outcome.kind === 'applied' && outcome.data['last_renewal_time'] !== undefined;
  });
  expect(getAccessor(await lookUpSelf())).toBe(first);
  service.close();
});

test('returns a login error and retries the login on the next request', async () => {
  let password = 'wrong';
  const service = createAuthenticatedClient(client, { path: login.path, data: () => ({ password }) });
  expect(await service.request('read', 'auth/token/lookup-self')).toMatchObject({ code: 'invalid-input' });
  password = 'right';
  expect((await service.request('read', 'auth/token/lookup-self')).kind).toBe('applied');
  service.close();
});
