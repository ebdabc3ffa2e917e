import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { entryOverheadBytes } from './limits.ts';
import { ReplicationProgress } from './progress.ts';
import { encodeText, createLogEntries, createMembership, TestCluster } from './test-cluster.fixture.ts';
import type { Entry, Message } from './types.ts';

const listAppliedValues = (cluster: TestCluster): readonly (readonly string[])[] =>
  [...cluster.nodes.values()].map((node) => node.values);

const appendsTo = (cluster: TestCluster, to: number): readonly Extract<Message, { type: 'append' }>[] =>
  cluster.sent.filter((message) => message.type === 'append').filter((message) => message.to === to);

function createElectedCluster(
  ids: readonly number[],
  options: ConstructorParameters<typeof TestCluster>[1] = {},
): TestCluster {
  const cluster = new TestCluster(ids, options);
  cluster.elect(1);
  cluster.sent.length = 0;
  return cluster;
}

describe('a proposal is dropped', () => {
  test('by a non-leader', () => {
    const cluster = new TestCluster([1, 2, 3]);
    expect(cluster.raft(1).propose([encodeText('a')])).toEqual({ kind: 'dropped', reason: 'no-leader' });
  });

  test('only above the limit on unapplied bytes', () => {
    const cluster = createElectedCluster([1, 2, 3], { limits: { uncommittedBytesMax: 10 } });
    cluster.partition([1]);
    expect(cluster.raft(1).propose([encodeText('12345')]).kind).toBe('appended');
    expect(cluster.raft(1).propose([encodeText('123456')])).toEqual({ kind: 'dropped', reason: 'uncommitted-limit' });
    expect(cluster.raft(1).propose([encodeText('12345')]).kind).toBe('appended');
    cluster.heal();
    cluster.tick(2);
    expect(cluster.raft(1).propose([encodeText('1234567890')]).kind).toBe('appended');
  });

  test('for its size only if other proposals are pending', () => {
    const cluster = createElectedCluster([1], { limits: { uncommittedBytesMax: 10 } });
    expect(cluster.raft(1).propose([encodeText('a'.repeat(50))]).kind).toBe('appended');
  });
});

describe('a proposal', () => {
  test('returns its index immediately and is applied in order on all nodes', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    expect(cluster.raft(1).propose([encodeText('a'), encodeText('b')])).toEqual({
      kind: 'appended',
      firstIndex: 2,
      term: 1,
    });
    expect(cluster.raft(1).propose([encodeText('c')], 'control')).toEqual({ kind: 'appended', firstIndex: 4, term: 1 });
    cluster.settle();
    expect(listAppliedValues(cluster)).toEqual([
      ['a', 'b'],
      ['a', 'b'],
      ['a', 'b'],
    ]);
    expect(cluster.node(3).applied.at(-1)).toMatchObject({ type: 'control', index: 4 });
  });

  test('shares one append per peer with the other proposals in the same Ready', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    for (const item of ['a', 'b', 'c']) cluster.raft(1).propose([encodeText(item)]);
    cluster.processReady(1);
    expect(appendsTo(cluster, 2).map((append) => append.entries.length)).toEqual([3]);
    expect(appendsTo(cluster, 3).map((append) => append.entries.length)).toEqual([3]);
  });

  test('is split into several appends if it exceeds the size limit', () => {
    const appendBytesMax = 2 * (entryOverheadBytes + 1);
    const cluster = createElectedCluster([1, 2, 3], { limits: { appendBytesMax } });
    cluster.raft(1).propose(['a', 'b', 'c', 'd', 'e'].map(encodeText));
    cluster.processReady(1);
    expect(appendsTo(cluster, 2).map((append) => append.entries.length)).toEqual([2, 2, 1]);
    cluster.settle();
    expect(cluster.node(2).values).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  test('with an oversized entry sends that entry in its own append', () => {
    const cluster = createElectedCluster([1, 2, 3], { limits: { appendBytesMax: 1 } });
    cluster.raft(1).propose(['aaaaaaaaaa', 'b'].map(encodeText));
    cluster.processReady(1);
    expect(appendsTo(cluster, 2).map((append) => append.entries.length)).toEqual([1, 1]);
  });

  test('can be committed by the followers before the leader persists it', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.node(1).isDiskSlow = true;
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    expect(cluster.raft(1).commit).toBe(2);
    expect(cluster.node(1).values).toEqual([]);
    expect(cluster.node(2).values).toEqual(['a']);
    cluster.node(1).sync();
    cluster.settle();
    expect(cluster.node(1).values).toEqual(['a']);
  });

  test('survives if the leader crashes before persisting it', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.node(1).isDiskSlow = true;
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    cluster.node(1).crash();
    cluster.tick(60, [2, 3]);
    cluster.node(1).restart();
    cluster.node(1).isDiskSlow = false;
    cluster.tick(5);
    expect(listAppliedValues(cluster)).toEqual([['a'], ['a'], ['a']]);
  });

  test('in a single-node cluster commits only up to the durable index', () => {
    const cluster = createElectedCluster([1]);
    const node = cluster.node(1);
    node.isDiskSlow = true;
    for (const item of ['a', 'b']) {
      cluster.raft(1).propose([encodeText(item)]);
      cluster.processReady(1);
    }
    node.sync(1);
    expect(node.raft.commit).toBe(2);
    node.sync(1);
    expect(node.raft.commit).toBe(3);
  });

  test('in a single-node cluster is applied only once it is durable', () => {
    const cluster = createElectedCluster([1]);
    cluster.node(1).isDiskSlow = true;
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    expect(cluster.raft(1).commit).toBe(1);
    cluster.node(1).sync();
    cluster.settle();
    expect(cluster.node(1).values).toEqual(['a']);
  });
});

describe('a follower', () => {
  test('acknowledges only durable entries', () => {
    const cluster = createElectedCluster([1, 2]);
    cluster.node(2).isDiskSlow = true;
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    expect(cluster.raft(1).commit).toBe(1);
    for (const message of cluster.node(2).sync()) cluster.send(message);
    cluster.settle();
    expect(cluster.raft(1).commit).toBe(2);
  });

  test('keeps entries 4 and 5 when a shorter message comes after the longer one', () => {
    const cluster = new TestCluster([]);
    cluster.add(2, { membership: createMembership([1, 2, 3]) });
    const append = (entries: readonly Entry[]): Message => ({
      type: 'append',
      from: NodeId(1),
      to: NodeId(2),
      term: Term(1),
      prevIndex: LogIndex(0),
      prevTerm: Term(0),
      commit: LogIndex(0),
      entries,
    });
    cluster.raft(2).step(append(createLogEntries(1, 1, 1, 1, 1)));
    cluster.raft(2).step(append(createLogEntries(1, 1, 1)));
    cluster.settle();
    expect(cluster.node(2).disk.entries).toHaveLength(5);
  });

  test('commits only up to the last index matched by the append', () => {
    const cluster = new TestCluster([]);
    cluster.add(2, { membership: createMembership([1, 2, 3]), log: createLogEntries(1, 1, 1, 1, 1) });
    const [first, second] = createLogEntries(1, 1);
    const entries = [first, second].filter((entry) => entry !== undefined);
    const appendFields = { prevIndex: LogIndex(0), prevTerm: Term(0), commit: LogIndex(5), entries };
    cluster.raft(2).step({ type: 'append', from: NodeId(1), to: NodeId(2), term: Term(2), ...appendFields });
    expect(cluster.raft(2).commit).toBe(2);
  });

  test('replies to a stale append with its commit index', () => {
    const cluster = new TestCluster([]);
    const hardState = { term: Term(1), vote: NodeId(0), commit: LogIndex(2) };
    cluster.add(2, { membership: createMembership([1, 2, 3]), log: createLogEntries(1, 1, 1), hardState });
    const appendFields = {
      prevIndex: LogIndex(1),
      prevTerm: Term(1),
      commit: LogIndex(0),
      entries: createLogEntries(1, 1, 2).slice(1),
    };
    cluster.raft(2).step({ type: 'append', from: NodeId(1), to: NodeId(2), term: Term(2), ...appendFields });
    cluster.settle();
    expect(cluster.sent.at(-1)).toMatchObject({ type: 'append-reply', index: 2, rejected: false });
    expect(cluster.raft(2)).toMatchObject({ lastIndex: 3, commit: 2 });
  });

  test('throws if a heartbeat commits past its log after a disk wipe', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    const wiped = new TestCluster([]);
    wiped.add(2, { membership: createMembership([1, 2, 3]) });
    const heartbeat: Message = {
      type: 'heartbeat',
      from: NodeId(1),
      to: NodeId(2),
      term: cluster.raft(1).term,
      commit: LogIndex(1),
      readPosition: 0,
    };
    expect(() => wiped.raft(2).step(heartbeat)).toThrow('log lost');
  });

  test('throws on non-contiguous entries', () => {
    const cluster = new TestCluster([1, 2, 3]);
    const [first, , third] = createLogEntries(1, 1, 1);
    const entries = [first, third].filter((entry) => entry !== undefined);
    const appendFields = { prevIndex: LogIndex(0), prevTerm: Term(0), commit: LogIndex(0) };
    const malformed: Message = {
      type: 'append',
      from: NodeId(2),
      to: NodeId(1),
      term: Term(1),
      ...appendFields,
      entries,
    };
    expect(() => cluster.raft(1).step(malformed)).toThrow('malformed append');
    expect(() => cluster.raft(3).step({ ...malformed, to: NodeId(3), entries: createLogEntries(2) })).toThrow(
      'malformed append',
    );
  });
});

describe('divergent logs', () => {
  /** The logs from figure 7 of the Raft paper: the leader's, then followers (a) to (f). */
  const figure7: readonly (readonly number[])[] = [
    [1, 1, 1, 4, 4, 5, 5, 6, 6, 6],
    [1, 1, 1, 4, 4, 5, 5, 6, 6],
    [1, 1, 1, 4],
    [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    [1, 1, 1, 4, 4, 4, 4],
    [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
  ];

  test('from figure 7 converge to the leader’s log', () => {
    const ids = figure7.map((_, at) => at + 1);
    const cluster = new TestCluster([]);
    figure7.forEach((terms, at) => {
      const hardState = { term: Term(7), vote: NodeId(0), commit: LogIndex(0) };
      cluster.add(at + 1, { membership: createMembership(ids), log: createLogEntries(...terms), hardState });
    });
    cluster.elect(1);
    for (const id of ids)
      expect(cluster.node(id).disk.entries.map(({ term }) => term)).toEqual([...(figure7[0] ?? []), 8]);
  });

  const repeatTerm = (count: number, term: number): readonly number[] => Array.from({ length: count }, () => term);
  const cases: readonly (readonly [string, readonly number[], readonly number[]])[] = [
    [
      'the follower’s terms are lower',
      [1, 1, ...repeatTerm(5000, 4), ...repeatTerm(5000, 5)],
      [1, 1, ...repeatTerm(5000, 2), ...repeatTerm(5000, 3)],
    ],
    [
      'the follower’s terms are higher',
      [1, 1, ...repeatTerm(5000, 2), ...repeatTerm(5000, 3)],
      [1, 1, ...repeatTerm(4000, 4), ...repeatTerm(4000, 5)],
    ],
    [
      'the terms are interleaved',
      [1, 1, ...repeatTerm(3000, 3), ...repeatTerm(3000, 5)],
      [1, 1, ...repeatTerm(3000, 2), ...repeatTerm(3000, 4)],
    ],
  ];
  for (const [title, leader, follower] of cases) {
    test(`need at most one probe per term: ${title}`, () => {
      const membership = createMembership([1, 2, 3]);
      const hardState = { term: Term(5), vote: NodeId(0), commit: LogIndex(0) };
      const cluster = new TestCluster([]);
      cluster.add(1, { membership, hardState, log: createLogEntries(...leader) });
      cluster.add(2, { membership, hardState, log: createLogEntries(...follower) });
      cluster.add(3, { membership, hardState });
      cluster.elect(1);
      const rejections = cluster.sent.filter(
        (message) => message.type === 'append-reply' && message.rejected && message.from === 2,
      );
      expect(rejections.length).toBeLessThanOrEqual(5);
      expect(cluster.node(2).disk.entries.map(({ term }) => term)).toEqual([...leader, 6]);
    });
  }

  test('lose the uncommitted entries of an old leader', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.partition([1], [2, 3]);
    cluster.raft(1).propose([encodeText('lost')]);
    cluster.tick(60);
    const leader = [2, 3].find((id) => cluster.raft(id).role === 'leader') ?? 0;
    cluster.raft(leader).propose([encodeText('kept')]);
    cluster.settle();
    cluster.heal();
    cluster.tick(5);
    expect(listAppliedValues(cluster)).toEqual([['kept'], ['kept'], ['kept']]);
  });
});

describe('the commit index', () => {
  test('does not advance by counting replicas of an earlier term’s entry (figure 8)', () => {
    const membership = createMembership([1, 2, 3]);
    const cluster = new TestCluster([]);
    cluster.add(1, {
      membership,
      limits: { appendBytesMax: 1 },
      log: createLogEntries(1, 2),
      hardState: { term: Term(3), vote: NodeId(0), commit: LogIndex(0) },
    });
    cluster.add(2, { membership, log: createLogEntries(1, 2) });
    cluster.add(3, { membership, log: createLogEntries(1) });
    // Drop the new term's first entry, so that node 3 receives only entry 2.
    cluster.shouldDrop = (message) => message.type === 'append' && message.entries.some(({ term }) => term === 4);
    const probe = { index: LogIndex(2), rejected: true, hintIndex: LogIndex(1), hintTerm: Term(1) };
    cluster.elect(1);
    cluster.raft(1).step({ type: 'append-reply', from: NodeId(3), to: NodeId(1), term: Term(4), ...probe });
    cluster.settle();
    const { progress } = cluster.raft(1).status();
    expect(progress.map(({ match }) => match)).toEqual([3, 0, 2]);
    expect(cluster.raft(1).commit).toBe(0);
    cluster.heal();
    cluster.tick(3);
    expect(cluster.raft(1).commit).toBe(3);
  });

  test('reaches followers without another proposal', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    expect([2, 3].map((id) => cluster.raft(id).commit)).toEqual([2, 2]);
  });

  test('is resent on the next append acknowledgement if it was lost', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    const held: Message[] = [];
    cluster.shouldDrop = (message) => {
      if (message.from === 3) held.push(message);
      return message.from === 3 || (message.to === 3 && message.type === 'append' && message.entries.length === 0);
    };
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    cluster.tick(3, [1]);
    cluster.settle();
    expect([cluster.raft(1).commit, cluster.raft(3).commit]).toEqual([2, 1]);
    cluster.heal();
    const acknowledgement = held.find((message) => message.type === 'append-reply');
    if (acknowledgement !== undefined) cluster.raft(1).step(acknowledgement);
    cluster.settle();
    expect(cluster.raft(3).commit).toBe(2);
  });

  test('in a heartbeat never exceeds the peer’s match index', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.partition([1, 2], [3]);
    cluster.raft(1).propose([encodeText('a')]);
    cluster.tick(3);
    const heartbeats = cluster.sent
      .filter((message) => message.type === 'heartbeat')
      .filter((message) => message.to === 3);
    expect(heartbeats.map(({ commit }) => commit)).toEqual([1, 1, 1]);
  });
});

describe('the in-flight window', () => {
  test('recovers through heartbeats after all its messages are lost', () => {
    const cluster = createElectedCluster([1, 2, 3], { limits: { inflightMessagesMax: 2 } });
    cluster.shouldDrop = (message) => message.to === 3 && message.type === 'append';
    for (let item = 0; item < 5; item += 1) {
      cluster.raft(1).propose([encodeText(`${item}`)]);
      cluster.settle();
    }
    expect(cluster.raft(1).status().progress[2]).toMatchObject({
      state: 'replicate',
      isPaused: true,
      inflightCount: 2,
    });
    cluster.heal();
    cluster.tick(2);
    expect(cluster.node(3).values).toEqual(['0', '1', '2', '3', '4']);
  });

  test('limits the bytes sent to an unresponsive peer', () => {
    const cluster = createElectedCluster([1, 2, 3], { limits: { inflightBytesMax: 200, appendBytesMax: 100 } });
    cluster.shouldDrop = (message) => message.from === 3;
    for (let item = 0; item < 50; item += 1) {
      cluster.raft(1).propose([encodeText('a'.repeat(60))]);
      cluster.settle();
    }
    expect(cluster.node(1).core.progress.get(NodeId(3))?.inflights.bytes).toBeLessThanOrEqual(300);
  });
});

describe('entries evicted from memory', () => {
  const options = { limits: { tailBytesMax: 0, appendBytesMax: 200 } };

  test('are fetched for a peer that lags', () => {
    const cluster = createElectedCluster([1, 2, 3], options);
    cluster.partition([1, 2], [3]);
    const items = Array.from({ length: 30 }, (_, at) => `${at}`);
    for (const item of items) {
      cluster.raft(1).propose([encodeText(item)]);
      cluster.settle();
    }
    cluster.heal();
    cluster.tick(3);
    expect(cluster.node(3).values).toEqual(items);
  });

  test('are fetched for local apply if the state is behind at startup', () => {
    const cluster = createElectedCluster([1], options);
    cluster.raft(1).propose(['a', 'b', 'c'].map(encodeText));
    cluster.settle();
    const node = cluster.node(1);
    node.applied = node.applied.slice(0, 1);
    node.appliedIndex = LogIndex(1);
    node.restart(0);
    cluster.settle();
    expect(node.values).toEqual(['a', 'b', 'c']);
  });

  test('are reloaded on restart only up to the memory limit', () => {
    const tailBytesMax = 2 * (entryOverheadBytes + 1);
    const cluster = createElectedCluster([1], { limits: { tailBytesMax } });
    for (const item of ['a', 'b', 'c', 'd', 'e']) {
      cluster.raft(1).propose([encodeText(item)]);
      cluster.settle();
    }
    cluster.node(1).restart();
    expect(cluster.raft(1).status()).toMatchObject({
      applied: 6,
      lastIndex: 6,
      tailBytes: tailBytesMax,
      tailFirstIndex: 5,
    });
  });

  test('are not sent if leadership is lost during the fetch', () => {
    const cluster = createElectedCluster([1, 2, 3], options);
    cluster.partition([1, 2], [3]);
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    cluster.node(1).isDiskSlow = true;
    cluster.heal();
    cluster.tick(1);
    cluster.raft(1).step({
      type: 'append-reply',
      from: NodeId(2),
      to: NodeId(1),
      term: Term(9),
      index: LogIndex(0),
      rejected: false,
      hintIndex: LogIndex(0),
      hintTerm: Term(0),
    });
    cluster.sent.length = 0;
    cluster.node(1).sync();
    cluster.settle([1]);
    expect(appendsTo(cluster, 3)).toEqual([]);
  });

  test('are replaced by a snapshot if they were compacted', () => {
    const cluster = createElectedCluster([1, 2, 3], options);
    cluster.partition([1, 2], [3]);
    for (const item of ['a', 'b', 'c']) cluster.raft(1).propose([encodeText(item)]);
    cluster.settle();
    cluster.node(1).compact();
    cluster.heal();
    cluster.tick(3);
    expect(cluster.node(3).values).toEqual(['a', 'b', 'c']);
    expect(cluster.node(3).batches.some((batch) => batch.snapshot !== undefined)).toBe(true);
  });

  test('need no snapshot if they are both acknowledged and compacted during the fetch', () => {
    const cluster = createElectedCluster([1, 2, 3], options);
    for (const item of ['a', 'b', 'c']) cluster.raft(1).propose([encodeText(item)]);
    cluster.settle();
    const leader = cluster.raft(1);
    const acknowledge = (index: number): void =>
      leader.step({
        type: 'append-reply',
        from: NodeId(3),
        to: NodeId(1),
        term: leader.term,
        index: LogIndex(index),
        rejected: false,
        hintIndex: LogIndex(0),
        hintTerm: Term(0),
      });
    // Reset the peer's progress, as if the leader had received no acknowledgement yet.
    cluster.node(1).core.progress.set(
      NodeId(3),
      new ReplicationProgress({
        node: NodeId(3),
        next: LogIndex(2),
        isLearner: false,
        max: { messages: 8, bytes: 1_000 },
      }),
    );
    cluster.node(1).isDiskSlow = true;
    acknowledge(1);
    cluster.settle([1]);
    acknowledge(4);
    cluster.node(1).compact();
    cluster.node(1).sync();
    cluster.settle([1]);
    const peer = leader.status().progress.find(({ node }) => node === 3);
    expect(peer).toMatchObject({ match: 4, next: 5, state: 'replicate' });
    expect(cluster.sent.filter(({ type }) => type === 'snapshot')).toEqual([]);
  });
});

describe('throws if the caller', () => {
  test('reports an unissued batch as durable', () => {
    expect(() => new TestCluster([1]).raft(1).persisted(1)).toThrow('were issued');
  });

  test('applies an entry that ready() has not returned', () => {
    expect(() => new TestCluster([1]).raft(1).appliedTo(LogIndex(1))).toThrow('handed out');
  });

  test('compacts an entry that ready() has not returned', () => {
    const meta = { id: '', index: LogIndex(1), term: Term(1), membership: createMembership([1]) };
    expect(() => new TestCluster([1]).raft(1).compacted(meta)).toThrow('handed out');
  });
});

describe('ready', () => {
  test('does not require an fsync if only the commit index changed', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    const last = cluster.node(1).batches.at(-1);
    const before = cluster.node(1).batches.at(-2);
    expect(before).toMatchObject({ mustSync: true, entries: [{ index: 2 }] });
    expect(last).toMatchObject({ mustSync: false, entries: [], hardState: { commit: 2 } });
  });

  test('returns each committed entry once, in size-limited batches', () => {
    const cluster = createElectedCluster([1], { limits: { committedBytesPerReadyMax: 2 * (entryOverheadBytes + 1) } });
    cluster.raft(1).propose(['a', 'b', 'c', 'd', 'e'].map(encodeText));
    const parts: number[] = [];
    while (cluster.raft(1).hasReady()) {
      const ready = cluster.raft(1).ready();
      if (ready.persist !== undefined) cluster.raft(1).persisted(ready.persist.sequence);
      if (ready.committed.length > 0) parts.push(ready.committed.length);
    }
    expect(parts).toEqual([2, 2, 1]);
  });

  test('returns nothing twice and never modifies returned arrays', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    const ready = cluster.raft(2).ready();
    cluster.raft(1).propose([encodeText('a')]);
    cluster.processReady(1);
    cluster.deliver([2]);
    expect([ready.messages, ready.messagesAfterPersist, ready.committed, ready.fetches, ready.snapshotsWanted]).toEqual(
      [[], [], [], [], []],
    );
    expect(cluster.raft(1).hasReady()).toBe(false);
  });
});
