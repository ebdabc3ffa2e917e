import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { describe, expect, test } from 'vitest';
import { LeaderLease } from './lease.ts';
import { encodeText, createMembership, TestCluster } from './test-cluster.fixture.ts';
import type { Message } from './types.ts';

const electionTicks = 10;
const lengthMs = 90;

/** A test cluster with a clock that advances 10 ms per tick. */
class TimedCluster {
  nowMs = 0;
  readonly cluster: TestCluster;

  constructor(voters: readonly number[]) {
    this.cluster = new TestCluster(voters, { electionTicks, lease: { nowMs: () => this.nowMs, lengthMs } });
  }

  tick(count: number, only?: readonly number[]): void {
    for (let tick = 0; tick < count; tick += 1) {
      this.nowMs += 10;
      this.cluster.tick(1, only);
    }
  }

  get leader(): number {
    const leaders = [...this.cluster.nodes.values()].filter(({ raft }) => raft.role === 'leader');
    return leaders.toSorted((a, b) => b.raft.term - a.raft.term)[0]?.id ?? 0;
  }

  getLeaseIndex(id: number): number | undefined {
    return this.cluster.raft(id).leaseIndex();
  }
}

/** Creates a cluster and runs it long enough to elect a leader. */
function startCluster(voters: readonly number[]): TimedCluster & { readonly first: number } {
  const timed = new TimedCluster(voters);
  timed.tick(4 * electionTicks);
  expect(timed.leader).not.toBe(0);
  return Object.assign(timed, { first: timed.leader });
}

describe('there is no lease', () => {
  test('unless leases are enabled', () => {
    const cluster = new TestCluster([1, 2, 3]);
    cluster.elect(1);
    cluster.tick(5);
    expect(cluster.raft(1).leaseIndex()).toBeUndefined();
  });

  test('on a follower', () => {
    const timed = startCluster([1, 2, 3]);
    for (const id of [1, 2, 3]) if (id !== timed.first) expect(timed.getLeaseIndex(id)).toBeUndefined();
  });

  test('once the lease duration has passed since the last acknowledged heartbeat was sent', () => {
    const timed = startCluster([1, 2, 3]);
    timed.cluster.partition([timed.first]);
    timed.nowMs += lengthMs - 1;
    expect(timed.getLeaseIndex(timed.first)).toBeDefined();
    timed.nowMs += 1;
    expect(timed.getLeaseIndex(timed.first)).toBeUndefined();
  });

  test('from a heartbeat reply that arrives after the lease duration', () => {
    const timed = startCluster([1, 2, 3]);
    const held: Message[] = [];
    timed.cluster.shouldDrop = (message) => message.type === 'heartbeat-reply' && held.push(message) > 0;
    timed.nowMs += lengthMs;
    timed.cluster.tick(1, [timed.first]);
    timed.cluster.settle();
    timed.nowMs += lengthMs;
    timed.cluster.heal();
    for (const message of held) timed.cluster.send(message);
    timed.cluster.settle();
    expect(held).toHaveLength(2);
    expect(timed.getLeaseIndex(timed.first)).toBeUndefined();
  });

  test('before the leader commits an entry in its term', () => {
    const timed = new TimedCluster([1, 2, 3]);
    timed.cluster.shouldDrop = (message) => message.type === 'append';
    timed.tick(4 * electionTicks);
    expect(timed.leader).not.toBe(0);
    expect(timed.getLeaseIndex(timed.leader)).toBeUndefined();
  });

  test('for the rest of the term after a leadership transfer starts', () => {
    const timed = startCluster([1, 2, 3]);
    const to = [1, 2, 3].find((id) => id !== timed.first) ?? 0;
    timed.cluster.shouldDrop = (message) => message.type === 'timeout-now';
    timed.cluster.raft(timed.first).transferLeader(NodeId(to));
    timed.cluster.settle();
    expect(timed.getLeaseIndex(timed.first)).toBeUndefined();
    timed.tick(2 * electionTicks);
    expect(timed.cluster.raft(timed.first).role).toBe('leader');
    expect(timed.getLeaseIndex(timed.first)).toBeUndefined();
  });

  test('between a change of the voters and the next heartbeats', () => {
    const timed = startCluster([1, 2, 3]);
    timed.cluster.add(4, {
      membership: createMembership([]),
      electionTicks,
      lease: { nowMs: () => timed.nowMs, lengthMs },
    });
    const raft = timed.cluster.raft(timed.first);
    const step = { kind: 'add-voter', node: NodeId(4) } as const;
    raft.proposeMembership({ transition: 'auto', steps: [step], context: new Uint8Array(0) });
    timed.cluster.settle();
    expect(raft.status().membership.voters).toContain(4);
    expect(timed.getLeaseIndex(timed.first)).toBeUndefined();
    timed.tick(2);
    expect(timed.getLeaseIndex(timed.first)).toBeDefined();
  });
});

describe('a lease', () => {
  test('allows reads at the commit index', () => {
    const timed = startCluster([1, 2, 3]);
    timed.cluster.raft(timed.first).propose([encodeText('a')]);
    timed.cluster.settle();
    expect(timed.getLeaseIndex(timed.first)).toBe(2);
  });

  test('is held by a single voter', () => {
    const timed = startCluster([1]);
    expect(timed.getLeaseIndex(1)).toBe(1);
  });

  test('expires before a restarted member votes', () => {
    const timed = startCluster([1, 2, 3]);
    const { cluster, first } = timed;
    const [near = 0, far = 0] = [1, 2, 3].filter((id) => id !== first);
    // Isolate node `far` until its election timeout expires. Then restart node `near` right after a heartbeat, so that
    // it forgets the leader.
    cluster.partition([first, near]);
    timed.tick(3 * electionTicks);
    cluster.node(near).crash();
    cluster.node(near).restart();
    cluster.partition([near, far]);
    cluster.raft(far).campaign();
    cluster.settle([near, far]);
    expect(cluster.raft(far).role).not.toBe('leader');
    expect(timed.getLeaseIndex(first)).toBeDefined();
    for (let tick = 0; tick < 5 * electionTicks && timed.leader === first; tick += 1) {
      timed.tick(1, [near, far]);
      const hasNewLeader = [near, far].some((id) => cluster.raft(id).role === 'leader');
      if (hasNewLeader) expect(timed.getLeaseIndex(first)).toBeUndefined();
    }
    expect([near, far]).toContain(timed.leader);
  });

  test('still prevents a member from voting after it moves to a higher term', () => {
    const timed = startCluster([1, 2, 3]);
    const { cluster, first } = timed;
    const [near = 0, far = 0] = [1, 2, 3].filter((id) => id !== first);
    const term = cluster.raft(first).term;
    // Try to make node `near` forget its leader, both directly and through a message with a higher term.
    cluster.node(near).raft.forgetLeader();
    cluster.send({
      type: 'append-reply',
      from: NodeId(far),
      to: NodeId(near),
      term: Term(term + 5),
      index: LogIndex(0),
      rejected: false,
      hintIndex: LogIndex(0),
      hintTerm: Term(0),
    });
    cluster.deliver([near]);
    expect(cluster.raft(near).term).toBe(term + 5);
    cluster.send({
      type: 'vote',
      from: NodeId(far),
      to: NodeId(near),
      term: Term(term + 6),
      lastIndex: LogIndex(99),
      lastTerm: Term(term + 5),
      transfer: false,
    });
    cluster.settle([near]);
    expect(
      cluster.sent.filter((message) => message.type === 'vote-reply' && message.from === near && message.term > term),
    ).toEqual([]);
  });
});

describe('lease heartbeat tracking', () => {
  test('discards expired heartbeats', () => {
    let nowMs = 0;
    const lease = new LeaderLease({ nowMs: () => nowMs, lengthMs: 10 });
    for (let position = 1; position <= 1000; position += 1) {
      nowMs += 0.5;
      lease.recordHeartbeat(position);
    }
    lease.recordQuorumAck(900);
    expect(lease.isHeld).toBe(false);
    lease.recordQuorumAck(999);
    expect(lease.isHeld).toBe(true);
  });
});
