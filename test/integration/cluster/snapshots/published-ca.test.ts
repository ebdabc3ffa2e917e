import { randomBytes } from 'node:crypto';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { generateClusterCa } from '@lockstep/server/features/cluster/members/cluster-ca';
import { clusterMounts } from '@lockstep/storage/mounts';
import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';

test("a node does not publish a restored snapshot's CA that nobody has adopted", async () => {
  await using source = await TestCluster.start({ isInProcess: true });
  const ca = await generateClusterCa({ clusterId: source.clusterId, random: randomBytes, nowMs: Date.now() });
  const { runtime } = source.first;
  const fact = systemFacts.encode({ type: 'clusterCaCreated', ...ca });
  await runtime.recordFacts({
    facts: [{ mount: clusterMounts.system, factVersion: runtime.factVersion, fact }],
    expects: [],
  });
  const { bytes: snapshot } = await source.first.call('GET', 'sys/storage/raft/snapshot');

  // This cluster has no CA to write back, as after the loss of its carryover file. It has no API server either.
  await using target = await TestCluster.create({
    isInProcess: true,
    change: (config) => ({ ...config, environment: {}, caConfigMap: { name: 'ca', caFile: undefined } }),
  });
  copyFileSync(join(source.directory, 'seal.key'), join(target.directory, 'seal.key'));
  await target.start();
  const node = target.first;
  await node.client.write('sys/storage/raft/snapshot-force', snapshot);
  const [reason] = await node.until('an attempt to publish', ({ logged }) => /not in a pod|adopt-ca/.exec(logged));
  expect(reason).toBe('adopt-ca');
});
