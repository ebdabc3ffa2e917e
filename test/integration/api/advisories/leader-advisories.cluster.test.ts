import type { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { testAdvisories } from './all-advisories.fixture.ts';

async function failOverOnce(cluster: TestCluster): Promise<TestNode> {
  if (cluster.nodes.every((node) => node.process.isRunning)) await (await cluster.waitForLeader()).process.kill();
  return await cluster.waitForLeader();
}

testAdvisories([
  ['the leader', (cluster) => cluster.waitForLeader()],
  ['the new leader after a failover', failOverOnce],
]);
