import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { statusReportIntervalMs } from '../limits.ts';
import {
  buildAddLearnerStep,
  buildMember,
  runMembershipChange,
  startTestCluster,
} from '../members/test-members.fixture.ts';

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
