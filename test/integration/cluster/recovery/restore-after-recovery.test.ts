import { readLastRestoreOrRecovery } from '@lockstep/server/apply/last-rollback';
import { recoverNode } from '@lockstep/server/node/recovery/recover-node';
import { internalMountId } from '@lockstep/storage/mounts';
import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../../support/wait.ts';

test('restores of a snapshot from before a recovery keep its epoch, and allow a failback', async () => {
  await using cluster = await TestCluster.start({ nodes: 2, isInProcess: true });
  const node = cluster.first;
  const { bytes: snapshot } = await node.call('GET', 'sys/storage/raft/snapshot');
  await cluster.stop();
  const operator = { command: 'recover', by: 'operator', uid: undefined, nowMs: Date.now() };
  await recoverNode({ ...operator, target: { configFile: node.configFile }, surviving: [], isConfirmed: true });
  await node.open();
  await waitUntil(async () => (await node.call('GET', 'sys/mounts')).status === 200);
  // The scans for orphaned accounts recognize only the usernames of these epochs.
  const { runtime } = node.server.context;
  const { epochs } = runtime.rollback;
  expect(epochs).toHaveLength(1);
  for (let count = 0; count < 2; count++) {
    expect(await node.client.status('POST', 'sys/storage/raft/snapshot', { body: snapshot })).toBe(200);
    expect(runtime.rollback.epochs).toEqual(epochs);
  }
  // The recovery has paused the cluster, and a restore does not end that pause.
  expect(await node.client.write('sys/leases/resume', {}, 'data.was_waiting')).toBe(true);
  expect(runtime.rollback).toMatchObject({ epochs, isPromotion: false });
  // A new cluster has only the records of a snapshot.
  const elsewhere = { index: 1, timeMs: 1, versionOffset: 0 };
  expect(readLastRestoreOrRecovery(runtime.state(internalMountId), elsewhere).epochs).toEqual(epochs);
  expect((await node.call('GET', 'sys/cluster/members')).body).toMatchObject({ data: { recoveries: [{ epoch: 1 }] } });
  expect((await node.call('POST', 'sys/regions/failback/list', { body: { entries: [] } })).status).toBe(200);
});
