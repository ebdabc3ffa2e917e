// The second rule of "Joining the cluster" in SECURITY.md, against a learner that speaks the peer protocol.
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { raftTermMax } from '@lockstep/core/limits';
import { encodeMembershipChange } from '@lockstep/core/raft/membership-codec';
import type { Message } from '@lockstep/core/raft/types';
import { StateDb } from '@lockstep/storage/state-db';
import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { buildAdmitRequest, generateJoiningNode } from '../../../support/joining-node.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import { HostileLearner } from './hostile-learner.fixture.ts';

const readStatus = (node: TestNode) => node.server.context.consensus.status();

/** Sends a Raft message, and waits until the node has handled it. */
async function deliver(learner: HostileLearner, node: TestNode, message: Message): Promise<void> {
  await waitUntil(() => {
    learner.send(message.to, { kind: 'raft', message });
    return readStatus(node).reports.has(learner.id);
  }, 'the delivery of the message');
}

test('a sealed voter does not let an unproven learner promote itself', async () => {
  await using cluster = await TestCluster.start({ hasTls: true, isInProcess: true });
  await using learner = await HostileLearner.join(cluster, 99);
  const sealed = cluster.first;
  await sealed.data('PUT', 'sys/seal');

  const { term, lastIndex, lastTerm } = readStatus(sealed).raft;
  const steps = [{ kind: 'add-voter', node: learner.id }] as const;
  const data = encodeMembershipChange({ transition: 'auto', steps, context: new Uint8Array() });
  const entry = { index: LogIndex(lastIndex + 1), term: Term(term + 1), type: 'membership', data } as const;
  await deliver(learner, sealed, {
    type: 'append',
    from: learner.id,
    to: NodeId(sealed.id),
    term: entry.term,
    prevIndex: lastIndex,
    prevTerm: lastTerm,
    commit: entry.index,
    entries: [entry],
  });

  const { raft } = readStatus(sealed);
  expect([raft.leader, raft.lastTerm]).not.toEqual([learner.id, entry.term]);
});

test('an unproven learner cannot depose the leader, which must be able to remove it', async () => {
  await using cluster = await TestCluster.start({ hasTls: true, isInProcess: true });
  await using learner = await HostileLearner.join(cluster, 99);
  const leader = cluster.first;
  const { term } = readStatus(leader).raft;

  await deliver(learner, leader, {
    type: 'heartbeat-reply',
    from: learner.id,
    to: NodeId(leader.id),
    term: Term(raftTermMax),
    readPosition: 0,
  });

  expect(readStatus(leader).raft).toMatchObject({ role: 'leader', term });
});

test('an unproven learner cannot put a voter into quarantine', async () => {
  await using cluster = await TestCluster.start({ hasTls: true, isInProcess: true });
  await using learner = await HostileLearner.join(cluster, 99);
  const voter = cluster.first;

  await waitUntil(() => {
    learner.send(NodeId(voter.id), { kind: 'rolled-back', from: learner.id, term: 1, floor: 1_000_000 });
    return readStatus(voter).reports.has(learner.id);
  }, 'the delivery of the claim');

  expect(voter.server.context.consensus.problems.listOwn()).not.toContain('fenced');
});

test('the contacts of a joining node omit an unproven learner, which could send it a false snapshot', async () => {
  await using cluster = await TestCluster.start({ hasTls: true, isInProcess: true });
  await using _learner = await HostileLearner.join(cluster, 99);
  const voter = cluster.first;
  const { token } = await voter.data('POST', 'sys/cluster/invite', {});

  const request = buildAdmitRequest(String(token), await generateJoiningNode(100));
  const { members } = await voter.data('POST', 'sys/cluster/admit', request);

  expect(members).toEqual([expect.objectContaining({ id: voter.id })]);
});

test.each([
  ['intact', false],
  ['corrupt', true],
])("after the upgrade, a node whose state is %s rejects a proof in rc.2's cipher", async (_state, isCorrupt) => {
  await using cluster = await TestCluster.start({ hasTls: true, isInProcess: true, nodes: 3 });
  await using learner = await HostileLearner.join(cluster, 99);
  const leader = await cluster.waitForLeader();
  const target = cluster.nodes.find((node) => node !== leader) ?? expect.unreachable();
  const { context } = target.server;
  const { consensus, sealController } = context;
  const state = 'state' in context && context.state instanceof StateDb ? context.state : expect.unreachable();
  const to = NodeId(target.id);
  // A restored copy that runs rc.2 has the same keys, and makes this proof for a member with the target's ID.
  const cipher = sealController.barrier.memberSealer()?.legacy ?? expect.unreachable();
  const associatedData = Buffer.alloc(40);
  for (const [at, value] of [learner.id, to, learner.run, 0, 1].entries())
    associatedData.writeBigUInt64BE(BigInt(value), at * 8);
  const sealed = cipher.seal(associatedData, new Uint8Array(0), 'first');
  const proof = { kind: 'sealed', from: learner.id, sequence: 1, about: 'key-proof', id: 0, sealed } as const;
  await waitUntil(() => {
    learner.send(to, proof);
    return readStatus(target).reports.has(learner.id);
  }, 'the connection');
  expect(consensus.problems.hasEverProvenKeys(learner.id)).toBe(false);

  if (isCorrupt) state.integrity.markCorrupt('a flipped bit');
  let isAnswered = false;
  learner.onMessages = (from, messages) => {
    isAnswered ||= from === to && messages.some(({ kind }) => kind === 'read-index-reply');
  };
  learner.send(to, proof);
  learner.send(to, { kind: 'read-index', from: learner.id, id: 1, term: Term(0) });
  await waitUntil(() => isAnswered && state.integrity.corruption === undefined, 'the answer and the repair');

  expect(consensus.problems.hasEverProvenKeys(learner.id)).toBe(false);
});

test.each([
  ['intact', false],
  ['corrupt', true],
])("a proof in rc.2's cipher does not let a learner lead a node whose state is %s", async (_state, isCorrupt) => {
  await using cluster = await TestCluster.start({ hasTls: true, isInProcess: true, nodes: 3 });
  await using learner = await HostileLearner.join(cluster, 99);
  const leader = await cluster.waitForLeader();
  const target = cluster.nodes.find((node) => node !== leader) ?? expect.unreachable();
  const { context } = target.server;
  const state = 'state' in context && context.state instanceof StateDb ? context.state : expect.unreachable();
  const to = NodeId(target.id);
  const cipher = context.sealController.barrier.memberSealer()?.legacy ?? expect.unreachable();
  const associatedData = Buffer.alloc(40);
  for (const [at, value] of [learner.id, to, learner.run, 0, 1].entries())
    associatedData.writeBigUInt64BE(BigInt(value), at * 8);
  const sealed = cipher.seal(associatedData, new Uint8Array(0), 'first');
  const proof = { kind: 'sealed', from: learner.id, sequence: 1, about: 'key-proof', id: 0, sealed } as const;
  await waitUntil(() => {
    learner.send(to, proof);
    return readStatus(target).reports.has(learner.id);
  }, 'the connection');

  // The learner adds herself to the voters, in an entry that she declares committed.
  const { term, lastIndex, lastTerm } = readStatus(target).raft;
  const steps = [{ kind: 'add-voter', node: learner.id }] as const;
  const data = encodeMembershipChange({ transition: 'auto', steps, context: new Uint8Array() });
  const entry = { index: LogIndex(lastIndex + 1), term: Term(term + 100), type: 'membership', data } as const;
  const message: Message = {
    type: 'append',
    from: learner.id,
    to,
    term: entry.term,
    prevIndex: lastIndex,
    prevTerm: lastTerm,
    commit: entry.index,
    entries: [entry],
  };
  let isAnswered = false;
  learner.onMessages = (from, messages) => {
    isAnswered ||= from === to && messages.some(({ kind }) => kind === 'read-index-reply');
  };
  if (isCorrupt) state.integrity.markCorrupt('a flipped bit');
  learner.sendUnchanged(to, [
    proof,
    { kind: 'raft', message },
    { kind: 'read-index', from: learner.id, id: 1, term: Term(0) },
  ]);
  await waitUntil(() => isAnswered || readStatus(target).raft.lastTerm === entry.term, 'the delivery');

  const { raft, membership } = readStatus(target);
  expect({ lastTerm: raft.lastTerm, voters: membership.voters }).toEqual({
    lastTerm,
    voters: expect.not.arrayContaining([learner.id]),
  });
});
