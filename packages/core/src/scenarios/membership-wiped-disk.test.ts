import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import {
  runMembershipChange,
  startTestCluster,
  getTestIncarnation,
  joinAsLearner,
  buildMember,
  buildRemoveStep,
  buildUpdateStep,
  writeAndWait,
} from '../members/test-members.fixture.ts';
import type { TestNode, TestNodes } from '../test-nodes.fixture.ts';

const ids = [1, 2, 3].map(NodeId);

/** Restarts node 3 with the same id and an empty disk. */
function restartWiped(nodes: TestNodes): TestNode {
  nodes.crash(3);
  return nodes.start(NodeId(3), ids, { incarnation: 999 });
}

function progressOf3(leader: TestNode): unknown {
  return leader.node.status().raft.progress.find(({ node }) => node === 3)?.match;
}

/** Starts a cluster led by node 1 or 2. */
function startCluster(): TestNodes {
  const nodes = startTestCluster(3);
  if (nodes.leader().id === 3) {
    nodes.get(3).node.transferLeader(NodeId(1));
    nodes.until(() => nodes.get(1).node.status().raft.role === 'leader');
  }
  writeAndWait(nodes, nodes.leader(), 'before');
  return nodes;
}

test('fences a member with a wiped disk and ignores its votes and acknowledgements', () => {
  const nodes = startCluster();
  const leader = nodes.leader();
  const { term } = leader.node.status().raft;
  const matched = progressOf3(leader);
  const { node, events } = restartWiped(nodes);
  nodes.until(() => node.status().membershipStatus === 'disk-mismatch');
  expect(events).toContain('disk-mismatch');
  // The other two nodes still form a quorum.
  writeAndWait(nodes, leader, 'by two');
  nodes.time.pass(10_000);
  expect(progressOf3(leader)).toBe(matched);
  expect(leader.node.status().raft).toMatchObject({ role: 'leader', term });
  expect(node.status().raft).toMatchObject({ role: 'follower', lastIndex: 0 });
  // The wiped node must not complete a quorum with the one remaining node.
  const other = leader.id === 1 ? 2 : 1;
  nodes.crash(other);
  nodes.until(() => leader.node.status().raft.role !== 'leader');
  nodes.time.pass(10_000);
  expect(nodes.running.map(({ node: running }) => running.status().raft.role)).not.toContain('leader');
});

test('fences a wiped member after all other nodes restart', () => {
  const nodes = startCluster();
  nodes.crash(3);
  for (const id of [1, 2]) nodes.start(NodeId(id), ids, { incarnation: getTestIncarnation(id), ...nodes.crash(id) });
  nodes.leader();
  const restarted = nodes.start(NodeId(3), ids, { incarnation: 999 });
  nodes.until(() => restarted.node.status().membershipStatus === 'disk-mismatch');
  writeAndWait(nodes, nodes.leader(), 'after');
  expect(restarted.machine.texts).toEqual([]);
});

test('refuses to replace a member’s incarnation, but lets it join with a new id', () => {
  const nodes = startCluster();
  restartWiped(nodes);
  const leader = nodes.leader();
  const other = runMembershipChange(nodes, leader, {
    steps: [buildUpdateStep(3)],
    members: [buildMember(3, { incarnation: 999 })],
  });
  expect(other).toMatchObject({
    kind: 'refused',
    reason: 'invalid',
    text: 'node 3 came back with another disk: it must join under a new id',
  });
  expect(runMembershipChange(nodes, leader, { steps: [buildRemoveStep(3)] })).toMatchObject({ kind: 'changed' });
  nodes.crash(3);
  joinAsLearner(nodes, 4);
  expect(nodes.get(4).machine.texts.map((text) => text.split(':')[1])).toEqual(['before']);
});
