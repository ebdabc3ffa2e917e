import { afterAll, beforeAll, expect, test } from 'vitest';
import { openRealNode, type RealNode, until } from '../../support/real-node.fixture.ts';
import { outsidePlugin, OutsideSystem } from './interrupted/outside-system.fixture.ts';

const outside = new OutsideSystem();
let node: RealNode;
beforeAll(async () => {
  node = await openRealNode({ change: (config) => ({ ...config, databasePlugins: [outsidePlugin()] }) });
  await node.call('POST', 'sys/mounts/database', { body: { type: 'database' } });
  const connection = { plugin_name: 'outside', address: await outside.start(), allowed_roles: '*' };
  await node.call('POST', 'database/config/outside', { body: { ...connection, username: 'a', password: 'b' } });
  for (const role of ['seen', 'unseen'])
    await node.call('POST', `database/roles/${role}`, { body: { db_name: 'outside', creation_statements: 'any' } });
});
afterAll(async () => {
  await outside.stop();
  await node.close();
});

const leaseCount = async (): Promise<unknown> =>
  ((await node.call('GET', 'sys/leases/count')).body['data'] as { readonly lease_count: unknown }).lease_count;

test('immediately drops an account that is created after its lease was revoked', async () => {
  outside.hold({ pid: process.pid, operation: 'create', role: 'seen' }, 'asked');
  const asked = node.call('GET', 'database/creds/seen');
  await outside.allArrived();
  await node.call('POST', 'sys/leases/revoke-prefix/database/creds/seen', { body: { sync: true } });
  expect([await leaseCount(), outside.accounts.size]).toEqual([0, 0]);
  outside.release(() => true);
  expect(await asked).toMatchObject({ status: 400, text: expect.stringContaining('lease was revoked while') });
  await until(async () => outside.accounts.size === 0 && (await leaseCount()) === 0);
}, 60_000);

test('drops an account created after the client disconnected, once the request deadline has passed', async () => {
  outside.hold({ pid: process.pid, operation: 'create', role: 'unseen' }, 'asked');
  const leaves = new AbortController();
  const url = `${node.files.http}/v1/database/creds/unseen`;
  const asked = fetch(url, { headers: { 'X-Vault-Token': node.rootToken }, signal: leaves.signal }).catch(() => 'left');
  await outside.allArrived();
  leaves.abort();
  expect(await asked).toBe('left');
  await until(async () => (await leaseCount()) === 0);
  outside.release(() => true);
  await until(() => Promise.resolve(outside.accounts.size === 1));
  node.advance(70_000);
  await until(() => Promise.resolve(outside.accounts.size === 0));
}, 60_000);

test.each(['leases/renew', 'leases/revoke', 'renew', 'revoke'])(
  '%s rejects a lease id in the body that differs from the path',
  async (verb) => {
    const path = `sys/${verb}/database/creds/mine/a`;
    const other = await node.call('POST', path, { body: { lease_id: 'database/creds/theirs/b' } });
    expect([other.status, other.text]).toEqual([
      400,
      expect.stringContaining('differs from the lease id in the path'),
    ]);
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
  expect(outside.accounts.size).toBe(3);
  const { status } = await node.call('POST', 'sys/leases/revoke-prefix/database/creds/waited');
  expect([status, outside.accounts.size]).toEqual([204, 0]);
}, 60_000);
