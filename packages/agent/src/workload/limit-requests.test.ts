import type { Outcome } from '@lockstep/client/client';
import { expect, it } from 'vitest';
import { limitRequests, requestsPerMountMax, leaseRequestsPerMountMax } from './limit-requests.ts';

it('queues the requests for a mount that hangs, and serves other mounts meanwhile', async () => {
  const applied: Outcome = { kind: 'applied', data: {}, address: '' };
  const database = Promise.withResolvers<Outcome>();
  let started = 0;
  const client = limitRequests({
    request: (_, path) => {
      if (path.startsWith('pki/')) return Promise.resolve(applied);
      started++;
      return database.promise;
    },
  });
  const hung = Array.from({ length: requestsPerMountMax }, () => [
    client.request('read', 'database/creds/a', {}, { idempotencyKey: 'key' }),
    client.request('write', 'sys/leases/renew', { lease_id: 'database/creds/a/1' }),
    client.request('write', 'sys/leases/revoke/database/creds/a/1'),
  ]).flat();
  expect(await client.request('write', 'pki/sign/web')).toBe(applied);
  // Renewals have a queue of their own.
  expect(started).toBe(2 * leaseRequestsPerMountMax);
  database.resolve(applied);
  expect(await Promise.all(hung)).toEqual(hung.map(() => applied));
});

it.each([
  ['spiffe/role/a/mintx509', {}, 'spiffe/role/a/mintjwt'],
  ['auth/token/renew-self', {}, 'auth/spiffe/login'],
  ['sys/leases/renew', { lease_id: 'database/creds/a/1' }, 'sys/leases/revoke/database/creds/a/2'],
])('sends %s before the backlog of its mount', async (renewal, data, other) => {
  const applied: Outcome = { kind: 'applied', data: {}, address: '' };
  const backlog = Promise.withResolvers<Outcome>();
  const client = limitRequests({ request: async (_, path) => (path === renewal ? applied : await backlog.promise) });
  const waiting = Array.from({ length: 2 * requestsPerMountMax }, () => client.request('write', other));
  expect(await client.request('write', renewal, data)).toBe(applied);
  backlog.resolve(applied);
  await Promise.all(waiting);
});

it("sends a token's request before another token's backlog", async () => {
  const tokens: unknown[] = [];
  const client = limitRequests({
    request: async (_operation, _path, _data, options) => {
      tokens.push(options?.token);
      return { kind: 'applied', data: {}, address: '' };
    },
  });
  const send = (token: string) => client.request('read', 'database/creds/a', {}, { token });
  await Promise.all([...Array.from({ length: 100 }, () => send('flood')), send('other')]);
  expect([tokens.length, tokens.indexOf('other')]).toEqual([101, requestsPerMountMax + 1]);
});
