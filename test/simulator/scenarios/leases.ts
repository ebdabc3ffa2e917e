import { NodeId } from '@lockstep/contract/ids';
import { TestCluster } from '@lockstep/core/raft/test-cluster.fixture';
import type { Message } from '@lockstep/core/raft/types';
import { assertInvariant } from '../violation.ts';

/**
 * The read lease (90 ms) must end before a follower can start an election. Ten 10 ms ticks can pass in only 90 ms,
 * because the first tick may come right after a heartbeat.
 */
const [electionTicks, tickMs, lengthMs] = [10, 10, 90];

/** Three Raft cores with read leases, an established leader and a manual clock. */
class LeaseCluster {
  nowMs = 0;
  readonly cluster: TestCluster;
  readonly leader: number;

  constructor() {
    this.cluster = new TestCluster([1, 2, 3], { electionTicks, lease: { nowMs: () => this.nowMs, lengthMs } });
    this.tick(4 * electionTicks);
    this.leader = this.#leader();
  }

  get others(): readonly number[] {
    return [1, 2, 3].filter((id) => id !== this.leader);
  }

  tick(count: number, only?: readonly number[]): void {
    for (let tick = 0; tick < count; tick++) {
      this.nowMs += tickMs;
      this.cluster.tick(1, only);
    }
  }

  /** Commits an entry on the new leader and asserts that the old leader cannot serve a stale lease read. */
  assertNoStaleLease(): void {
    const next = this.#leader();
    assertInvariant(
      'the scenario reaches its expected state',
      next !== this.leader,
      () => `node ${this.leader} is still the leader`,
    );
    this.cluster.raft(next).propose([new TextEncoder().encode('newer')]);
    this.cluster.settle(this.others);
    const leased = this.cluster.raft(this.leader).leaseIndex();
    const committed = this.cluster.raft(next).commit;
    assertInvariant(
      '22 no lease while another leads',
      leased === undefined || leased >= committed,
      () => `node ${this.leader} would read at ${leased} by its lease, node ${next} has committed ${committed}`,
    );
  }

  #leader(): number {
    const leaders = [...this.cluster.nodes.values()].filter(({ raft }) => raft.role === 'leader');
    const [latest] = leaders.toSorted((a, b) => b.raft.term - a.raft.term);
    assertInvariant('the scenario reaches its expected state', latest !== undefined, () => 'no leader');
    return latest?.id ?? 0;
  }
}

/**
 * Lease scenarios that random simulation does not reach, used as tests and to detect lease mutants. Each throws
 * `InvariantViolation` on failure.
 */
export const leaseScenarios: { readonly [name: string]: () => void } = {
  'a delayed leadership transfer invalidates the lease': () => {
    const leased = new LeaseCluster();
    const { cluster, leader, others } = leased;
    const [to = 0] = others;
    const held: Message[] = [];
    cluster.shouldDrop = (message) => message.type === 'timeout-now' && held.push(message) > 0;
    cluster.raft(leader).transferLeader(NodeId(to));
    cluster.settle();
    // Let the leadership transfer time out. Heartbeats still succeed meanwhile, but they must not renew the read lease,
    // because the delayed transfer message can still start an election.
    leased.tick(electionTicks + 3);
    cluster.partition([leader], others);
    for (const message of held) cluster.raft(to).step(message);
    cluster.settle(others);
    leased.assertNoStaleLease();
  },

  'a delayed heartbeat reply does not extend the lease': () => {
    const leased = new LeaseCluster();
    const { cluster, leader, others } = leased;
    const held: Message[] = [];
    cluster.shouldDrop = (message) => message.type === 'heartbeat-reply' && held.push(message) > 0;
    leased.tick(3);
    cluster.partition([leader], others);
    // Pause the leader while the other nodes time out and elect a new one.
    leased.tick(3 * electionTicks, others);
    for (const message of held) cluster.raft(leader).step(message);
    leased.assertNoStaleLease();
  },
};
