import { recoverNode } from '@lockstep/server/node/recovery/recover-node';
import { expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';

test('a failback is possible after restores of a snapshot from before the recovery', async () => {
  await using cluster = await TestCluster.start({ nodes: 2, isInProcess: true });
  const node = cluster.first;
  const [url, headers] = [`${node.http}/v1/sys/storage/raft/snapshot`, { 'X-Vault-Token': cluster.rootToken }];
  const body = await (await fetch(url, { headers })).arrayBuffer();
  await cluster.stop();
  const operator = { command: 'recover', by: 'operator', uid: undefined, nowMs: Date.now() };
  await recoverNode({ ...operator, target: { configFile: node.configFile }, surviving: [], isConfirmed: true });
  await node.open();
  await waitUntil(async () => (await node.call('GET', 'sys/mounts')).status === 200);
  for (let count = 0; count < 2; count++)
    expect((await fetch(url, { method: 'POST', headers, body })).status).toBe(200);
  await node.call('POST', 'sys/leases/resume');
  expect((await node.call('GET', 'sys/cluster/members')).body).toMatchObject({ data: { recoveries: [{ epoch: 1 }] } });
  expect((await node.call('POST', 'sys/regions/failback/list', { body: { entries: [] } })).status).toBe(200);
});
