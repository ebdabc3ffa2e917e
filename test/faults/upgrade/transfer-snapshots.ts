import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { bootstrap, makeLeader, type ScenarioOptions } from './builds.ts';

/** Together the secrets need several chunks of a transfer, and several blocks of a view. */
const secretCount = 12;
const value = 'x'.repeat(200_000);

/** Checks that joins and repairs work between the two builds, in both directions. */
export async function transferSnapshots({ previous, current, directory, report }: ScenarioOptions): Promise<void> {
  await using cluster = await TestCluster.create({ directory, nodes: 0 });
  const first = await bootstrap(cluster, previous);
  await first.data('POST', 'sys/mounts/secret', { type: 'kv' });
  for (let i = 0; i < secretCount; i++) await first.data('POST', `secret/${i}`, { value });
  const second = await cluster.createNode('node-2', { program: current.program });
  await joinThenRepair(second, first);
  report('a node of the new build joined and was repaired with snapshots of the old build');
  await second.waitUntilVoter(first);
  await makeLeader(cluster, second);
  await joinThenRepair(await cluster.createNode('node-3', { program: previous.program }), second);
  report('a node of the old build joined and was repaired under a leader of the new build');
  for (const { logged } of cluster.nodes) assert.doesNotMatch(logged, /snapshot-failed|state-differs/);
}

async function joinThenRepair(node: TestNode, member: TestNode): Promise<void> {
  await node.joinThrough(member);
  await requireSecrets(node);
  await node.process.stop();
  rmSync(join(node.folder, 'data', 'state'), { recursive: true });
  await node.open();
  await node.until('it is repaired', async () => node.logged.includes('state-refetched'));
  await node.waitUntilServing();
  await requireSecrets(node);
}

async function requireSecrets(node: TestNode): Promise<void> {
  for (let i = 0; i < secretCount; i++) assert.deepEqual(await node.data('GET', `secret/${i}`), { value });
}
