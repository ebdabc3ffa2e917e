// A follower decides a request itself, and the leader orders it, so these tests cover both.
import { expect } from 'vitest';
import type { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { testAdvisories } from './all-advisories.fixture.ts';

async function findFollower(cluster: TestCluster): Promise<TestNode> {
  const leader = await cluster.waitForLeader();
  return cluster.nodes.find((node) => node !== leader) ?? expect.unreachable();
}

testAdvisories([['a follower', findFollower]]);
