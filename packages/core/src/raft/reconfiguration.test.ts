import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { createLogEntries, encodeText, createMembership, TestCluster } from './test-cluster.fixture.ts';
import type { Membership, MembershipChange, MembershipStep } from './types.ts';

const change = (transition: MembershipChange['transition'], ...steps: readonly MembershipStep[]): MembershipChange => ({
  transition,
  steps,
  context: new Uint8Array(0),
});
const addVoter = (node: number): MembershipStep => ({ kind: 'add-voter', node: NodeId(node) });
const addLearner = (node: number): MembershipStep => ({ kind: 'add-learner', node: NodeId(node) });
const remove = (node: number): MembershipStep => ({ kind: 'remove', node: NodeId(node) });
const leave = change('auto');

/** Creates a cluster of voters 1–3, led by node 1, plus nodes 4 and 5, which have not joined. */
function createElectedCluster(): TestCluster {
  const cluster = new TestCluster([1, 2, 3]);
  for (const id of [4, 5]) cluster.add(id, { membership: createMembership([]) });
  cluster.elect(1);
  return cluster;
}

const getMembership = (cluster: TestCluster, id: number): Membership => cluster.raft(id).status().membership;

describe('a membership change is dropped without being appended', () => {
  function getDropReason(cluster: TestCluster, proposal: MembershipChange, id = 1): string {
    const { lastIndex } = cluster.raft(id);
    const proposed = cluster.raft(id).proposeMembership(proposal);
    expect(cluster.raft(id).lastIndex).toBe(lastIndex);
    return proposed.kind === 'dropped' ? proposed.reason : proposed.kind;
  }

  test('by a follower', () =>
    expect(getDropReason(createElectedCluster(), change('auto', addVoter(4)), 2)).toBe('no-leader'));

  test('while another is pending', () => {
    const cluster = createElectedCluster();
    expect(cluster.raft(1).proposeMembership(change('auto', addVoter(4))).kind).toBe('appended');
    expect(getDropReason(cluster, change('auto', addVoter(5)))).toBe('membership-pending');
    cluster.settle();
    expect(cluster.raft(1).proposeMembership(change('auto', addVoter(5))).kind).toBe('appended');
  });

  test('before the leader commits an entry in its term (Ongaro 2015)', () => {
    const cluster = new TestCluster([1, 2, 3, 4]);
    cluster.shouldDrop = (message) => message.type === 'append';
    cluster.elect(1);
    expect(getDropReason(cluster, change('auto', remove(4)))).toBe('membership-pending');
    cluster.heal();
    cluster.tick(2);
    expect(cluster.raft(1).proposeMembership(change('auto', remove(4))).kind).toBe('appended');
  });

  test('in a joint configuration, unless it leaves that configuration', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('joint-explicit', addVoter(4), remove(2)));
    cluster.settle();
    expect(getDropReason(cluster, change('auto', addVoter(5)))).toBe('membership-pending');
    expect(cluster.raft(1).proposeMembership(leave).kind).toBe('appended');
  });

  test('if it is invalid', () => {
    expect(getDropReason(createElectedCluster(), leave)).toBe('membership-invalid');
    expect(getDropReason(createElectedCluster(), change('auto', remove(1), remove(2), remove(3)))).toBe(
      'membership-invalid',
    );
  });

  test('during a transfer of leadership', () => {
    const cluster = createElectedCluster();
    cluster.shouldDrop = () => true;
    cluster.raft(1).transferLeader(NodeId(2));
    expect(getDropReason(cluster, change('auto', addVoter(4)))).toBe('transferring');
  });
});

describe('a membership change', () => {
  test('takes effect on each node when applied', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('auto', addVoter(4)));
    cluster.settle();
    for (const id of [1, 2, 3, 4]) expect(getMembership(cluster, id)).toEqual(createMembership([1, 2, 3, 4]));
  });

  test('is committed by the old quorum', () => {
    const cluster = new TestCluster([1]);
    cluster.elect(1);
    cluster.raft(1).proposeMembership(change('auto', addVoter(2)));
    cluster.settle();
    expect(getMembership(cluster, 1)).toEqual(createMembership([1, 2]));
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    expect(cluster.node(1).values).toEqual([]);
  });

  test('that shrinks the quorum commits entries stored on the new quorum', () => {
    const cluster = new TestCluster([1, 2, 3, 4]);
    cluster.elect(1);
    cluster.raft(1).proposeMembership(change('auto', remove(4)));
    cluster.processReady(1);
    cluster.raft(1).propose([encodeText('a')]);
    // Node 3 acknowledges only the change. The next entry reaches two nodes, a majority of three voters but not of
    // four.
    cluster.shouldDrop = (message) =>
      message.to !== 2 && message.type === 'append' && message.entries.some(({ type }) => type === 'transactions');
    cluster.settle();
    expect(cluster.node(1).values).toEqual(['a']);
  });

  test('treats new members as active in the next quorum check', () => {
    const cluster = new TestCluster([1]);
    cluster.elect(1);
    cluster.tick(9);
    cluster.raft(1).proposeMembership(change('joint-explicit', addVoter(2), addVoter(3)));
    cluster.settle();
    cluster.tick(1);
    expect(cluster.raft(1).role).toBe('leader');
    cluster.tick(10);
    expect(cluster.raft(1).role).not.toBe('leader');
  });

  test('rejected by the caller is a no-op', () => {
    const cluster = new TestCluster([1]);
    cluster.elect(1);
    cluster.raft(1).proposeMembership(change('auto', addVoter(2)));
    const { raft } = cluster.node(1);
    while (raft.hasReady()) {
      const ready = raft.ready();
      if (ready.persist !== undefined) raft.persisted(ready.persist.sequence);
      for (const { index, type } of ready.committed) {
        if (type === 'membership') expect(raft.applyMembership(undefined, index)).toEqual(createMembership([1]));
      }
    }
    expect(raft.proposeMembership(change('auto', addVoter(3))).kind).toBe('appended');
  });

  test('cannot be applied twice or before ready() returns it', () => {
    const cluster = new TestCluster([1]);
    cluster.elect(1);
    cluster.raft(1).proposeMembership(change('auto', addLearner(2)));
    expect(() => cluster.raft(1).applyMembership(change('auto', addLearner(2)), cluster.raft(1).lastIndex)).toThrow(
      'handed out',
    );
    cluster.settle();
    expect(cluster.raft(1).applyMembership(change('auto', addLearner(3)), cluster.raft(1).lastIndex)).toEqual(
      createMembership([1], [2]),
    );
  });

  test('sends a joining node the initial membership in a snapshot, even without compaction', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    expect(cluster.raft(1).status().firstIndex).toBe(1);
    cluster.raft(1).proposeMembership(change('auto', addLearner(4)));
    cluster.settle();
    expect(cluster.node(4).batches.some((batch) => batch.snapshot !== undefined)).toBe(true);
    expect(getMembership(cluster, 4)).toEqual(createMembership([1, 2, 3], [4]));
    expect(cluster.node(4).values).toEqual(['a']);
  });

  test('of two voters enters a joint configuration and leaves it automatically', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('auto', addVoter(4), remove(3)));
    cluster.settle();
    expect(getMembership(cluster, 1)).toEqual(createMembership([1, 2, 4]));
    expect(cluster.node(1).memberships.map(({ membership }) => membership.votersOutgoing.length)).toEqual([0, 3, 0]);
  });

  test('that is joint needs a majority of both halves', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('joint-explicit', addVoter(4), addVoter(5), remove(2), remove(3)));
    cluster.settle();
    cluster.partition([1, 4, 5], [2, 3]);
    cluster.raft(1).propose([encodeText('a')]);
    cluster.tick(3);
    expect(cluster.node(1).values).toEqual([]);
    cluster.heal();
    cluster.tick(3);
    expect(cluster.node(1).values).toEqual(['a']);
  });

  test('a new leader leaves a joint configuration that the old one entered', () => {
    const cluster = createElectedCluster();
    cluster.shouldDrop = ({ type, ...message }) =>
      type === 'append' &&
      'entries' in message &&
      message.entries.some((entry) => entry.type === 'membership' && entry.data[2] === 0);
    cluster.raft(1).proposeMembership(change('auto', addVoter(4), remove(3)));
    cluster.settle();
    expect(getMembership(cluster, 2)).toMatchObject({ autoLeave: true });
    cluster.node(1).crash();
    cluster.heal();
    cluster.tick(200, [2, 3, 4]);
    expect(getMembership(cluster, 2)).toEqual(createMembership([1, 2, 4]));
  });

  test('a joint configuration is left after a transfer that failed', () => {
    const cluster = createElectedCluster();
    cluster.shouldDrop = (message) => message.type === 'timeout-now';
    cluster.raft(1).proposeMembership(change('auto', addVoter(4), remove(3)));
    cluster.raft(1).transferLeader(NodeId(2));
    cluster.tick(9);
    expect(getMembership(cluster, 1)).toMatchObject({ votersOutgoing: [1, 2, 3], autoLeave: true });
    cluster.tick(2);
    expect(getMembership(cluster, 1)).toEqual(createMembership([1, 2, 4]));
  });
});

describe('a learner', () => {
  test('does not count toward any quorum', () => {
    const cluster = new TestCluster([]);
    for (const id of [1, 2, 3, 4]) cluster.add(id, { membership: createMembership([1, 2], [3, 4]) });
    cluster.elect(1);
    cluster.partition([1, 3, 4], [2]);
    cluster.raft(1).propose([encodeText('a')]);
    cluster.tick(3);
    expect(cluster.node(1).values).toEqual([]);
    cluster.raft(1).readIndex(7);
    cluster.tick(3);
    expect(cluster.node(1).reads).toEqual([]);
    cluster.tick(20);
    expect(cluster.raft(1).role).not.toBe('leader');
  });

  test('receives all entries', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('auto', addLearner(4)));
    cluster.settle();
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    expect(cluster.node(4).values).toEqual(['a']);
  });

  test('that was a voter keeps voting until the joint configuration is left', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('joint-explicit', addLearner(3), addVoter(4)));
    cluster.settle();
    expect(getMembership(cluster, 1)).toMatchObject({ learners: [], learnersNext: [3] });
    cluster.raft(1).proposeMembership(leave);
    cluster.settle();
    expect(getMembership(cluster, 3)).toEqual(createMembership([1, 2, 4], [3]));
  });
});

describe('a removed node', () => {
  test('steps down if it was the leader, and another node is elected', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('auto', remove(1)));
    cluster.settle();
    expect(cluster.raft(1)).toMatchObject({ role: 'follower', leader: 0 });
    cluster.tick(60);
    expect([2, 3].filter((id) => cluster.raft(id).role === 'leader')).toHaveLength(1);
    expect(cluster.raft(1).role).toBe('follower');
    expect(cluster.raft(1).propose([encodeText('a')]).kind).toBe('dropped');
  });

  test('that remains leader drops proposals and does not count itself', () => {
    const cluster = new TestCluster([1, 2, 3], { stepDownOnRemoval: false });
    cluster.elect(1);
    cluster.raft(1).proposeMembership(change('auto', remove(1)));
    cluster.settle();
    expect(cluster.raft(1).role).toBe('leader');
    expect(cluster.raft(1).propose([encodeText('a')])).toEqual({ kind: 'dropped', reason: 'not-member' });
    expect(
      cluster
        .raft(1)
        .status()
        .progress.map(({ node }) => node),
    ).toEqual([2, 3]);
  });

  test('that was the leader does not block elections if its final commit message is lost', () => {
    const cluster = new TestCluster([1, 2]);
    cluster.elect(1);
    cluster.raft(1).proposeMembership(change('auto', remove(1)));
    cluster.processReady(1);
    // Give node 1 a longer log, so that it refuses to vote for node 2. Node 2 can then win only after it learns that
    // node 1's removal is committed.
    cluster.raft(1).propose([encodeText('a')]);
    cluster.shouldDrop = (message) =>
      message.type === 'append' && (message.commit > 1 || message.entries.some(({ type }) => type === 'transactions'));
    cluster.settle();
    expect(cluster.raft(1)).toMatchObject({ role: 'follower', commit: 2, lastIndex: 3 });
    expect(cluster.raft(2)).toMatchObject({ commit: 1, lastIndex: 2 });
    cluster.heal();
    cluster.tick(60);
    expect(cluster.raft(2).role).toBe('leader');
    expect(getMembership(cluster, 2)).toEqual(createMembership([2]));
  });

  test('that was the leader and is down does not block elections if a learner knows the commit index', () => {
    const cluster = new TestCluster([1, 2]);
    cluster.add(3, { membership: createMembership([]) });
    cluster.elect(1);
    cluster.raft(1).proposeMembership(change('auto', addLearner(3)));
    cluster.settle();
    const { commit } = cluster.raft(1);
    cluster.shouldDrop = (message) => message.to === 2 && message.type === 'append' && message.commit > commit;
    cluster.raft(1).proposeMembership(change('auto', remove(1)));
    cluster.settle();
    expect(cluster.raft(2)).toMatchObject({ commit, lastIndex: commit + 1 });
    expect(cluster.raft(3).commit).toBe(commit + 1);
    cluster.node(1).crash();
    cluster.heal();
    cluster.tick(60, [2, 3]);
    expect(cluster.raft(2).role).toBe('leader');
    expect(cluster.raft(3).term).toBe(cluster.raft(2).term);
  });

  test('does not disrupt the leader while unaware of its removal', () => {
    const cluster = createElectedCluster();
    cluster.partition([1, 2], [3]);
    cluster.raft(1).proposeMembership(change('auto', remove(3)));
    cluster.settle();
    expect(getMembership(cluster, 1)).toEqual(createMembership([1, 2]));
    cluster.heal();
    const { term } = cluster.raft(1);
    cluster.tick(200);
    expect(cluster.raft(1)).toMatchObject({ role: 'leader', term });
  });

  test('is no longer the target of a leadership transfer', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('auto', remove(3)));
    cluster.shouldDrop = (message) => message.to === 3;
    cluster.raft(1).transferLeader(NodeId(3));
    cluster.settle();
    expect(cluster.raft(1).propose([encodeText('a')]).kind).toBe('appended');
  });

  test('is no longer needed to confirm pending reads', () => {
    const cluster = new TestCluster([1, 2]);
    cluster.elect(1);
    cluster.raft(1).proposeMembership(change('auto', remove(2)));
    cluster.shouldDrop = (message) => message.type === 'heartbeat-reply';
    cluster.raft(1).readIndex(7);
    cluster.settle();
    expect(getMembership(cluster, 1)).toEqual(createMembership([1]));
    expect(cluster.node(1).reads).toEqual([{ id: 7, index: 1 }]);
  });
});

describe('a campaign', () => {
  test('ends when the membership changes', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('auto', addVoter(4)));
    cluster.shouldDrop = (message) => message.to === 3 && message.type === 'append' && message.commit > 1;
    cluster.settle();
    cluster.raft(3).campaign();
    expect(cluster.raft(3).role).toBe('pre-candidate');
    const reply = {
      from: NodeId(2),
      to: NodeId(3),
      term: cluster.raft(3).term,
      rejected: true,
      commit: LogIndex(2),
      commitTerm: Term(1),
    };
    cluster.raft(3).step({ type: 'pre-vote-reply', ...reply });
    cluster.settle([3]);
    expect(getMembership(cluster, 3)).toEqual(createMembership([1, 2, 3, 4]));
    expect(cluster.raft(3).role).toBe('follower');
  });

  test('learns from a granted vote that a removal is committed', () => {
    const cluster = new TestCluster([1, 2]);
    for (const id of [3, 4]) cluster.add(id, { membership: createMembership([]) });
    cluster.elect(1);
    for (const steps of [[addLearner(3)], [addLearner(4)], [addVoter(3), addVoter(4), remove(1), addLearner(2)]]) {
      cluster.raft(1).proposeMembership(change(steps.length > 1 ? 'joint-explicit' : 'auto', ...steps));
      cluster.settle();
      cluster.tick(2);
    }
    // Node 3 appends the last change but does not learn that it is committed. The leader, which the change removes,
    // then goes offline.
    const { commit } = cluster.raft(1);
    cluster.shouldDrop = (message) =>
      message.to === 3 && (message.type === 'heartbeat' || (message.type === 'append' && message.commit > commit));
    cluster.raft(1).proposeMembership(leave);
    cluster.settle();
    cluster.heal();
    expect([3, 4].map((id) => getMembership(cluster, id).votersOutgoing)).toEqual([[1, 2], []]);
    for (const id of [2, 3, 4]) cluster.raft(id).forgetLeader();
    cluster.raft(3).campaign();
    cluster.settle([2, 3, 4]);
    expect(getMembership(cluster, 3)).toEqual(getMembership(cluster, 4));
    cluster.raft(3).campaign();
    cluster.settle([2, 3, 4]);
    expect(cluster.raft(3).role).toBe('leader');
  });

  test.each([
    ['the same term', 1, 1],
    ['an earlier term', 2, 1],
    ['a later term', 1, 2],
  ])('tells a learner with a longer log and %s that its promotion is committed', (_, ...terms) => {
    const cluster = new TestCluster([1], { membership: createMembership([1], [2]) });
    cluster.add(2, { membership: createMembership([1], [2]) });
    cluster.elect(1);
    const leader = cluster.node(1);
    const { commit } = cluster.raft(1);
    // Node 2 stores its promotion and another entry. The leader commits the first, and loses the second in a crash.
    cluster.shouldDrop = (message) => message.type === 'append' && message.commit > commit;
    leader.isDiskSlow = true;
    leader.raft.proposeMembership(change('auto', addVoter(2)));
    cluster.settle();
    leader.raft.propose([encodeText('last')]);
    cluster.settle();
    leader.sync(1);
    cluster.settle();
    leader.isDiskSlow = false;
    for (const [at, term] of terms.entries()) {
      const node = cluster.node(at + 1);
      node.crash();
      node.disk.hardState = { ...node.disk.hardState, term: Term(term) };
      node.restart();
    }
    cluster.heal();
    expect([1, 2].map((id) => getMembership(cluster, id).voters)).toEqual([[1, 2], [1]]);
    cluster.tick(100);
    expect(cluster.raft(2).role).toBe('leader');
    expect(leader.values).toEqual(['last']);
  });

  test.each([
    ['adopts', [1, 1, 2, 3], 3],
    ['ignores', [1, 1, 1, 1], 1],
    ['ignores', [1, 1], 1],
  ])('%s the shared commit index 3 of term 2 if its log has the terms %j', (_, terms, commit) => {
    const hardState = { term: Term(3), vote: NodeId(3), commit: LogIndex(1) };
    const cluster = new TestCluster([1, 2, 3], { log: createLogEntries(...terms), hardState });
    const hint = { rejected: true, commit: LogIndex(3), commitTerm: Term(2) };
    cluster.raft(2).step({ type: 'pre-vote-reply', from: NodeId(1), to: NodeId(2), term: Term(3), ...hint });
    cluster.settle();
    expect(cluster.node(2).disk.hardState).toEqual({ ...hardState, commit });
    expect(cluster.sent).toEqual([]);
  });

  test('ignores a commit index whose entry is not in the local log', () => {
    const cluster = createElectedCluster();
    cluster.raft(3).campaign();
    const reply = { from: NodeId(2), to: NodeId(3), term: Term(1), rejected: true } as const;
    cluster.raft(3).step({ type: 'pre-vote-reply', ...reply, commit: LogIndex(9), commitTerm: Term(1) });
    cluster.raft(3).step({ type: 'pre-vote-reply', ...reply, commit: LogIndex(1), commitTerm: Term(7) });
    expect(cluster.raft(3).commit).toBe(1);
  });
});

describe('a node with a committed but unapplied membership change', () => {
  test('does not campaign', () => {
    const cluster = createElectedCluster();
    cluster.raft(1).proposeMembership(change('auto', addVoter(4)));
    cluster.settle([1, 2]);
    const node = cluster.node(3);
    node.isDiskSlow = true;
    cluster.deliver();
    cluster.processReady(3);
    cluster.tick(2, [1, 3]);
    expect(node.raft.commit).toBeGreaterThanOrEqual(2);
    expect(node.appliedIndex).toBe(1);
    node.raft.campaign();
    expect(node.raft.role).toBe('follower');
    node.sync();
    cluster.settle();
    node.raft.campaign();
    expect(node.raft.role).toBe('pre-candidate');
  });
});
