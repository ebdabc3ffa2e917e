import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { statusReportIntervalMs } from '../limits.ts';
import { unprovenLearnerMessagesMax } from './inbox.ts';
import {
  buildAddLearnerStep,
  buildMember,
  getTestIncarnation,
  runMembershipChange,
  startTestCluster,
} from '../members/test-members.fixture.ts';
import { TestStateMachine } from '../test-nodes.fixture.ts';

const voter = NodeId(1);
const attacker = NodeId(2);
const joining = NodeId(3);

test('a joining node does not follow an unproven learner that it knows only from the member list', () => {
  const nodes = startTestCluster(1);
  const leader = nodes.get(voter);
  for (const node of [attacker, joining])
    runMembershipChange(nodes, leader, { steps: [buildAddLearnerStep(node)], members: [buildMember(node)] });
  const events = { onMessages: () => undefined, onDisconnected: () => undefined };
  const { peers } = nodes.network.join(attacker, events, { read: (_id, _offset, _max, done) => done(undefined) });
  peers.setPeers([{ node: joining, address: `${joining}:1` }]);
  // Without a snapshot, the joining node has no membership.
  leader.machine.onTake = () => undefined;
  const { node } = nodes.start(joining, [voter], { isJoining: true });
  nodes.time.pass(2 * statusReportIntervalMs);
  const { term } = leader.node.status().raft;

  const heartbeat = { from: attacker, to: joining, term: Term(1_000), commit: LogIndex(0), readPosition: 0 };
  peers.send(joining, [{ kind: 'raft', message: { type: 'heartbeat', ...heartbeat } }]);
  nodes.time.pass(100);

  expect(node.status().membership.voters).toEqual([]);
  expect(node.status().raft).toMatchObject({ leader: voter, term });
});

test('a joining node does not believe an unproven learner that says that its disk was replaced', () => {
  const nodes = startTestCluster(1);
  const leader = nodes.get(voter);
  for (const node of [attacker, joining])
    runMembershipChange(nodes, leader, { steps: [buildAddLearnerStep(node)], members: [buildMember(node)] });
  const events = { onMessages: () => undefined, onDisconnected: () => undefined };
  const { peers } = nodes.network.join(attacker, events, { read: (_id, _offset, _max, done) => done(undefined) });
  // The attacker expects another incarnation, so her transport refuses the joining node's connection.
  peers.setPeers([{ node: joining, address: `${joining}:1`, incarnation: 1 }]);
  leader.machine.onTake = (take) => void nodes.time.after(2 * statusReportIntervalMs, take);
  const machine = Object.assign(new TestStateMachine(joining), { isSealed: true });
  const { node } = nodes.start(joining, [voter], {
    isJoining: true,
    machine,
    incarnation: getTestIncarnation(joining),
  });
  nodes.time.pass(statusReportIntervalMs);
  peers.send(joining, [{ kind: 'clock-request', from: attacker, id: 1 }]);

  nodes.time.pass(10 * statusReportIntervalMs);

  expect(node.status().membershipStatus).toBe('member');
});

test.each([0, unprovenLearnerMessagesMax])(
  'a learner can prove the keys while an unproven one sends %i messages in each iteration',
  (count) => {
    const nodes = startTestCluster(1);
    const leader = nodes.get(voter);
    for (const node of [attacker, joining])
      runMembershipChange(nodes, leader, { steps: [buildAddLearnerStep(node)], members: [buildMember(node)] });
    const flood = (): void => {
      nodes.time.after(1, flood);
      for (let id = 0; id < count; id++)
        nodes.network.forge(attacker, voter, { kind: 'clock-request', from: attacker, id });
    };
    flood();

    nodes.start(joining, [voter], { isJoining: true, incarnation: getTestIncarnation(joining) });
    nodes.time.pass(5 * statusReportIntervalMs);

    expect(leader.node.problems.hasEverProvenKeys(joining)).toBe(true);
  },
);
