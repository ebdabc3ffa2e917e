import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { encodeText, createLogEntries, createMembership, TestCluster } from './test-cluster.fixture.ts';
import type { Message } from './types.ts';

const listLeaders = (cluster: TestCluster): readonly number[] =>
  [...cluster.nodes.keys()].filter((id) => cluster.raft(id).role === 'leader');

const listSentMessages = (cluster: TestCluster, id: number, type: Message['type']): readonly Message[] =>
  cluster.sent.filter((message) => message.from === id && message.type === type);

describe('an election', () => {
  test('elects one leader that all nodes recognize', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.tick(40);
    const [leader, ...others] = listLeaders(cluster);
    expect(others).toEqual([]);
    expect([1, 2, 3].map((id) => cluster.raft(id).leader)).toEqual([leader, leader, leader]);
  });

  test('in a single-node cluster waits only for the local disk', () => {
    const cluster = new TestCluster([1]);
    cluster.node(1).isDiskSlow = true;
    cluster.raft(1).campaign();
    cluster.settle();
    expect(cluster.raft(1).role).toBe('candidate');
    cluster.node(1).sync();
    expect(cluster.raft(1).role).toBe('leader');
    expect(cluster.raft(1).commit).toBe(0);
    cluster.settle();
    cluster.node(1).sync();
    expect(cluster.raft(1).commit).toBe(1);
  });

  test('is not won until the candidate’s own vote is durable', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.node(1).isDiskSlow = true;
    cluster.raft(1).campaign();
    cluster.settle();
    expect(cluster.raft(1).role).toBe('candidate');
    for (const message of cluster.node(1).sync()) cluster.send(message);
    expect(cluster.raft(1).role).toBe('leader');
  });

  test('ignores duplicate votes from one voter', () => {
    const cluster = new TestCluster([1, 2, 3, 4, 5], { preVote: false });
    cluster.raft(1).campaign();
    cluster.processReady(1);
    const reply: Message = { type: 'vote-reply', from: NodeId(2), to: NodeId(1), term: Term(1), rejected: false };
    for (let times = 0; times < 3; times += 1) cluster.raft(1).step(reply);
    expect(cluster.raft(1).role).toBe('candidate');
  });

  test('ignores votes from an earlier term', () => {
    const cluster = new TestCluster([1, 2, 3], { preVote: false });
    for (let times = 0; times < 2; times += 1) {
      cluster.raft(1).campaign();
      cluster.processReady(1);
    }
    cluster.raft(1).step({ type: 'vote-reply', from: NodeId(2), to: NodeId(1), term: Term(1), rejected: false });
    expect(cluster.raft(1)).toMatchObject({ role: 'candidate', term: 2 });
  });

  test('resolves a split vote through randomized timeouts', () => {
    const cluster = new TestCluster([1, 2]);
    cluster.tick(200);
    expect(listLeaders(cluster)).toHaveLength(1);
  });

  test('is won by the later last term, not by the longer log', () => {
    const cluster = new TestCluster([]);
    cluster.add(1, { membership: createMembership([1, 2, 3]), log: createLogEntries(1, 1, 1, 1, 1) });
    cluster.add(2, { membership: createMembership([1, 2, 3]), log: createLogEntries(1, 1, 2) });
    cluster.add(3, { membership: createMembership([1, 2, 3]), log: createLogEntries(1, 1, 2) });
    cluster.raft(1).campaign();
    cluster.settle();
    expect(cluster.raft(1).role).toBe('follower');
    cluster.elect(2);
    expect(cluster.node(1).disk.entries.map(({ term }) => term)).toEqual([1, 1, 2, 3]);
  });
});

describe('a vote', () => {
  test('is sent only when it is durable', () => {
    const cluster = new TestCluster([1, 2, 3], { preVote: false });
    cluster.node(2).isDiskSlow = true;
    cluster.raft(1).campaign();
    cluster.settle([1, 2]);
    expect(listSentMessages(cluster, 2, 'vote-reply')).toEqual([]);
    expect(cluster.node(2).disk.hardState.vote).toBe(0);
    expect(cluster.node(2).sync()).toMatchObject([{ type: 'vote-reply', rejected: false }]);
    expect(cluster.node(2).disk.hardState).toMatchObject({ term: 1, vote: 1 });
  });

  test('is granted once per term, even across a restart', () => {
    const cluster = new TestCluster([1, 2, 3], { preVote: false });
    cluster.partition([1, 2], [3]);
    cluster.shouldDrop = (message) => message.type === 'vote-reply';
    cluster.raft(1).campaign();
    cluster.settle();
    cluster.node(2).restart();
    cluster.raft(2).step({
      type: 'vote',
      from: NodeId(3),
      to: NodeId(2),
      term: Term(1),
      lastIndex: LogIndex(9),
      lastTerm: Term(1),
      transfer: false,
    });
    cluster.settle();
    expect(listSentMessages(cluster, 2, 'vote-reply').at(-1)).toMatchObject({ to: 3, rejected: true });
  });

  test('request is ignored while the leader is active', () => {
    const cluster = new TestCluster([1, 2, 3], { preVote: false });
    cluster.elect(1);
    cluster.raft(3).campaign();
    cluster.settle();
    expect(cluster.raft(1)).toMatchObject({ role: 'leader', term: 1 });
    expect(cluster.raft(2).term).toBe(1);
  });

  test('is granted by a learner, which may not know yet that it was promoted', () => {
    const cluster = new TestCluster([]);
    cluster.add(1, { membership: createMembership([1, 2]) });
    cluster.add(2, { membership: createMembership([1], [2]) });
    cluster.elect(1);
  });
});

describe('a pre-vote', () => {
  test('does not change any term, vote or election timer', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.partition([1]);
    for (let times = 0; times < 5; times += 1) {
      cluster.raft(1).campaign();
      cluster.settle();
    }
    expect(cluster.raft(1)).toMatchObject({ role: 'pre-candidate', term: 0 });
    cluster.heal();
    const ticked = cluster.node(2).core;
    ticked.electionElapsed = 7;
    cluster.raft(2).step({
      type: 'pre-vote',
      from: NodeId(1),
      to: NodeId(2),
      term: Term(1),
      lastIndex: LogIndex(0),
      lastTerm: Term(0),
      transfer: false,
    });
    expect(ticked).toMatchObject({ term: 0, vote: 0, electionElapsed: 7 });
  });

  test('prevents a rejoining node from disrupting the leader', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.partition([1, 2], [3]);
    cluster.tick(100);
    cluster.heal();
    cluster.tick(20);
    expect(cluster.raft(1)).toMatchObject({ role: 'leader', term: 1 });
    expect(cluster.raft(3)).toMatchObject({ role: 'follower', term: 1, leader: 1 });
  });

  test('rejection with a higher term advances the pre-candidate’s term', () => {
    const cluster = new TestCluster([1, 2]);
    cluster.raft(1).campaign();
    cluster.raft(1).step({ type: 'pre-vote-reply', from: NodeId(2), to: NodeId(1), term: Term(5), rejected: true });
    expect(cluster.raft(1)).toMatchObject({ role: 'follower', term: 5 });
  });
});

describe('check-quorum', () => {
  test('an isolated leader steps down within two election timeouts', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.partition([1]);
    cluster.tick(20, [1]);
    expect(cluster.raft(1)).toMatchObject({ role: 'follower', leader: 0 });
  });

  test('a leader that can send but not receive is replaced', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.shouldDrop = (message) => message.to === 1;
    cluster.tick(100);
    expect(listLeaders(cluster)).toHaveLength(1);
    expect(cluster.raft(1).role).not.toBe('leader');
  });

  test('partially connected nodes do not disrupt the leader', () => {
    const cluster = new TestCluster([1, 2, 3, 4, 5]);
    const links = ['1-2', '1-3', '2-3', '2-4', '3-5'];
    cluster.shouldDrop = ({ from, to }) => !links.includes(from < to ? `${from}-${to}` : `${to}-${from}`);
    cluster.tick(60);
    const [leader] = listLeaders(cluster);
    const term = cluster.raft(leader ?? 0).term;
    cluster.tick(1000);
    expect(listLeaders(cluster)).toEqual([leader]);
    expect(cluster.raft(leader ?? 0).term).toBe(term);
  });
});

describe('a node stuck in a higher term', () => {
  test('rejoins after the leader learns its term and a new election is held', () => {
    const cluster = new TestCluster([]);
    for (const id of [1, 2]) cluster.add(id, { membership: createMembership([1, 2, 3]) });
    cluster.add(3, {
      membership: createMembership([1, 2, 3]),
      hardState: { term: Term(40), vote: NodeId(0), commit: LogIndex(0) },
    });
    cluster.partition([1, 2], [3]);
    cluster.elect(1);
    cluster.heal();
    cluster.tick(60);
    const [leader = 0] = listLeaders(cluster);
    expect(cluster.raft(leader).term).toBeGreaterThan(40);
    expect(cluster.raft(3).leader).toBe(leader);
  });
});

describe('a node that is not electable', () => {
  test('calls isElectable once per timeout and forgets an unresponsive leader', () => {
    let callCount = 0;
    const cluster = new TestCluster([1, 2, 3]);
    const vetoed = cluster.add(3, {
      membership: createMembership([1, 2, 3]),
      isElectable: () => (callCount += 1) === 0,
    });
    cluster.elect(1);
    cluster.partition([3]);
    const { electionTimeout } = vetoed.core;
    cluster.tick(electionTimeout, [3]);
    expect(callCount).toBe(1);
    expect(vetoed.raft).toMatchObject({ role: 'follower', leader: 0, term: 1 });
    cluster.tick(9, [3]);
    expect(callCount).toBe(1);
    cluster.tick(11, [3]);
    expect(callCount).toBe(2);
  });

  test('still votes for other nodes', () => {
    const cluster = new TestCluster([1, 2]);
    cluster.add(3, { membership: createMembership([1, 2, 3]), isElectable: () => false });
    for (const id of [1, 2]) cluster.add(id, { membership: createMembership([1, 2, 3]) });
    cluster.elect(1);
    cluster.node(1).crash();
    cluster.tick(60, [2, 3]);
    expect(cluster.raft(2).role).toBe('leader');
  });

  test('a learner never campaigns', () => {
    const cluster = new TestCluster([]);
    cluster.add(1, { membership: createMembership([2], [1]) });
    cluster.tick(100);
    cluster.raft(1).campaign();
    expect(cluster.raft(1)).toMatchObject({ role: 'follower', term: 0 });
  });
});

describe('a leadership transfer', () => {
  test('to an up-to-date voter completes immediately, without a pre-vote', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.raft(1).transferLeader(NodeId(3));
    expect(cluster.raft(1).propose([encodeText('x')])).toEqual({ kind: 'dropped', reason: 'transferring' });
    cluster.settle();
    expect(cluster.raft(3)).toMatchObject({ role: 'leader', term: 2 });
    expect(listSentMessages(cluster, 3, 'pre-vote')).toEqual([]);
  });

  test('waits until the voter has caught up', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.partition([1, 2], [3]);
    cluster.raft(1).propose([encodeText('x'), encodeText('y')]);
    cluster.settle();
    cluster.raft(1).transferLeader(NodeId(3));
    cluster.settle();
    expect(cluster.raft(1).role).toBe('leader');
    cluster.heal();
    cluster.tick(2);
    expect(cluster.raft(3).role).toBe('leader');
    expect(cluster.node(3).values).toEqual(['x', 'y']);
  });

  test('is aborted after an election timeout, and proposals resume', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.shouldDrop = (message) => message.to === 3;
    cluster.raft(1).transferLeader(NodeId(3));
    cluster.tick(9);
    expect(cluster.raft(1).propose([encodeText('x')]).kind).toBe('dropped');
    cluster.tick(1);
    expect(cluster.raft(1).propose([encodeText('x')]).kind).toBe('appended');
  });

  test('is ignored on a follower or if the target is the leader, a learner or a non-member', () => {
    const cluster = new TestCluster([]);
    for (const id of [1, 2, 3]) cluster.add(id, { membership: createMembership([1, 2], [3]) });
    cluster.elect(1);
    for (const to of [1, 3, 9]) cluster.raft(1).transferLeader(NodeId(to));
    cluster.raft(2).transferLeader(NodeId(2));
    cluster.settle();
    expect(cluster.raft(1).role).toBe('leader');
    expect(cluster.raft(1).propose([encodeText('x')]).kind).toBe('appended');
  });
});

describe('messages', () => {
  test('for another node, from itself or without a term are ignored', () => {
    const cluster = new TestCluster([1, 2, 3]);
    const vote = { type: 'vote', lastIndex: LogIndex(9), lastTerm: Term(9), transfer: true } as const;
    cluster.raft(1).step({ ...vote, from: NodeId(2), to: NodeId(3), term: Term(9) });
    cluster.raft(1).step({ ...vote, from: NodeId(1), to: NodeId(1), term: Term(9) });
    cluster.raft(1).step({ ...vote, from: NodeId(2), to: NodeId(1), term: Term(0) });
    expect(cluster.raft(1).hasReady()).toBe(false);
  });

  test('from non-members do not count as votes', () => {
    const cluster = new TestCluster([1, 2, 3], { preVote: false });
    cluster.raft(1).campaign();
    cluster.settle([1]);
    for (const from of [8, 9]) {
      cluster.raft(1).step({ type: 'vote-reply', from: NodeId(from), to: NodeId(1), term: Term(1), rejected: false });
    }
    expect(cluster.raft(1).role).toBe('candidate');
  });
});
