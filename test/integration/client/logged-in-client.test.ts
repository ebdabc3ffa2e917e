import { openHttpClient } from '@lockstep/client/http-client';
import type { Client, Outcome } from '@lockstep/client/client';
import { loggedIn } from '@lockstep/client/logged-in';
import { openRealNode, type RealNode, until } from '../../support/real-node.fixture.ts';
import { afterAll, beforeAll, expect, test } from 'vitest';

// Tests that a client with automatic login keeps working when its token nears expiry or is revoked.
let node: RealNode;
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
  node = await openRealNode();
  client = openHttpClient({ addresses: [node.files.http] });
  await node.call('POST', 'sys/auth/userpass', { body: { type: 'userpass' } });
  await node.call('POST', 'auth/userpass/users/web', { body: { password: 'right', token_ttl: '3s' } });
});
afterAll(async () => {
  client.close();
  await node.close();
});

const tokenOf = (outcome: Outcome): string =>
  outcome.kind === 'applied' ? (outcome.data['accessor'] as string) : `${outcome.kind}: ${outcome.message}`;

test('shares one login between concurrent requests, and logs in again only after revocation', async () => {
  const service = loggedIn(client, login);
  const look = async (): Promise<string> => tokenOf(await service.request('read', 'auth/token/lookup-self'));
  const [first, second] = await Promise.all([look(), look()]);
  expect([first === second, logins]).toEqual([true, 1]);
  await node.call('POST', 'auth/token/revoke-accessor', { body: { accessor: first } });
  expect(await look()).not.toBe(first);
  expect(logins).toBe(2);
  expect(await service.request('read', 'sys/policies/acl/default')).toMatchObject({ kind: 'refused', code: 'denied' });
  expect(logins).toBe(2);
  service.close();
});

test('renews the token before it expires', async () => {
  const service = loggedIn(client, login);
  const look = async (): Promise<Outcome> => await service.request('read', 'auth/token/lookup-self');
  const first = tokenOf(await look());
  await until(async () => {
    const now = await look();
    return now.kind === 'applied' && now.data['last_renewal_time'] !== undefined;
  });
  expect(tokenOf(await look())).toBe(first);
  service.close();
});

test('returns a login error and retries the login on the next request', async () => {
  let password = 'wrong';
  const service = loggedIn(client, { path: login.path, data: () => ({ password }) });
  expect(await service.request('read', 'auth/token/lookup-self')).toMatchObject({ code: 'invalid-input' });
  password = 'right';
  expect((await service.request('read', 'auth/token/lookup-self')).kind).toBe('applied');
  service.close();
});
