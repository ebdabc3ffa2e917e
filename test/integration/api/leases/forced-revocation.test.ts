import { hostFacts } from '@lockstep/server/apply/facts.generated';
import { internalMountId } from '@lockstep/storage/mounts';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { FakeExternalSystem, getExternalSystemPlugin } from './interrupted/external-system.fixture.ts';

const external = new FakeExternalSystem();
let node: TestNode;
beforeAll(async () => {
  node = await startTestNode({ change: (config) => ({ ...config, databasePlugins: [getExternalSystemPlugin()] }) });
  for (const type of ['database', 'ssh']) await node.data('POST', `sys/mounts/${type}`, { type });
  const connection = { plugin_name: 'outside', address: await external.start(), allowed_roles: '*' };
  for (const name of ['healthy', 'hung']) {
    await node.data('POST', `database/config/${name}`, { ...connection, username: name, password: 'b' });
    await node.data('POST', `database/roles/${name}`, { db_name: name, creation_statements: 'any' });
  }
  await node.data('POST', 'ssh/roles/a', { key_type: 'otp', default_user: 'ada', cidr_list: '127.0.0.0/8' });
});
afterAll(async () => {
  await external.stop();
  await node.close();
});

const oneUnrevoked = [expect.stringMatching(/may still be valid: 1$/)];
const countLeases = async () => (await node.data('GET', 'sys/leases/count'))['lease_count'];

async function expectPasswordRevoked(prefix?: string): Promise<void> {
  const { lease_id, data } = JSON.parse((await node.call('POST', 'ssh/creds/a', { body: { ip: '127.0.0.1' } })).text);
  expect((await node.call('POST', `sys/leases/revoke-force/${prefix ?? lease_id}`)).status).toBe(204);
  expect((await node.call('POST', 'ssh/verify', { body: { otp: data.key } })).text).toContain('OTP not found');
}

test('revokes a one-time password by its prefix or lease ID', async () => {
  await expectPasswordRevoked('ssh');
  await expectPasswordRevoked();
});

test('drops the accounts of a healthy database', async () => {
  await node.data('GET', 'database/creds/healthy');
  const { status } = await node.call('POST', 'sys/leases/revoke-force/database');
  expect([status, await countLeases(), external.listAccounts('healthy')]).toEqual([204, 0, []]);
});

test('deletes the lease of a hung database before the deadline, with a warning', async () => {
  await node.data('GET', 'database/creds/hung');
  external.hold({ pid: process.pid, operation: 'revoke', role: 'hung' }, 'received');
  const headers = { 'X-Lockstep-Timeout': '6s' };
  const { body } = await node.call('POST', 'sys/leases/revoke-force/database', { headers });
  external.release(() => true);
  expect([body['warnings'], await countLeases()]).toEqual([oneUnrevoked, 0]);
});

test('calls no database in a restored copy, but revokes a one-time password', async () => {
  const { username } = await node.data('GET', 'database/creds/healthy');
  const operator = node.client;
  await operator.write('sys/storage/raft/snapshot', (await operator.call('GET', 'sys/storage/raft/snapshot')).bytes);
  // In a copy, the permission to change external systems names another cluster.
  const fact = hostFacts.encode({ type: 'externalCallsAllowed', restoredIndex: 0, clusterId: 'original' });
  const facts = [{ mount: internalMountId, factVersion: node.runtime.factVersion, fact }];
  await node.runtime.recordFacts({ facts, expects: [] });
  const { body } = await node.call('POST', 'sys/leases/revoke-force/database');
  expect([body['warnings'], await countLeases()]).toEqual([oneUnrevoked, 0]);
  expect(external.accounts).toContain(username);
  await expectPasswordRevoked('ssh');
});
