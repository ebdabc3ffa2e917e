import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { learnerLagForPromotionMax } from './plan-change.ts';
import { stepsPerMembershipChangeMax } from '../raft/membership-codec.ts';
import type { LeaderTransferOutcome, AppLayerRequestOutcome } from '../port.ts';
import { TestNodes } from '../test-nodes.fixture.ts';
import { defaultRaftTimings } from '../clocks/timings.ts';
import {
  waitForCatchUp,
  runMembershipChange,
  startMembershipChange,
  startTestCluster,
  getTestIncarnation,
  runLeaderTransfer,
  joinAsLearner,
  buildAddLearnerStep,
  buildMember,
  queryMembers,
  getNodeMembership,
  buildPromoteStep,
  buildRemoveStep,
  buildUpdateStep,
  writeAndWait,
} from './test-members.fixture.ts';

const oversizedName = 'x'.repeat(65);

describe('refuses a membership change', () => {
  test('if ifMembershipIndex does not match', () => {
    const nodes = startTestCluster(3);
    const { memberList } = nodes.get(1).node.status().membership;
    const index = memberList?.index ?? expect.unreachable();
    for (const { node } of nodes.nodes) {
      const outcome = runMembershipChange(nodes, nodes.get(1), {
        steps: [buildRemoveStep(3)],
        ifMembershipIndex: LogIndex(index - 1),
      });
      expect(outcome).toMatchObject({ kind: 'refused', reason: 'membership-index-mismatch' });
      expect(node.status().membership.voters).toEqual([1, 2, 3]);
    }
    const done = runMembershipChange(nodes, nodes.get(2), { steps: [buildUpdateStep(1)], ifMembershipIndex: index });
    expect(done).toEqual({ kind: 'changed', index: index + 1 });
  });

  test('after leaderWaitMs without a leader', () => {
    const nodes = startTestCluster(3);
    for (const id of [1, 2]) nodes.crash(id);
    nodes.until(() => nodes.get(3).node.status().raft.leader === 0);
    const request = startMembershipChange(nodes.get(3), { steps: [buildRemoveStep(1)] });
    nodes.time.pass(defaultRaftTimings.leaderWaitMs - 100);
    expect(request.outcome).toBeUndefined();
    nodes.time.pass(200);
    expect(request.outcome).toMatchObject({ kind: 'refused', reason: 'no-leader' });
  });

  test('that would lose quorum or violate votersMin', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    const [dead = 0, alive = 0] = nodes.running.map(({ id }) => id).filter((id) => id !== leader.id);
    nodes.crash(dead);
    nodes.time.pass(5_000);
    expect(runMembershipChange(nodes, leader, { steps: [buildRemoveStep(alive)] })).toEqual({
      kind: 'refused',
      reason: 'quorum-lost',
      text: `only 1 of 2 voters would be able to store writes, and the quorum is 2: node ${dead} has been unreachable for over 2000 ms`,
    });
    const few = runMembershipChange(nodes, leader, { steps: [buildRemoveStep(dead)], votersMin: 3 });
    expect(few).toMatchObject({ reason: 'voters-min', text: '2 voters would be left, but at least 3 are required' });
    expect(runMembershipChange(nodes, leader, { steps: [buildRemoveStep(dead)], votersMin: 2 })).toMatchObject({
      kind: 'changed',
    });
  });

  test('that promotes a lagging, unreachable or unknown node', () => {
    const nodes = startTestCluster(1);
    const leader = nodes.leader();
    joinAsLearner(nodes, 2);
    nodes.partitioned.add(NodeId(2));
    for (let entry = 0; entry <= learnerLagForPromotionMax; entry++) {
      leader.node.proposeControl(Buffer.from('x'), () => undefined);
    }
    expect(runMembershipChange(nodes, leader, { steps: [buildPromoteStep(2)] })).toMatchObject({
      reason: 'not-caught-up',
      text: `node 2 is ${learnerLagForPromotionMax + 1} entries behind, at most ${learnerLagForPromotionMax} are allowed`,
    });
    nodes.time.pass(5_000);
    expect(runMembershipChange(nodes, leader, { steps: [buildPromoteStep(2)] })).toMatchObject({
      reason: 'not-caught-up',
    });
    expect(runMembershipChange(nodes, leader, { steps: [buildPromoteStep(3)] })).toMatchObject({
      reason: 'not-member',
    });
    nodes.partitioned.clear();
    waitForCatchUp(nodes, 2);
    expect(runMembershipChange(nodes, leader, { steps: [buildPromoteStep(2)] })).toMatchObject({ kind: 'changed' });
  });

  test("that promotes a learner before it has proven the cluster's keys", () => {
    const nodes = startTestCluster(1);
    const leader = nodes.leader();
    const learner = nodes.join(NodeId(2), { incarnation: getTestIncarnation(2) });
    learner.machine.isSealed = true;
    runMembershipChange(nodes, leader, { steps: [buildAddLearnerStep(2)], members: [buildMember(2)] });
    waitForCatchUp(nodes, 2);
    nodes.time.pass(5_000);
    expect(runMembershipChange(nodes, leader, { steps: [buildPromoteStep(2)] })).toMatchObject({
      reason: 'not-caught-up',
      text: expect.stringContaining("node 2 has not proven the cluster's keys"),
    });
    learner.machine.isSealed = false;
    nodes.time.pass(5_000);
    expect(runMembershipChange(nodes, leader, { steps: [buildPromoteStep(2)] })).toMatchObject({ kind: 'changed' });
  });

  test('that removes the last voter', () => {
    const nodes = startTestCluster(1);
    expect(runMembershipChange(nodes, nodes.get(1), { steps: [buildRemoveStep(1)] })).toMatchObject({
      reason: 'last-voter',
    });
  });

  test('by throwing if it cannot be encoded', () => {
    const nodes = startTestCluster(1);
    const { node } = nodes.get(1);
    const steps = Array.from({ length: stepsPerMembershipChangeMax + 1 }, () => buildUpdateStep(1));
    const done = (): void => expect.unreachable();
    expect(() => node.changeMembership({ steps, members: [] }, done)).toThrow(`at most ${stepsPerMembershipChangeMax}`);
    const members = [buildMember(1, { name: oversizedName })];
    expect(() => node.changeMembership({ steps: [buildUpdateStep(1)], members }, done)).toThrow('name is 65 bytes');
  });
});

describe('adding nodes', () => {
  test('grows from one node to three through learners, with requests to any node', () => {
    const nodes = startTestCluster(1);
    writeAndWait(nodes, nodes.get(1), 'before');
    joinAsLearner(nodes, 2);
    // Node 3 needs a new snapshot. The one that the leader cached for node 2 is recent, but does not list node 3 as a
    // member.
    joinAsLearner(nodes, 3);
    expect(nodes.time.nowMs).toBeLessThan(10_000);
    expect(getNodeMembership(nodes.get(3))).toMatchObject({ voters: [1], learners: [2, 3] });
    for (const id of [2, 3])
      expect(runMembershipChange(nodes, nodes.get(3), { steps: [buildPromoteStep(id)] })).toMatchObject({
        kind: 'changed',
      });
    writeAndWait(nodes, nodes.get(3), 'after');
    nodes.time.pass(200);
    for (const { machine, node } of nodes.nodes) {
      expect(machine.texts.map((text) => text.split(':')[1])).toEqual(['before', 'after']);
      expect(node.status().membership.voters).toEqual([1, 2, 3]);
    }
  });

  test('prefers addresses from the membership over configured ones', () => {
    const nodes = startTestCluster(1);
    joinAsLearner(nodes, 2);
    const moved = buildMember(2, { peerAddress: 'elsewhere:1', pin: 'renewed' });
    expect(runMembershipChange(nodes, nodes.get(2), { steps: [buildUpdateStep(2)], members: [moved] })).toMatchObject({
      kind: 'changed',
    });
    nodes.time.pass(200);
    for (const { node } of nodes.nodes) expect(node.status().members.at(-1)).toEqual(moved);
  });

  test('completes a join after a restart before the first snapshot', () => {
    const nodes = startTestCluster(1);
    nodes.partitioned.add(NodeId(2));
    nodes.join(NodeId(2), { incarnation: getTestIncarnation(2) });
    expect(
      runMembershipChange(nodes, nodes.get(1), { steps: [buildAddLearnerStep(2)], members: [buildMember(2)] }),
    ).toMatchObject({ kind: 'changed' });
    const disk = nodes.crash(2);
    nodes.partitioned.clear();
    nodes.join(NodeId(2), { incarnation: getTestIncarnation(2), ...disk });
    waitForCatchUp(nodes, 2);
    expect(getNodeMembership(nodes.get(2))).toMatchObject({ voters: [1], learners: [2] });
    const again = nodes.crash(2);
    nodes.join(NodeId(2), { incarnation: getTestIncarnation(2), ...again });
    expect(getNodeMembership(nodes.get(2))).toMatchObject({ voters: [1], learners: [2] });
  });
});

describe('member information', () => {
  test('records incarnations from the first handshake in the membership', () => {
    const nodes = startTestCluster(3);
    for (const { node } of nodes.nodes) {
      expect(node.status().members.map(({ incarnation }) => incarnation)).toEqual([101, 102, 103]);
      expect(node.status().membershipStatus).toBe('member');
    }
  });

  test('returns the leader’s view of the members on every node', () => {
    const nodes = startTestCluster(3);
    nodes.time.pass(1_000);
    for (const by of nodes.nodes) {
      const outcome = queryMembers(nodes, by);
      if (outcome.kind !== 'members') return expect.unreachable();
      expect(outcome.view.leader).toBe(nodes.leader().id);
      expect(outcome.view.health.map(({ node }) => node)).toEqual([1, 2, 3]);
      for (const { match, silentMs, isBehindLog } of outcome.view.health) {
        expect(match).toBe(outcome.view.lastIndex);
        expect(silentMs).toBeLessThan(defaultRaftTimings.tickMs * defaultRaftTimings.heartbeatTicks * 2);
        expect(isBehindLog).toBe(false);
      }
    }
  });

  test('forwards a host request to the leader from every node', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    for (const { node } of nodes.nodes) {
      const outcomes: AppLayerRequestOutcome[] = [];
      node.callLeaderHost(Buffer.from('hello'), (outcome) => outcomes.push(outcome));
      nodes.until(() => outcomes.length > 0);
      expect(outcomes.map((one) => one.kind === 'host' && Buffer.from(one.data).toString())).toEqual([
        `${leader.id} received hello`,
      ]);
    }
  });

  test('falls back to the configuration for a log without a member list', () => {
    const nodes = new TestNodes(3);
    nodes.leader();
    const disk = nodes.crash(2);
    const { memberList: _, ...membership } = disk.image.membership;
    const earlier = { ...disk.image, membership: { ...membership, voters: [1, 2, 3].map(NodeId) } };
    nodes.start(NodeId(2), [1, 2, 3].map(NodeId), { ...disk, image: earlier });
    expect(
      nodes
        .get(2)
        .node.status()
        .members.map(({ node, peerAddress }) => [node, peerAddress]),
    ).toEqual([
      [1, '1:1'],
      [2, '2:1'],
      [3, '3:1'],
    ]);
  });
});

describe('a node that was partitioned while an unknown node became leader', () => {
  /** Adds node 4, promotes it and makes it leader while `partitioned` is unreachable. */
  function electUnknownLeader(nodes: TestNodes, partitioned: NodeId): void {
    nodes.partitioned.add(partitioned);
    joinAsLearner(nodes, 4);
    expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildPromoteStep(4)] })).toMatchObject({
      kind: 'changed',
    });
    expect(runLeaderTransfer(nodes, nodes.leader(), 4)).toMatchObject({ kind: 'transferred', to: 4 });
    nodes.time.pass(1_000);
    nodes.partitioned.delete(partitioned);
  }

  test('receives the member list from a known peer and catches up', () => {
    const nodes = startTestCluster(3);
    if (nodes.leader().id === 3) runLeaderTransfer(nodes, nodes.leader(), 1);
    electUnknownLeader(nodes, NodeId(3));
    waitForCatchUp(nodes, 3);
    expect(nodes.leader().id).toBe(4);
  });

  test('catches up even if its uncommitted log is longer than the leader’s', () => {
    const nodes = startTestCluster(3);
    const partitioned = nodes.leader();
    nodes.partitioned.add(partitioned.id);
    for (let entry = 0; entry < 20; entry++) partitioned.node.proposeControl(Buffer.from('x'), () => undefined);
    nodes.until(() => partitioned.node.status().raft.role !== 'leader');
    electUnknownLeader(nodes, partitioned.id);
    expect(partitioned.node.status().raft.lastIndex).toBeGreaterThan(nodes.leader().node.status().raft.lastIndex);
    waitForCatchUp(nodes, partitioned.id);
    expect(nodes.leader().id).toBe(4);
  });

  test('accepts the member list once, as does the joining node', () => {
    const nodes = startTestCluster(3);
    if (nodes.leader().id === 3) runLeaderTransfer(nodes, nodes.leader(), 1);
    electUnknownLeader(nodes, NodeId(3));
    waitForCatchUp(nodes, 3);
    nodes.time.pass(10_000);
    const introductions = nodes.nodes.map(({ events }) => events.filter((event) => event === 'roster-received').length);
    expect(introductions).toEqual([0, 0, 1, 1]);
  });

  test('learns of its own removal instead, if it was removed', () => {
    const nodes = startTestCluster(3);
    if (nodes.leader().id === 3) runLeaderTransfer(nodes, nodes.leader(), 1);
    nodes.partitioned.add(NodeId(3));
    joinAsLearner(nodes, 4);
    expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildPromoteStep(4)] })).toMatchObject({
      kind: 'changed',
    });
    expect(runMembershipChange(nodes, nodes.leader(), { steps: [buildRemoveStep(3)] })).toMatchObject({
      kind: 'changed',
    });
    nodes.partitioned.clear();
    nodes.until(() => nodes.get(3).events.includes('removed'));
    expect(nodes.get(3).events).not.toContain('roster-received');
  });

  test('catches up even if it has only just joined', () => {
    const nodes = startTestCluster(3);
    nodes.join(NodeId(5), { incarnation: getTestIncarnation(5) });
    nodes.partitioned.add(NodeId(5));
    const outcome = runMembershipChange(nodes, nodes.leader(), {
      steps: [buildAddLearnerStep(5)],
      members: [buildMember(5)],
    });
    expect(outcome).toMatchObject({ kind: 'changed' });
    electUnknownLeader(nodes, NodeId(5));
    waitForCatchUp(nodes, 5);
    expect(nodes.leader().id).toBe(4);
  });
});

describe('a leader', () => {
  test('transfers leadership before its removal, and the next leader completes the request', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    const { term } = leader.node.status().raft;
    expect(runMembershipChange(nodes, leader, { steps: [buildRemoveStep(leader.id)] })).toMatchObject({
      kind: 'changed',
    });
    const next = nodes.leader();
    expect(next.node.status().raft.term).toBe(term + 1);
    expect(getNodeMembership(next).voters).toEqual([1, 2, 3].filter((id) => id !== leader.id));
    nodes.until(() => leader.node.status().membershipStatus === 'removed');
    expect(leader.events).toContain('removed');
  });

  test('acknowledges a change only once it is durable', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    const [leaving = 0] = [1, 2, 3].filter((id) => id !== leader.id);
    let isDurable: boolean | undefined;
    leader.node.changeMembership({ steps: [buildRemoveStep(leaving)], members: [] }, () => {
      isDurable = !leader.log.durableImage().membership.voters.includes(NodeId(leaving));
    });
    nodes.until(() => isDurable !== undefined);
    expect(isDurable).toBe(true);
  });

  test.each([
    [1, 0],
    [2, 0],
    [2, 1],
  ])('of two voters lets node %i acknowledge its own removal only once that is durable (%i learners)', (id, count) => {
    const nodes = startTestCluster(2);
    if (count > 0) joinAsLearner(nodes, 3);
    const { log } = nodes.get(3 - id);
    const save = log.saveMembership.bind(log);
    const delayed: Parameters<typeof save>[] = [];
    log.saveMembership = (...args) => void delayed.push(args);
    const request = startMembershipChange(nodes.get(id), { steps: [buildRemoveStep(id)] });
    nodes.until(() => delayed.length > 0);
    // A learner that knows of the removal would refuse the next status report of the node.
    nodes.time.pass(1_200);
    expect(request.outcome).toBeUndefined();
    log.saveMembership = save;
    for (const args of delayed) save(...args);
    nodes.until(() => request.outcome !== undefined);
    expect(request.outcome).toMatchObject({ kind: 'changed' });
    nodes.until(() => nodes.get(id).node.status().membershipStatus === 'removed');
  });

  test('that is the only voter needs two changes to be replaced', () => {
    const nodes = startTestCluster(1);
    joinAsLearner(nodes, 2);
    // Replacing the only voter in one change is refused. If node 1 stopped before announcing the commit, node 2 would
    // wait forever for node 1's vote.
    expect(
      runMembershipChange(nodes, nodes.get(1), { steps: [buildPromoteStep(2), buildRemoveStep(1)] }),
    ).toMatchObject({
      reason: 'invalid',
    });
    for (const steps of [[buildPromoteStep(2)], [buildRemoveStep(1)]])
      expect(runMembershipChange(nodes, nodes.get(1), { steps })).toMatchObject({ kind: 'changed' });
    expect(nodes.leader().id).toBe(2);
    expect(getNodeMembership(nodes.get(2))).toEqual({ voters: [2], votersOutgoing: [], learners: [] });
    expect(nodes.get(2).node.status().membership.memberList?.removed).toEqual([{ node: 1, pin: '' }]);
  });

  test('transfers leadership on a request to any node and returns the new leader', () => {
    const nodes = startTestCluster(3);
    const target = nodes.running.find(({ id }) => id !== nodes.leader().id)?.id ?? expect.unreachable();
    for (const by of nodes.nodes) {
      const outcome = runLeaderTransfer(nodes, by, target);
      if (by.id === 1) expect(outcome).toEqual({ kind: 'transferred', to: target });
      else expect(outcome).toMatchObject({ reason: 'no-change' });
    }
    const outcome = runLeaderTransfer(nodes, nodes.get(1));
    expect(outcome.kind).toBe('transferred');
    expect(nodes.leader().id).not.toBe(target);
  });

  test('refuses a transfer to a learner or non-member, or without a target', () => {
    const nodes = startTestCluster(1);
    joinAsLearner(nodes, 2);
    expect(runLeaderTransfer(nodes, nodes.get(2), 2)).toMatchObject({
      reason: 'not-member',
      text: 'node 2 is not a voter',
    });
    expect(runLeaderTransfer(nodes, nodes.get(2), 9)).toMatchObject({ reason: 'not-member' });
    expect(runLeaderTransfer(nodes, nodes.get(1))).toMatchObject({ reason: 'no-target' });
  });

  test('refuses a transfer to an outgoing voter', () => {
    const nodes = startTestCluster(3);
    joinAsLearner(nodes, 4);
    const leader = nodes.leader();
    const leaving = nodes.running.find(({ id }) => id !== leader.id && id !== 4)?.id ?? expect.unreachable();
    startMembershipChange(leader, { steps: [buildPromoteStep(4), buildRemoveStep(leaving)] });
    nodes.until(() => getNodeMembership(leader).votersOutgoing.includes(leaving), 1);
    expect(getNodeMembership(leader).voters).not.toContain(leaving);
    let outcome: LeaderTransferOutcome | undefined;
    leader.node.requestLeaderTransfer(leaving, (result) => {
      outcome = result;
    });
    nodes.time.pass(1);
    expect(outcome).toMatchObject({ kind: 'refused', reason: 'not-member', text: `node ${leaving} is not a voter` });
  });

  test('transfers to the first voter that responds if none is recently active', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    const others = nodes.running.filter(({ id }) => id !== leader.id);
    for (const { id } of others) nodes.partitioned.add(id);
    const isAnyActive = (): boolean => {
      const { progress } = leader.node.status().raft;
      return progress.some(({ node, isRecentlyActive }) => node !== leader.id && isRecentlyActive);
    };
    nodes.until(() => !isAnyActive());
    expect(leader.node.status().raft.role).toBe('leader');
    let outcome: LeaderTransferOutcome | undefined;
    leader.node.requestLeaderTransfer(undefined, (result) => {
      outcome = result;
    });
    nodes.time.pass(20);
    nodes.partitioned.clear();
    nodes.until(() => outcome !== undefined);
    expect(outcome).toEqual({ kind: 'transferred', to: nodes.leader().id });
    expect(nodes.leader().id).not.toBe(leader.id);
  });

  test('reports a failed transfer', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    const target = nodes.running.find(({ id }) => id !== leader.id)?.id ?? expect.unreachable();
    nodes.partitioned.add(target);
    expect(runLeaderTransfer(nodes, leader, target)).toMatchObject({ kind: 'refused', reason: 'transfer-failed' });
    expect(nodes.leader().id).toBe(leader.id);
  });
});

describe('the outcome of a change', () => {
  test('is unknown when the leader is lost before it answers', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    const request = nodes.running.find(({ id }) => id !== leader.id) ?? expect.unreachable();
    const change3 = startMembershipChange(request, { steps: [buildRemoveStep(leader.id === 3 ? 1 : 3)] });
    nodes.time.pass(0);
    nodes.crash(leader.id);
    nodes.until(() => change3.outcome !== undefined);
    expect(change3.outcome).toEqual({ kind: 'unknown' });
  });

  test('is returned to a removed node as soon as any peer confirms the removal', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    const [leaving, other] = nodes.running.filter(({ id }) => id !== leader.id);
    if (leaving === undefined || other === undefined) return expect.unreachable();
    const { lastIndex } = leader.node.status().raft;
    const request = startMembershipChange(leaving, { steps: [buildRemoveStep(leaving.id)] });
    nodes.until(() => other.node.status().raft.lastIndex > lastIndex, 1);
    nodes.partitioned.add(leader.id);
    nodes.until(() => leaving.node.status().membershipStatus === 'removed');
    expect(request.outcome).toEqual({ kind: 'changed', index: lastIndex + 1 });
  });

  test('is returned to a removed node even if the leader’s response is lost', () => {
    const nodes = startTestCluster(3);
    const leader = nodes.leader();
    const leaving = nodes.running.find(({ id }) => id !== leader.id) ?? expect.unreachable();
    const { lastIndex } = leader.node.status().raft;
    const request = startMembershipChange(leaving, { steps: [buildRemoveStep(leaving.id)] });
    // Disconnect the leader after it receives the request.
    nodes.until(() => leader.node.status().raft.lastIndex > lastIndex, 1);
    nodes.network.disconnect(leader.id, leaving.id);
    nodes.until(() => request.outcome !== undefined);
    expect(request.outcome).toEqual({ kind: 'changed', index: lastIndex + 1 });
    expect(leaving.node.status().membershipStatus).toBe('removed');
  });

  test('is unknown if a snapshot skips the end of the joint configuration', () => {
    const nodes = startTestCluster(3);
    joinAsLearner(nodes, 4);
    const old = nodes.leader();
    const removed = old.id === 3 ? 1 : 3;
    const request = startMembershipChange(old, { steps: [buildPromoteStep(4), buildRemoveStep(removed)] });
    nodes.until(() => getNodeMembership(old).votersOutgoing.length > 0, 1);
    nodes.partitioned.add(old.id);
    nodes.until(() => nodes.leader().id !== old.id && getNodeMembership(nodes.leader()).votersOutgoing.length === 0);
    const next = nodes.leader();
    writeAndWait(nodes, next, 'after');
    const { appliedIndex } = next.node.status();
    for (const { node } of [next, nodes.get(4)]) node.stateSynced(appliedIndex);
    next.node.compactNow();
    nodes.time.pass(100);
    nodes.partitioned.clear();
    nodes.until(() => old.node.status().snapshotsInstalled > 0);
    const leader = nodes.leader();
    const undone = leader.id === 4 ? next.id : 4;
    expect(runMembershipChange(nodes, leader, { steps: [buildAddLearnerStep(undone)] })).toMatchObject({
      kind: 'changed',
    });
    nodes.until(() => request.outcome !== undefined);
    expect(request.outcome).toEqual({ kind: 'unknown' });
  });

  test('is returned after the joint configuration is left', () => {
    const nodes = startTestCluster(3);
    joinAsLearner(nodes, 4);
    const leader = nodes.leader();
    const removed = leader.id === 3 ? 1 : 3;
    const request = startMembershipChange(leader, { steps: [buildPromoteStep(4), buildRemoveStep(removed)] });
    nodes.until(() => request.outcome !== undefined);
    expect(request.outcome).toMatchObject({ kind: 'changed' });
    expect(getNodeMembership(leader).votersOutgoing).toEqual([]);
    expect(getNodeMembership(leader).voters).toEqual([1, 2, 3, 4].filter((id) => id !== removed));
  });
});

test("a sealed voter that has missed a learner's promotion follows it as the leader", () => {
  const nodes = startTestCluster(3);
  const promoted = joinAsLearner(nodes, 4);
  const leader = nodes.leader();
  const { node: lagging } = nodes.nodes.find((one) => one !== leader && one !== promoted) ?? expect.unreachable();
  const { id } = lagging.status();
  nodes.until(() => lagging.status().membership.learners.length === 1);
  nodes.time.pass(1_000);
  const { image, machine } = nodes.crash(id);
  expect(runMembershipChange(nodes, leader, { steps: [buildPromoteStep(4)] })).toMatchObject({ kind: 'changed' });
  waitForCatchUp(nodes, 4);
  expect(runLeaderTransfer(nodes, leader, 4)).toMatchObject({ kind: 'transferred' });

  machine.isSealed = true;
  const restarted = nodes.start(id, [1, 2, 3].map(NodeId), { image, machine, incarnation: getTestIncarnation(id) });
  nodes.until(() => restarted.node.status().membership.voters.length === 4);
  expect(restarted.node.status().raft.leader).toBe(4);
});
