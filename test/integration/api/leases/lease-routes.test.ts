import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { shortWaitTimeoutMs, waitUntil } from '../../../support/wait.ts';
import { getExternalSystemPlugin, FakeExternalSystem } from './interrupted/external-system.fixture.ts';

const external = new FakeExternalSystem();
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({ change: (config) => ({ ...config, databasePlugins: [getExternalSystemPlugin()] }) });
  await node.call('POST', 'sys/mounts/database', { body: { type: 'database' } });
  const connection = { plugin_name: 'outside', address: await external.start(), allowed_roles: '*' };
  await node.call('POST', 'database/config/outside', { body: { ...connection, username: 'a', password: 'b' } });
  for (const role of ['seen', 'unseen'])
    await node.call('POST', `database/roles/${role}`, { body: { db_name: 'outside', creation_statements: 'any' } });
});
afterAll(async () => {
  await external.stop();
  await node.close();
});

const leaseCount = async (): Promise<unknown> =>
  ((await node.call('GET', 'sys/leases/count')).body['data'] as { readonly lease_count: unknown }).lease_count;

test('immediately drops an account that is created after its lease was revoked', async () => {
  external.hold({ pid: process.pid, operation: 'create', role: 'seen' }, 'received');
  const pending = node.call('GET', 'database/creds/seen');
  await external.allArrived();
  await node.call('POST', 'sys/leases/revoke-prefix/database/creds/seen', { body: { sync: true } });
  expect([await leaseCount(), external.accounts.size]).toEqual([0, 0]);
  external.release(() => true);
  expect(await pending).toMatchObject({ status: 400, text: expect.stringContaining('lease was revoked while') });
  // The account would also be dropped after the request's deadline, as in the next test.
  const countBoth = async (): Promise<unknown> => [await leaseCount(), external.accounts.size];
  await expect.poll(countBoth, { timeout: shortWaitTimeoutMs }).toEqual([0, 0]);
});

test('drops an account created after the client disconnected, once the request deadline has passed', async () => {
  external.hold({ pid: process.pid, operation: 'create', role: 'unseen' }, 'received');
  const controller = new AbortController();
  const url = `${node.http}/v1/database/creds/unseen`;
  const pending = fetch(url, { headers: { 'X-Vault-Token': node.rootToken }, signal: controller.signal }).catch(
    () => 'left',
  );
  await external.allArrived();
  controller.abort();
  expect(await pending).toBe('left');
  // The request's deadline would also end the lease.
  await expect.poll(leaseCount, { timeout: shortWaitTimeoutMs }).toBe(0);
  external.release(() => true);
  await waitUntil(() => Promise.resolve(external.accounts.size === 1));
  node.advance(70_000);
  await waitUntil(() => Promise.resolve(external.accounts.size === 0));
});

test.each(['leases/renew', 'leases/revoke', 'renew', 'revoke'])(
  '%s rejects a lease id in the body that differs from the path',
  async (verb) => {
    const path = `sys/${verb}/database/creds/mine/a`;
    const other = await node.call('POST', path, { body: { lease_id: 'database/creds/theirs/b' } });
    expect([other.status, other.text]).toEqual([400, expect.stringContaining('differs from the lease id in the path')]);
    // Some clients send the same id in both the path and the body.
    const same = await node.call('POST', path, { body: { lease_id: 'database/creds/mine/a' } });
    expect(same.text).not.toContain('differs from');
  },
);

test('accepts lease tidy requests as a no-op', async () => {
  const tidied = await node.call('POST', 'sys/leases/tidy', { body: {} });
  expect([tidied.status, tidied.body['warnings']]).toEqual([202, [expect.stringContaining('nothing to tidy')]]);
});

test('revoking a prefix waits for the database by default, as in Vault', async () => {
  await node.call('POST', 'database/roles/waited', { body: { db_name: 'outside', creation_statements: 'any' } });
  for (let count = 0; count < 3; count++) await node.call('GET', 'database/creds/waited');
  expect(external.accounts.size).toBe(3);
  const { status } = await node.call('POST', 'sys/leases/revoke-prefix/database/creds/waited');
  expect([status, external.accounts.size]).toEqual([204, 0]);
});

test('refuses to renew a lease whose token has just expired', async () => {
  const { auth } = (await node.call('POST', 'auth/token/create', { body: { ttl: '2m' } })).body;
  const token = (auth as { readonly client_token: string }).client_token;
  const { lease_id } = (await node.call('GET', 'database/creds/waited', { token })).body;
  const renew = async (): Promise<number> =>
    (await node.call('POST', 'sys/leases/renew', { body: { lease_id } })).status;
  expect(await renew()).toBe(200);
  node.advance(120_000);
  expect(await renew()).toBe(400);
});
