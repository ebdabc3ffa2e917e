import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { ReadIndexTracker } from './reads.ts';
import { createMembership, encodeText, TestCluster } from './test-cluster.fixture.ts';
import type { Message } from './types.ts';

function createElectedCluster(
  ids: readonly number[],
  options: ConstructorParameters<typeof TestCluster>[1] = {},
): TestCluster {
  const cluster = new TestCluster(ids, options);
  cluster.elect(1);
  cluster.sent.length = 0;
  return cluster;
}

describe('a read is dropped', () => {
  test('by a follower', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.raft(2).readIndex(7);
    cluster.settle();
    expect(cluster.node(2).readsDropped).toEqual([7]);
  });

  test('only above the limit on pending reads', () => {
    const cluster = createElectedCluster([1, 2, 3], { limits: { readsWaitingMax: 2 } });
    cluster.partition([1]);
    for (const id of [1, 2, 3]) cluster.raft(1).readIndex(id);
    cluster.settle();
    expect(cluster.node(1).readsDropped).toEqual([3]);
    cluster.heal();
    cluster.tick(1);
    expect(cluster.node(1).reads.map(({ id }) => id)).toEqual([1, 2]);
    cluster.raft(1).readIndex(4);
    cluster.settle();
    expect(cluster.node(1).reads.map(({ id }) => id)).toEqual([1, 2, 4]);
  });

  test('when leadership is lost, whether queued or in flight', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.partition([1]);
    cluster.raft(1).readIndex(1);
    cluster.settle();
    cluster.raft(1).readIndex(2);
    cluster.tick(20, [1]);
    expect(cluster.raft(1).role).not.toBe('leader');
    expect(cluster.node(1)).toMatchObject({ reads: [], readsDropped: [1, 2] });
  });

  test('when leadership is lost before its round starts', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.shouldDrop = (message) => message.type === 'append';
    cluster.elect(1);
    cluster.raft(1).readIndex(7);
    cluster.partition([1]);
    cluster.tick(20, [1]);
    expect(cluster.node(1)).toMatchObject({ reads: [], readsDropped: [7] });
  });

  test('during a leadership transfer', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.shouldDrop = (message) => message.to === 3;
    cluster.raft(1).transferLeader(NodeId(3));
    cluster.raft(1).readIndex(1);
    cluster.settle();
    expect(cluster.node(1).readsDropped).toEqual([1]);
  });
});

describe('a read', () => {
  test('is confirmed by a quorum, at the commit index', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.raft(1).propose([encodeText('a')]);
    cluster.settle();
    cluster.raft(1).readIndex(7);
    cluster.settle([1, 2]);
    expect(cluster.node(1).reads).toEqual([{ id: 7, index: 2 }]);
  });

  test('is not confirmed without a quorum', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.partition([1]);
    cluster.raft(1).readIndex(7);
    cluster.tick(5, [1]);
    expect(cluster.node(1).reads).toEqual([]);
  });

  test('in a single-node cluster is confirmed locally', () => {
    const cluster = createElectedCluster([1]);
    cluster.raft(1).readIndex(7);
    cluster.settle();
    expect(cluster.node(1).reads).toEqual([{ id: 7, index: 1 }]);
  });

  test('waits for the first commit of the leader’s term', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.shouldDrop = (message) => message.type === 'append';
    cluster.elect(1);
    cluster.raft(1).readIndex(7);
    cluster.tick(3);
    expect(cluster.node(1)).toMatchObject({ reads: [], readsDropped: [] });
    cluster.heal();
    cluster.tick(3);
    expect(cluster.node(1).reads).toEqual([{ id: 7, index: 1 }]);
  });

  test('shares a heartbeat round with the other reads in the same Ready', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    for (let id = 1; id <= 100; id += 1) cluster.raft(1).readIndex(id);
    cluster.settle();
    expect(cluster.node(1).reads).toHaveLength(100);
    expect(cluster.sent.filter(({ type }) => type === 'heartbeat')).toHaveLength(2);
  });

  test('is confirmed by later heartbeats if the first ones are lost', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.shouldDrop = (message) => message.type === 'heartbeat';
    cluster.raft(1).readIndex(7);
    cluster.settle();
    cluster.heal();
    cluster.tick(1);
    expect(cluster.node(1).reads).toEqual([{ id: 7, index: 1 }]);
  });

  test('is not confirmed by a reply to an earlier heartbeat', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.shouldDrop = (message) => message.type === 'heartbeat-reply';
    cluster.tick(1);
    const staleReplies = cluster.sent.filter(({ type }) => type === 'heartbeat-reply');
    expect(staleReplies).toHaveLength(2);
    cluster.raft(1).readIndex(7);
    cluster.settle();
    for (const reply of staleReplies) cluster.raft(1).step(reply);
    cluster.settle([1]);
    expect(cluster.node(1).reads).toEqual([]);
  });

  test('with a reused ID is not confirmed by replies from an earlier term (etcd #20418)', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.shouldDrop = (message) => message.type === 'heartbeat-reply';
    cluster.raft(1).readIndex(7);
    cluster.settle();
    const staleReplies: readonly Message[] = cluster.sent.filter(({ type }) => type === 'heartbeat-reply');
    cluster.raft(1).transferLeader(NodeId(2));
    cluster.settle();
    cluster.raft(2).transferLeader(NodeId(1));
    cluster.settle();
    expect(cluster.raft(1)).toMatchObject({ role: 'leader', term: 3 });
    cluster.raft(1).readIndex(7);
    cluster.settle();
    for (const reply of staleReplies) cluster.raft(1).step(reply);
    cluster.settle([1]);
    expect(cluster.node(1)).toMatchObject({ reads: [], readsDropped: [7] });
  });

  test('is not confirmed on a stale leader', () => {
    const cluster = createElectedCluster([1, 2, 3]);
    cluster.partition([1], [2, 3]);
    cluster.tick(60, [2, 3]);
    const leader = [2, 3].find((id) => cluster.raft(id).role === 'leader') ?? 0;
    cluster.raft(leader).propose([encodeText('new')]);
    cluster.settle([2, 3]);
    cluster.raft(1).readIndex(7);
    cluster.settle([1]);
    cluster.heal();
    cluster.tick(5);
    expect(cluster.node(1)).toMatchObject({ reads: [], readsDropped: [7] });
  });
});

describe('the heartbeats of a read', () => {
  /** Starts a read on node 1, and returns the nodes that were sent a heartbeat for it. */
  function read(cluster: TestCluster, id: number, running?: readonly number[]): readonly number[] {
    cluster.sent.length = 0;
    cluster.raft(1).readIndex(id);
    cluster.settle(running);
    return cluster.sent.filter(({ type }) => type === 'heartbeat').map(({ to }) => to);
  }

  const listConfirmed = (cluster: TestCluster): readonly number[] => cluster.node(1).reads.map(({ id }) => id);

  /** Returns a cluster of three in which node 3 has confirmed read 1, and then stopped responding. */
  function createClusterWithSilentVoter(): TestCluster {
    const cluster = createElectedCluster([1, 2, 3], { heartbeatTicks: 5 });
    read(cluster, 1, [1, 3]);
    cluster.settle();
    cluster.partition([1, 2]);
    return cluster;
  }

  test('go to the quorum that responded first, and to all voters once after each tick', () => {
    const cluster = createElectedCluster([1, 2, 3, 4, 5]);
    expect(read(cluster, 1, [1, 3, 5])).toEqual([2, 3, 4, 5]);
    cluster.settle();
    expect(read(cluster, 2)).toEqual([3, 5]);
    cluster.tick(1);
    expect(read(cluster, 3, [1, 2, 4])).toEqual([2, 3, 4, 5]);
    expect(read(cluster, 4)).toEqual([2, 4]);
    expect(listConfirmed(cluster)).toEqual([1, 2, 3, 4]);
  });

  test('never go to a learner', () => {
    const membership = createMembership([1, 2, 3], [4]);
    const cluster = createElectedCluster([1, 2, 3, 4], { membership });
    expect(read(cluster, 1)).toEqual([2, 3]);
    expect(read(cluster, 2)).toEqual([2]);
  });

  test.for([
    { name: 'at the next tick', act: (cluster: TestCluster) => cluster.raft(1).tick() },
    { name: 'when a connection fails', act: (cluster: TestCluster) => cluster.raft(1).reportUnreachable(NodeId(3)) },
  ])('go to the other voters $name, which are then asked first', ({ act }) => {
    const cluster = createClusterWithSilentVoter();
    expect(read(cluster, 2)).toEqual([3]);
    expect(listConfirmed(cluster)).toEqual([1]);
    act(cluster);
    cluster.settle();
    expect(listConfirmed(cluster)).toEqual([1, 2]);
    expect([read(cluster, 3), read(cluster, 4)]).toEqual([[2, 3], [2]]);
  });

  test('go to all voters if two earlier rounds are unconfirmed', () => {
    const cluster = createClusterWithSilentVoter();
    expect([read(cluster, 2), read(cluster, 3), read(cluster, 4)]).toEqual([[3], [3], [2, 3]]);
    expect(listConfirmed(cluster)).toEqual([1, 2, 3, 4]);
  });

  test('go to all voters if the previous quorum is no longer one', () => {
    const reads = new ReadIndexTracker(10);
    const voters = { incoming: [1, 2, 3].map(NodeId), outgoing: [] };
    reads.beginRound(LogIndex(1));
    reads.selectRecipients(voters, NodeId(1));
    reads.recordAck(NodeId(2), 1);
    reads.confirm(voters, NodeId(1));
    reads.beginRound(LogIndex(1));
    const joint = { incoming: [1, 3, 4].map(NodeId), outgoing: voters.incoming };
    expect(reads.selectRecipients(joint, NodeId(1))).toEqual([3, 4, 2]);
  });
});

describe("a follower's request", () => {
  test('confirms the commit index if the follower and the leader are a quorum', () => {
    expect(createElectedCluster([1, 2, 3]).raft(1).confirmFollowerRead(NodeId(2), Term(1))).toBe(1);
  });

  test.for([
    { name: 'in a cluster of four', voters: [1, 2, 3, 4], leader: 1, follower: 2 },
    { name: 'from a node that is not a voter', voters: [1, 2, 3], leader: 1, follower: 4 },
    { name: 'on another follower', voters: [1, 2, 3], leader: 3, follower: 2 },
  ])('confirms nothing $name', ({ voters, leader, follower }) => {
    expect(createElectedCluster(voters).raft(leader).confirmFollowerRead(NodeId(follower), Term(1))).toBeUndefined();
  });

  test.for([
    { name: 'a later term', term: Term(2) },
    { name: 'an earlier term', term: Term(0) },
  ])('confirms nothing if it has $name', ({ term }) => {
    expect(createElectedCluster([1, 2, 3]).raft(1).confirmFollowerRead(NodeId(2), term)).toBeUndefined();
  });

  test('confirms nothing before the first commit of the leader’s term', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.shouldDrop = (message) => message.type === 'append';
    cluster.elect(1);
    expect(cluster.raft(1).confirmFollowerRead(NodeId(2), Term(1))).toBeUndefined();
  });
});

describe('ReadIndex rounds', () => {
  test('are not confirmed by an acknowledgement of an earlier round', () => {
    const reads = new ReadIndexTracker(10);
    const voters = { incoming: [1, 2, 3].map(NodeId), outgoing: [] };
    for (const id of [1, 2]) {
      reads.enqueue(id);
      reads.beginRound(LogIndex(id));
    }
    reads.recordAck(NodeId(3), 1);
    reads.confirm(voters, NodeId(1));
    expect(reads.takeConfirmed()).toEqual([{ id: 1, index: 1 }]);
  });

  test('are confirmed by both halves of a joint configuration', () => {
    const reads = new ReadIndexTracker(10);
    const voters = { incoming: [1, 2, 3].map(NodeId), outgoing: [1, 4, 5].map(NodeId) };
    reads.enqueue(7);
    reads.beginRound(LogIndex(3));
    reads.recordAck(NodeId(2), 1);
    reads.confirm(voters, NodeId(1));
    expect(reads.takeConfirmed()).toEqual([]);
    reads.recordAck(NodeId(5), 1);
    reads.confirm(voters, NodeId(1));
    expect(reads.takeConfirmed()).toEqual([{ id: 7, index: 3 }]);
  });

  test('are not confirmed by an acknowledgement of an unsent position', () => {
    const reads = new ReadIndexTracker(10);
    const voters = { incoming: [1, 2, 3].map(NodeId), outgoing: [] };
    reads.enqueue(7);
    reads.beginRound(LogIndex(3));
    reads.recordAck(NodeId(2), 9);
    reads.confirm(voters, NodeId(1));
    expect(reads.takeConfirmed()).toEqual([]);
  });

  test('are all confirmed by an acknowledgement of the latest round', () => {
    const reads = new ReadIndexTracker(10);
    const voters = { incoming: [1, 2, 3].map(NodeId), outgoing: [] };
    for (const [id, commit] of [
      [1, 3],
      [2, 4],
    ] as const) {
      reads.enqueue(id);
      reads.beginRound(LogIndex(commit));
    }
    reads.recordAck(NodeId(3), 2);
    reads.confirm(voters, NodeId(1));
    expect(reads.takeConfirmed()).toEqual([
      { id: 1, index: 3 },
      { id: 2, index: 4 },
    ]);
  });
});
