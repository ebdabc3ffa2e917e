// A client repeats a request after a 503, so a write that may have taken effect must get another status.
import assert from 'node:assert/strict';
import { countLeases } from '@lockstep/engine-system/leases/read-leases';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, afterEach, expect, onTestFinished, test } from 'vitest';
import { startTestNode, TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';
import { PluginDirectory } from '../api/plugins/scripted-mounts.fixture.ts';

const cluster = await TestCluster.start({ nodes: 3, hasKv: true, isInProcess: true });
afterAll(() => cluster.close());
const leader = await cluster.waitForLeader();
const follower = cluster.nodes.find((node) => node !== leader) ?? assert.fail();
const body = { data: { key: 'value' } };

afterEach(async () => {
  await follower.stop();
  await follower.start();
});

const seal = (node: TestNode): void => node.server.context.sealController.sealManually();
const findMount = (node: TestNode, path: string) =>
  readMountTable(node.server.context.runtime.state(rootNamespaceMounts.system)).byPath.get(path);

/** Seals a node as soon as it has applied an entry after which `isStored` returns true. */
function sealWhen(node: TestNode, isStored: () => boolean): void {
  const { pendingWrites } = node.server.context;
  if (isStored()) queueMicrotask(() => seal(node));
  else pendingWrites.whenApplied(LogIndex(pendingWrites.appliedIndex + 1), () => sealWhen(node, isStored));
}

test.each([
  ['plain', {}],
  ['wrapped', { 'X-Vault-Wrap-TTL': '60' }],
])('a %s write has an unknown outcome if its node is sealed after applying it', async (name, headers) => {
  await follower.data('GET', 'secret/config');
  const mount = MountId(findMount(follower, 'secret/')?.id ?? assert.fail());
  sealWhen(follower, () => follower.server.context.runtime.state(mount).get(`meta/${name}`) !== undefined);
  const { status, text } = await follower.call('POST', `secret/data/${name}`, { body, headers });
  expect(await leader.data('GET', `secret/data/${name}`)).toMatchObject(body);
  expect([status, text]).toEqual([409, expect.stringContaining('read before writing again')]);
  expect((await follower.call('POST', 'secret/data/later', { body })).status).toBe(503);
});

test('a write has an unknown outcome if its node is sealed before it can revoke the new lease', async () => {
  await leader.call('POST', 'sys/mounts/pki', { body: { type: 'pki' } });
  await leader.data('POST', 'pki/root/generate/internal', { common_name: 'ca', key_type: 'ec', ttl: '48h' });
  const role = { allow_any_name: true, generate_lease: true, key_type: 'ec', ttl: '1h' };
  await leader.call('POST', 'pki/roles/web', { body: role });
  await follower.data('GET', 'pki/roles/web');
  sealWhen(follower, () => countLeases(follower.server.context.runtime.state(rootNamespaceMounts.lease)) > 0);
  const { status } = await follower.call('POST', 'pki/issue/web', { body: { common_name: 'a.test' } });
  expect(await leader.data('LIST', 'sys/leases/lookup/pki/issue/web')).toEqual({ keys: [expect.any(String)] });
  expect(status).toBe(409);
});

test('enabling a plugin has an unknown outcome if its node is sealed before the plugin starts', async () => {
  using directory = new PluginDirectory();
  const node = await startTestNode({ settings: directory.settings });
  onTestFinished(() => node.close());
  await directory.mount(node, 'first');
  const { type } = await node.data('GET', 'sys/mounts/first');
  sealWhen(node, () => findMount(node, 'second/') !== undefined);
  expect((await node.call('POST', 'sys/mounts/second', { body: { type } })).status).toBe(409);
});

test('a write has an unknown outcome if its node is sealed after forwarding it', async () => {
  const countForwarded = (): number => follower.server.context.consensus.status().proposalsForwarded;
  await follower.data('GET', 'secret/config');
  const hold = leader.server.context.consensus.holdTransactions();
  const before = countForwarded();
  const response = follower.call('POST', 'secret/data/sent', { body, headers: { 'X-Lockstep-Timeout': '3s' } });
  await waitUntil(() => follower.audited.includes('secret/data/sent') && countForwarded() > before);
  seal(follower);
  hold[Symbol.dispose]();
  const { status } = await response;
  expect(await leader.data('GET', 'secret/data/sent')).toMatchObject(body);
  expect(status).toBe(409);
});
