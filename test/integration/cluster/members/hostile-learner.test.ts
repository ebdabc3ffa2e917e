// The second rule of "Joining the cluster" in SECURITY.md, against a learner that speaks the peer protocol.
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { raftTermMax } from '@lockstep/core/limits';
import { encodeMembershipChange } from '@lockstep/core/raft/membership-codec';
import type { Message } from '@lockstep/core/raft/types';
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
