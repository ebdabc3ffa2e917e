import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { encodeText, createMembership, TestCluster } from '../raft/test-cluster.fixture.ts';
import type { MembershipChange, MembershipStep } from '../raft/types.ts';

const step = (kind: MembershipStep['kind'], node: number): MembershipStep => ({ kind, node: NodeId(node) });
const joint: MembershipChange = {
  transition: 'joint-explicit',
  steps: [step('add-learner', 3), step('add-voter', 4)],
  context: new Uint8Array(0),
};
const leave: MembershipChange = { transition: 'auto', steps: [], context: new Uint8Array(0) };

/** Returns a cluster led by node 1, in a joint configuration that demotes node 3 and promotes node 4. */
function startJointCluster(): TestCluster {
  const cluster = new TestCluster([1, 2, 3]);
  cluster.add(4, { membership: createMembership([]) });
  cluster.elect(1);
  cluster.raft(1).propose([encodeText('a')]);
  cluster.settle();
  cluster.raft(1).proposeMembership({ ...joint, steps: [step('add-learner', 4)], transition: 'auto' });
  cluster.settle();
  cluster.raft(1).proposeMembership(joint);
  cluster.settle();
  expect(cluster.raft(1).status().membership).toMatchObject({
    voters: [1, 2, 4],
    votersOutgoing: [1, 2, 3],
    learners: [],
    learnersNext: [3],
  });
  return cluster;
}

test('a demoted voter counts toward the quorum until the joint configuration is left', () => {
  const cluster = startJointCluster();
  // Nodes 1 and 3 are the outgoing majority, and nodes 1 and 4 the incoming majority.
  cluster.partition([1, 3, 4], [2]);
  cluster.raft(1).propose([encodeText('b')]);
  cluster.tick(2);
  expect(cluster.node(1).values).toEqual(['a', 'b']);
  cluster.node(1).crash();
  cluster.partition([2, 3, 4]);
  cluster.tick(60, [2, 3, 4]);
  const leader = [2, 3, 4].find((id) => cluster.raft(id).role === 'leader') ?? expect.unreachable();
  cluster.raft(leader).proposeMembership(leave);
  cluster.tick(2, [2, 3, 4]);
  expect(cluster.raft(leader).status().membership).toEqual(createMembership([1, 2, 4], [3]));
});

test('a demotion preserves the node’s replication progress', () => {
  const cluster = startJointCluster();
  const progressOf3 = (): unknown =>
    cluster
      .raft(1)
      .status()
      .progress.find(({ node }) => node === 3);
  const { lastIndex } = cluster.raft(1);
  expect(progressOf3()).toMatchObject({ match: lastIndex, state: 'replicate', isLearner: false });
  cluster.shouldDrop = (message) => message.to === 3 || message.from === 3;
  cluster.raft(1).proposeMembership(leave);
  cluster.settle();
  expect(progressOf3()).toMatchObject({ match: lastIndex, state: 'replicate', isLearner: true });
});
