import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import {
  runMembershipChange,
  startTestCluster,
  getTestIncarnation,
  joinAsLearner,
  buildAddLearnerStep,
  buildMember,
  getNodeMembership,
  buildPromoteStep,
  buildRemoveStep,
  writeAndWait,
} from '../members/test-members.fixture.ts';
import type { TestNodes } from '../test-nodes.fixture.ts';

function findFollower(nodes: TestNodes): number {
  return nodes.running.find(({ id }) => id !== nodes.leader().id)?.id ?? expect.unreachable();
}

test('a removed node that campaigns with a stale membership is notified and causes no disruption', () => {
  const nodes = startTestCluster(3);
  const removed = findFollower(nodes);
  nodes.partitioned.add(NodeId(removed));
  expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildRemoveStep(removed)] })).toMatchObject({
    kind: 'changed',
  });
  const leader = nodes.leader();
  const { term } = leader.node.status().raft;
  // The partitioned node campaigns repeatedly.
  nodes.time.pass(10_000);
  nodes.partitioned.clear();
  const { node, events } = nodes.get(removed);
  nodes.until(() => node.status().membershipStatus === 'removed');
  expect(events).toContain('removed');
  const { electionsStarted } = node.status();
  nodes.time.pass(20_000);
  expect(node.status()).toMatchObject({ electionsStarted, membershipStatus: 'removed', raft: { role: 'follower' } });
  expect(leader.node.status().raft).toMatchObject({ role: 'leader', term });
  writeAndWait(nodes, leader, 'undisturbed');
});

test('a removed node is notified after a restart and can rejoin only with a new id', () => {
  const nodes = startTestCluster(3);
  const removed = findFollower(nodes);
  nodes.partitioned.add(NodeId(removed));
  runMembershipChange(nodes, nodes.leader(), { steps: [buildRemoveStep(removed)] });
  const disk = nodes.crash(removed);
  nodes.partitioned.clear();
  const ids = [1, 2, 3].map(NodeId);
  const restarted = nodes.start(NodeId(removed), ids, { incarnation: getTestIncarnation(removed), ...disk });
  nodes.until(() => restarted.node.status().membershipStatus === 'removed');
  for (const step of [buildAddLearnerStep(removed), buildPromoteStep(removed)]) {
    const outcome = runMembershipChange(nodes, nodes.leader(), { steps: [step], members: [buildMember(removed)] });
    expect(outcome).toMatchObject({
      kind: 'refused',
      reason: 'removed',
      text: `node ${removed} was removed: it must join under a new id`,
    });
  }
  nodes.crash(removed);
  joinAsLearner(nodes, 4);
  expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildPromoteStep(4)] })).toMatchObject({
    kind: 'changed',
  });
  expect(getNodeMembership(nodes.leader()).voters).toHaveLength(3);
});

test('a two-node cluster continues after one node is removed', () => {
  const nodes = startTestCluster(2);
  const leader = nodes.leader();
  const other = findFollower(nodes);
  expect(runMembershipChange(nodes, leader, { steps: [buildRemoveStep(other)] })).toMatchObject({ kind: 'changed' });
  nodes.until(() => nodes.get(other).node.status().membershipStatus === 'removed');
  nodes.crash(other);
  writeAndWait(nodes, leader, 'alone');
});
