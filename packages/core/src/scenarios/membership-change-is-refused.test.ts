import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import {
  runMembershipChange,
  startMembershipChange,
  startTestCluster,
  joinAsLearner,
  buildAddLearnerStep,
  buildMember,
  getNodeMembership,
  buildPromoteStep,
  buildRemoveStep,
} from '../members/test-members.fixture.ts';

test('refuses the second of two concurrent changes without appending it', () => {
  const nodes = startTestCluster(3);
  const leader = nodes.leader();
  const { lastIndex } = leader.node.status().raft;
  const requests = [4, 5].map((id) =>
    startMembershipChange(leader, { steps: [buildAddLearnerStep(id)], members: [buildMember(id)] }),
  );
  nodes.until(() => requests.every(({ outcome }) => outcome !== undefined));
  expect(requests.map(({ outcome }) => outcome)).toEqual([
    { kind: 'changed', index: lastIndex + 1 },
    { kind: 'refused', reason: 'change-pending', text: 'another membership change is pending' },
  ]);
  expect(leader.node.status().raft.lastIndex).toBe(lastIndex + 1);
  expect(getNodeMembership(leader).learners).toEqual([4]);
});

test('refuses a change during a joint configuration, which still completes', () => {
  const nodes = startTestCluster(3);
  joinAsLearner(nodes, 4);
  const leader = nodes.leader();
  const others = nodes.running.map(({ id }) => id).filter((id) => id !== leader.id && id < 4);
  const [removed = NodeId(0), remaining = NodeId(0)] = others;
  const joint = startMembershipChange(leader, { steps: [buildPromoteStep(4), buildRemoveStep(removed)] });
  nodes.until(() => getNodeMembership(leader).votersOutgoing.length > 0, 1);
  // Prevent the entry that leaves the joint configuration from committing.
  for (const id of [removed, remaining, 4]) nodes.partitioned.add(NodeId(id));
  nodes.time.pass(100);
  const { lastIndex } = leader.node.status().raft;
  expect(
    runMembershipChange(nodes, leader, { steps: [buildAddLearnerStep(5)], members: [buildMember(5)] }),
  ).toMatchObject({
    kind: 'refused',
    reason: 'joint',
  });
  expect(leader.node.status().raft.lastIndex).toBe(lastIndex);
  nodes.partitioned.clear();
  nodes.until(
    () =>
      joint.outcome !== undefined && nodes.running.every((node) => getNodeMembership(node).votersOutgoing.length === 0),
  );
  expect(getNodeMembership(nodes.leader()).voters).toEqual([leader.id, remaining, 4].sort((a, b) => a - b));
});

test('refuses to leave a configuration that is not joint', () => {
  const nodes = startTestCluster(3);
  const leader = nodes.leader();
  const { lastIndex } = leader.node.status().raft;
  expect(runMembershipChange(nodes, leader, { steps: [] })).toEqual({
    kind: 'refused',
    reason: 'invalid',
    text: 'only a joint configuration can be left',
  });
  expect(leader.node.status().raft.lastIndex).toBe(lastIndex);
});
