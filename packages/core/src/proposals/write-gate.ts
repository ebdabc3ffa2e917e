import type { NodeId } from '@lockstep/contract/ids';
import type { NodeProblemTracker } from '../members/problem-tracker.ts';
import { leaderTransferRetryMs } from '../limits.ts';
import type { StatusReportExchange } from '../members/member-reports.ts';
import type { FreeSpaceLevel } from '../peers/node-report.ts';
import { tallyVotes, type Voters } from '../raft/quorum.ts';
import type { Raft } from '../raft/raft.ts';
import type { Clock } from '../clocks/timings.ts';

export interface DiskFullWriteGuardOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly clock: Clock;
  readonly voters: () => Voters;
  readonly reports: StatusReportExchange;
  /** Returns the free-space level of the local disk. */
  readonly ownLevel: () => FreeSpaceLevel;
  readonly problems: Pick<NodeProblemTracker, 'findSuccessor'>;
}

/**
 * Refuses client writes while the leader's disk is full or no quorum has free space. A leader with a full disk
 * transfers leadership to a voter that can lead.
 */
export class DiskFullWriteGuard {
  readonly #options: DiskFullWriteGuardOptions;
  #refusesWrites = false;
  #lastTransferMs = Number.NEGATIVE_INFINITY;

  constructor(options: DiskFullWriteGuardOptions) {
    this.#options = options;
  }

  /** Whether free space is so low that even deletions are refused. */
  get isExhausted(): boolean {
    return this.#options.ownLevel() === 'exhausted';
  }

  /**
   * Whether client writes are refused for lack of disk space. Updated on each tick. Always false while there is no
   * leader.
   */
  get refusesWrites(): boolean {
    // An idle leader ticks rarely, so its own disk counts before the next tick.
    return this.#refusesWrites || (this.#options.core.role === 'leader' && isFull(this.#options.ownLevel()));
  }

  /** Re-evaluates free space across the voters. Call once per tick. */
  tick(): void {
    const { core, voters } = this.#options;
    const isLeaderFull = core.leader !== 0 && isFull(this.#level(core.leader));
    const hasQuorumRoom = tallyVotes(voters(), (node) => !isFull(this.#level(node))) === 'won';
    this.#refusesWrites = isLeaderFull || (core.leader !== 0 && !hasQuorumRoom);
    this.#maybeTransferLeader();
  }

  #maybeTransferLeader(): void {
    const { core, clock, problems } = this.#options;
    if (core.role !== 'leader' || !isFull(this.#options.ownLevel())) return;
    const nowMs = clock.nowMs();
    if (nowMs - this.#lastTransferMs < leaderTransferRetryMs) return;
    const target = problems.findSuccessor();
    if (target === undefined) return;
    this.#lastTransferMs = nowMs;
    core.transferLeader(target);
  }

  /** Returns a node's free-space level, or undefined without a recent report. */
  #level(node: NodeId): FreeSpaceLevel | undefined {
    const { id, reports, ownLevel } = this.#options;
    return node === id ? ownLevel() : reports.get(node)?.disk;
  }
}

function isFull(level: FreeSpaceLevel | undefined): boolean {
  return level === 'full' || level === 'exhausted';
}
