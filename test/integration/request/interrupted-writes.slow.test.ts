// A client repeats a request after a 503, so a write that may have taken effect must get another status.
import assert from 'node:assert/strict';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { afterAll, afterEach, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';

const cluster = await TestCluster.start({ nodes: 3, hasKv: true, isInProcess: true });
afterAll(() => cluster.close());
const leader = await cluster.waitForLeader();
const follower = cluster.nodes.find((node) => node !== leader) ?? assert.fail();
const body = { data: { key: 'value' } };

afterEach(async () => {
  await follower.stop();
  await follower.start();
});

const seal = (): void => follower.server.context.sealController.sealManually();

/** Seals the follower as soon as it has applied the first version of a secret. */
function sealWhenStored(name: string): void {
  const { runtime, pendingWrites } = follower.server.context;
  const mount = readMountTable(runtime.state(rootNamespaceMounts.system)).byPath.get('secret/') ?? assert.fail();
  const check = (): void => {
    if (runtime.state(MountId(mount.id)).get(`meta/${name}`) !== undefined) queueMicrotask(seal);
    else pendingWrites.whenApplied(LogIndex(pendingWrites.appliedIndex + 1), check);
  };
  check();
}

test.each([
  ['plain', {}],
  ['wrapped', { 'X-Vault-Wrap-TTL': '60' }],
])('a %s write has an unknown outcome if its node is sealed after applying it', async (name, headers) => {
  await follower.data('GET', 'secret/config');
  sealWhenStored(name);
  const { status, text } = await follower.call('POST', `secret/data/${name}`, { body, headers });
  expect(await leader.data('GET', `secret/data/${name}`)).toMatchObject(body);
  expect([status, text]).toEqual([409, expect.stringContaining('read before writing again')]);
  expect((await follower.call('POST', 'secret/data/later', { body })).status).toBe(503);
});

test('a write has an unknown outcome if its node is sealed after forwarding it', async () => {
  const countForwarded = (): number => follower.server.context.consensus.status().proposalsForwarded;
  await follower.data('GET', 'secret/config');
  const hold = leader.server.context.consensus.holdTransactions();
  const before = countForwarded();
  const response = follower.call('POST', 'secret/data/sent', { body, headers: { 'X-Lockstep-Timeout': '3s' } });
  await waitUntil(() => follower.audited.includes('secret/data/sent') && countForwarded() > before);
  seal();
  hold[Symbol.dispose]();
  const { status } = await response;
  expect(await leader.data('GET', 'secret/data/sent')).toMatchObject(body);
  expect(status).toBe(409);
});
