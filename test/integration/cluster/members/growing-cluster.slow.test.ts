import { afterAll, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';

// One node bootstraps a cluster, two more join by invitation, and the first node leaves.
const cluster = await TestCluster.create({ nodes: 0 });
afterAll(() => cluster.close());

test('a cluster grows from one node to three and keeps serving after the first node leaves', async () => {
  const first = await cluster.bootstrap('node-1');
  await first.data('POST', 'sys/mounts/secret', { type: 'kv', options: { version: '2' } });
  await first.data('POST', 'secret/data/kept', { data: { word: 'plover' } });
  const second = await cluster.createNode('node-2');
  const third = await cluster.createNode('node-3');
  for (const node of [second, third]) {
    await node.joinThrough(first);
    await node.waitUntilVoter(first);
  }
  expect(await third.listMembers()).toEqual(['node-1 voter', 'node-2 voter', 'node-3 voter']);
  const left = await first.call('POST', 'sys/cluster/leave', { body: {} });
  expect([left.status, left.text]).toEqual([200, expect.stringContaining('"after"')]);
  await first.process.stop();
  await second.until('two are left', async () => (await second.listMembers()).length === 2);
  const { data } = await third.data('GET', 'secret/data/kept');
  expect(data).toEqual({ word: 'plover' });
});
