import { NodeId } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { MemoryLog, type MemoryLogImage } from '../log/memory-log.fixture.ts';
import { planForcedMembership } from '../members/force-membership.ts';
import {
  startMembershipChange,
  startTestCluster,
  getTestIncarnation,
  joinAsLearner,
  getNodeMembership,
  buildPromoteStep,
  buildRemoveStep,
  writeAndWait,
} from '../members/test-members.fixture.ts';
import type { TestNodes } from '../test-nodes.fixture.ts';

const ids = [1, 2, 3].map(NodeId);

/** Returns the log image that `lockstep cluster recover` would write. */
function applyForcedRecovery(image: MemoryLogImage, id: number): MemoryLogImage {
  const log = new MemoryLog(image, { schedule: () => undefined, now: () => 0 });
  const { after: membership, place: position, hardState } = planForcedMembership(log.stored(), NodeId(id));
  const entries = [...image.entries, { ...position, type: 'control' as const, data: new Uint8Array(0) }];
  return { ...image, hardState, membership, appliedMembershipIndex: position.index, entries };
}

function restart(nodes: TestNodes, id: number, disk: ReturnType<TestNodes['crash']>): void {
  nodes.start(NodeId(id), ids, { incarnation: getTestIncarnation(id), ...disk });
}

const listAppliedTexts = (nodes: TestNodes, id: number): readonly (string | undefined)[] =>
  nodes.get(id).machine.texts.map((text) => text.split(':')[1]);

test('forced recovery unblocks a joint configuration that lost its outgoing majority, and fences the old nodes', () => {
  const nodes = startTestCluster(3);
  for (const id of [4, 5]) joinAsLearner(nodes, id);
  const leader = nodes.leader();
  const others = ids.filter((id) => id !== leader.id);
  writeAndWait(nodes, leader, 'acknowledged');
  startMembershipChange(leader, {
    steps: [buildPromoteStep(4), buildPromoteStep(5), ...others.map((id) => buildRemoveStep(id))],
  });
  nodes.until(() => getNodeMembership(leader).votersOutgoing.length > 0, 1);
  const dead = others.map((id) => [id, nodes.crash(id)] as const);
  nodes.until(() => leader.node.status().raft.role !== 'leader');
  nodes.time.pass(20_000);
  expect(nodes.running.map(({ node }) => node.status().raft.role)).not.toContain('leader');
  expect(getNodeMembership(leader).votersOutgoing).toEqual([1, 2, 3]);
  // Stop the remaining nodes and recover from one of them.
  for (const id of [4, 5]) nodes.crash(id);
  const disk = nodes.crash(leader.id);
  restart(nodes, leader.id, { ...disk, image: applyForcedRecovery(disk.image, leader.id) });
  expect(nodes.leader().id).toBe(leader.id);
  writeAndWait(nodes, nodes.leader(), 'alone');
  expect(listAppliedTexts(nodes, leader.id)).toEqual(['acknowledged', 'alone']);
  for (const [id, image] of dead) restart(nodes, id, image);
  nodes.until(() => others.every((id) => nodes.get(id).node.status().membershipStatus === 'excluded'));
  nodes.time.pass(10_000);
  expect(nodes.running.filter(({ node }) => node.status().raft.role === 'leader').map(({ id }) => id)).toEqual([
    leader.id,
  ]);
  for (const id of others) expect(listAppliedTexts(nodes, id)).not.toContain('alone');
});

/** Recovers node 1 alone, then restarts nodes 2 and 3, which are a majority of the old membership. */
function startRecoveredCluster(): TestNodes {
  const nodes = startTestCluster(3);
  writeAndWait(nodes, nodes.leader(), 'acknowledged');
  nodes.time.pass(200);
  const dead = [2, 3].map((id) => [id, nodes.crash(id)] as const);
  const disk = nodes.crash(1);
  restart(nodes, 1, { ...disk, image: applyForcedRecovery(disk.image, 1) });
  nodes.until(() => nodes.get(1).node.status().raft.role === 'leader');
  for (const [id, image] of dead) restart(nodes, id, image);
  nodes.until(() => [2, 3].every((id) => nodes.get(id).node.status().membershipStatus === 'excluded'));
  return nodes;
}

test('an excluded majority stays fenced after a restart, even without contact to the recovered node', () => {
  const nodes = startRecoveredCluster();
  for (const id of [2, 3]) expect(nodes.get(id).events).toContain('excluded');
  nodes.partitioned.add(NodeId(1));
  for (const id of [2, 3]) restart(nodes, id, nodes.crash(id));
  nodes.time.pass(20_000);
  for (const id of [2, 3])
    expect(nodes.get(id).node.status()).toMatchObject({
      membershipStatus: 'excluded',
      raft: { role: 'follower', leader: 0 },
    });
});

test('excluded nodes cannot disrupt the recovered leader', () => {
  const nodes = startRecoveredCluster();
  const leader = nodes.get(1);
  const { term } = leader.node.status().raft;
  nodes.time.pass(10_000);
  expect(leader.node.status()).toMatchObject({ membershipStatus: 'member', raft: { role: 'leader', term } });
  expect(leader.node.status().membership.memberList).toMatchObject({ epoch: 1, removed: [{ node: 2 }, { node: 3 }] });
});

test('the cluster grows again, with new ids', () => {
  const nodes = startRecoveredCluster();
  for (const id of [2, 3]) nodes.crash(id);
  joinAsLearner(nodes, 4);
  expect(listAppliedTexts(nodes, 4)).toEqual(['acknowledged']);
  expect(nodes.get(4).node.status().membership.memberList).toMatchObject({ epoch: 1 });
});

function unseal(nodes: TestNodes, id: number): void {
  nodes.get(id).machine.isSealed = false;
  nodes.get(id).node.resumeApply();
}

/** Recovers learner 4 and starts it sealed, while the three voters keep running. */
function recoverLearner(): TestNodes {
  const nodes = startTestCluster(3);
  joinAsLearner(nodes, 4);
  nodes.time.pass(200);
  const disk = nodes.crash(4);
  disk.machine.isSealed = true;
  restart(nodes, 4, { ...disk, image: applyForcedRecovery(disk.image, 4) });
  return nodes;
}

const listStatuses = (nodes: TestNodes): readonly string[] => ids.map((id) => nodes.get(id).node.membershipStatus());

test('a recovered disk fences no voter until it is unsealed', () => {
  const nodes = recoverLearner();
  nodes.time.pass(5_000);
  expect(listStatuses(nodes)).toEqual(['member', 'member', 'member']);
  expect(nodes.get(1).events.filter((event) => event === 'unproven-refusal')).toHaveLength(1);
  writeAndWait(nodes, nodes.get(1), 'undisturbed');
  unseal(nodes, 4);
  nodes.time.pass(5_000);
  expect(listStatuses(nodes)).toEqual(['excluded', 'excluded', 'excluded']);
});

test.each([
  { hasKeys: true, membershipStatus: 'excluded' },
  { hasKeys: false, membershipStatus: 'member' },
])('sealed voters verify a new epoch at unseal (sender has the keys: $hasKeys)', ({ hasKeys, membershipStatus }) => {
  const nodes = recoverLearner();
  for (const id of ids) nodes.get(id).machine.isSealed = true;
  if (hasKeys) unseal(nodes, 4);
  nodes.time.pass(5_000);
  nodes.crash(4);
  nodes.time.pass(100);
  expect(listStatuses(nodes)).toEqual(['member', 'member', 'member']);
  for (const id of ids) unseal(nodes, id);
  nodes.time.pass(0);
  expect(listStatuses(nodes)).toEqual([membershipStatus, membershipStatus, membershipStatus]);
});
