import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { encodeText, createLogEntries, createMembership, TestCluster } from './test-cluster.fixture.ts';
import type { Membership, Message } from './types.ts';

/** Creates a cluster in which leader 1 has compacted entries that node 3 never received. */
function createLaggingCluster(items: readonly string[] = ['a', 'b']): TestCluster {
  const cluster = new TestCluster([1, 2, 3]);
  cluster.elect(1);
  cluster.partition([1, 2], [3]);
  cluster.raft(1).propose(items.map(encodeText));
  cluster.settle();
  cluster.node(1).compact();
  cluster.sent.length = 0;
  return cluster;
}

const snapshot = (index: number, term: number, membership: Membership = createMembership([1, 2, 3])): Message => ({
  type: 'snapshot',
  from: NodeId(1),
  to: NodeId(2),
  term: Term(5),
  meta: { id: '', index: LogIndex(index), term: Term(term), membership },
});

const getProgressState = (cluster: TestCluster, node: number): string | undefined =>
  cluster
    .raft(1)
    .status()
    .progress.find((peer) => peer.node === node)?.state;

describe('ignores a snapshot', () => {
  function offerSnapshot(message: Message, commit = 2): TestCluster {
    const cluster = new TestCluster([]);
    const hardState = { term: Term(2), vote: NodeId(0), commit: LogIndex(commit) };
    cluster.add(2, { membership: createMembership([1, 2, 3]), log: createLogEntries(1, 1, 1), hardState });
    cluster.raft(2).step(message);
    cluster.settle();
    return cluster;
  }

  test('at or before the commit index', () => {
    for (const index of [1, 2]) {
      const cluster = offerSnapshot(snapshot(index, 1));
      expect(cluster.node(2).batches.some((batch) => batch.snapshot !== undefined)).toBe(false);
      expect(cluster.sent.at(-1)).toMatchObject({ type: 'append-reply', index: 2, rejected: false });
    }
  });

  test('before the beginning of the log', () => {
    const cluster = createLaggingCluster();
    cluster.heal();
    cluster.tick(3);
    const meta = { id: '', index: LogIndex(1), term: Term(1), membership: createMembership([1, 2, 3]) };
    cluster.raft(3).step({ type: 'snapshot', from: NodeId(1), to: NodeId(3), term: cluster.raft(1).term, meta });
    cluster.settle();
    expect(cluster.raft(3)).toMatchObject({ commit: 3, lastIndex: 3 });
  });

  test('whose membership excludes this node', () => {
    const cluster = offerSnapshot(snapshot(9, 4, createMembership([1, 3])));
    expect(cluster.raft(2)).toMatchObject({ commit: 2, lastIndex: 3 });
  });

  test('whose last entry is already in the log, but advances the commit index', () => {
    const cluster = offerSnapshot(snapshot(3, 1));
    expect(cluster.node(2).batches.some((batch) => batch.snapshot !== undefined)).toBe(false);
    expect(cluster.raft(2).commit).toBe(3);
  });

  test('of an earlier term', () => {
    const cluster = offerSnapshot({ ...snapshot(9, 1), term: Term(1) });
    expect(cluster.raft(2).commit).toBe(2);
    expect(offerSnapshot({ ...snapshot(9, 1), term: Term(2) }).raft(2).commit).toBe(9);
  });
});

describe('a snapshot', () => {
  test('that conflicts drops every entry that is not committed', () => {
    const cluster = new TestCluster([]);
    cluster.add(2, { membership: createMembership([1, 2, 3]), log: createLogEntries(1, 1, 1, 1, 1) });
    cluster.raft(2).step(snapshot(4, 3, createMembership([1, 2], [3])));
    cluster.settle();
    expect(cluster.node(2).disk).toMatchObject({ entries: [], snapshot: { index: 4, term: 3 } });
    expect(cluster.raft(2).status()).toMatchObject({ firstIndex: 5, lastIndex: 4, commit: 4, stable: 4, lastTerm: 3 });
    expect(cluster.raft(2).status().membership).toEqual(createMembership([1, 2], [3]));
  });

  test('must be durable before the node acknowledges it or campaigns', () => {
    const cluster = new TestCluster([]);
    cluster.add(2, { membership: createMembership([1, 2, 3]) }).isDiskSlow = true;
    cluster.raft(2).step(snapshot(4, 3));
    cluster.settle();
    expect(cluster.sent.filter(({ type }) => type === 'append-reply')).toEqual([]);
    cluster.raft(2).campaign();
    expect(cluster.raft(2).role).toBe('follower');
    expect(cluster.node(2).sync()).toMatchObject([{ type: 'append-reply', index: 4 }]);
    cluster.raft(2).campaign();
    expect(cluster.raft(2).role).toBe('pre-candidate');
  });

  test('delays acknowledgements until the entries received with it are durable', () => {
    const cluster = new TestCluster([]);
    const node = cluster.add(2, { membership: createMembership([1, 2, 3]) });
    node.isDiskSlow = true;
    node.raft.step(snapshot(4, 3));
    const entries = createLogEntries(3, 3, 3, 3, 5).slice(4);
    const appendFields = { prevIndex: LogIndex(4), prevTerm: Term(3), commit: LogIndex(4), entries };
    node.raft.step({ type: 'append', from: NodeId(1), to: NodeId(2), term: Term(5), ...appendFields });
    cluster.settle();
    expect(node.sync(1)).toEqual([]);
    expect(node.disk).toMatchObject({ snapshot: { index: 4 }, entries: [] });
    expect(node.sync()).toMatchObject([{ index: 4 }, { index: 5 }]);
  });

  test('lets a lagging follower resume replication', () => {
    const cluster = createLaggingCluster();
    cluster.heal();
    cluster.tick(3);
    expect(cluster.node(3).values).toEqual(['a', 'b']);
    cluster.raft(1).propose([encodeText('c')]);
    cluster.settle();
    expect(cluster.node(3).values).toEqual(['a', 'b', 'c']);
    expect(getProgressState(cluster, 3)).toBe('replicate');
  });

  test('is not offered to an inactive peer', () => {
    const cluster = createLaggingCluster();
    cluster.tick(12);
    cluster.raft(1).reportUnreachable(NodeId(3));
    cluster.raft(1).propose([encodeText('c')]);
    cluster.settle();
    expect(cluster.sent.filter(({ type }) => type === 'snapshot')).toEqual([]);
    cluster.heal();
    cluster.tick(1);
    expect(cluster.sent.filter(({ type }) => type === 'snapshot')).toHaveLength(1);
  });

  test('is retried after a lost offer is reported as failed', () => {
    const cluster = createLaggingCluster();
    cluster.shouldDrop = (message) => message.type === 'snapshot';
    cluster.tick(3);
    expect(getProgressState(cluster, 3)).toBe('snapshot');
    cluster.heal();
    cluster.tick(3);
    expect(cluster.node(3).values).toEqual([]);
    cluster.raft(1).snapshotFailed(NodeId(3));
    cluster.tick(3);
    expect(cluster.node(3).values).toEqual(['a', 'b']);
  });

  test('is followed by another if the log is compacted past it', () => {
    const cluster = createLaggingCluster();
    cluster.shouldDrop = (message) => message.from === 3 && message.type === 'append-reply' && !message.rejected;
    cluster.tick(3);
    cluster.raft(1).propose([encodeText('c'), encodeText('d')]);
    cluster.settle();
    cluster.node(1).compact();
    expect(getProgressState(cluster, 3)).toBe('snapshot');
    cluster.heal();
    cluster.raft(1).step({
      type: 'append-reply',
      from: NodeId(3),
      to: NodeId(1),
      term: cluster.raft(1).term,
      index: LogIndex(3),
      rejected: false,
      hintIndex: LogIndex(0),
      hintTerm: Term(0),
    });
    cluster.tick(3);
    expect(cluster.node(3).values).toEqual(['a', 'b', 'c', 'd']);
  });

  test('is not sent unless it was requested', () => {
    const cluster = createLaggingCluster();
    cluster.raft(1).snapshotOffered(NodeId(2), cluster.node(1).takeSnapshot());
    cluster.settle();
    expect(cluster.sent.filter(({ type }) => type === 'snapshot')).toEqual([]);
  });

  test('is not sent if the peer catches up while it is being prepared', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.partition([1, 2], [3]);
    cluster.elect(1);
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    cluster.node(1).compact();
    const acknowledge = (index: number): void =>
      cluster.raft(1).step({
        type: 'append-reply',
        from: NodeId(3),
        to: NodeId(1),
        term: cluster.raft(1).term,
        index: LogIndex(index),
        rejected: false,
        hintIndex: LogIndex(0),
        hintTerm: Term(0),
      });
    // A reply to a message from an earlier term arrives before the reply to the append.
    acknowledge(0);
    expect(cluster.raft(1).ready().snapshotsWanted).toMatchObject([{ to: 3 }]);
    acknowledge(2);
    cluster.raft(1).snapshotOffered(NodeId(3), cluster.node(1).takeSnapshot());
    cluster.settle();
    expect(getProgressState(cluster, 3)).toBe('replicate');
    expect(cluster.sent.filter(({ type }) => type === 'snapshot')).toEqual([]);
  });

  test('remains installed after a restart', () => {
    const cluster = createLaggingCluster();
    cluster.heal();
    cluster.tick(3);
    cluster.node(3).restart();
    cluster.raft(1).propose([encodeText('c')]);
    cluster.tick(3);
    expect(cluster.node(3).values).toEqual(['a', 'b', 'c']);
  });
});
