import type { NodeId } from '@lockstep/contract/ids';
import type { MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import type { PersistBatch, RaftStatus } from '@lockstep/core/raft/types';
import { RaftLogModel } from './log-view.ts';
import type { VotingConfig } from './membership-model.ts';
import { ReadIndexChecker } from './read-rounds.ts';
import { FollowerCommitIndexChecker } from './follower-commit-bound.ts';

/** The checker's state for one node since its last start. */
export interface ObservedNodeState {
  readonly id: NodeId;
  /** Number of times that the node has started. */
  readonly run: number;
  /** The log as seen by the Raft core. */
  readonly log: RaftLogModel;
  /** The part of the log that has been fsynced. */
  readonly durable: RaftLogModel;
  /** The durable entries that were truncated since the node started, each as `term/index`. */
  readonly truncated: Set<string>;
  readonly reads: ReadIndexChecker;
  readonly commitBound: FollowerCommitIndexChecker;
  /** Batches written but not yet fsynced, oldest first. */
  unsynced: PersistBatch[];
  last: RaftStatus | undefined;
  /** The node's term if it is the leader, otherwise undefined. */
  leaderTerm: number | undefined;
  commit: number;
  applied: number;
  /** The node's current Raft membership, as of log index `votingIndex`. */
  voting: VotingConfig;
  votingIndex: number;
  /** True after a failed write. The node must then send no messages. */
  isPoisoned: boolean;
  /** Time of the last heartbeat from a current leader, or undefined if there was none since startup. */
  lastHeartbeatMs: number | undefined;
  /**
   * Cause of the node's next election:
   * - `own`: its election timeout.
   * - `forced`: the simulator.
   * - `done`: the simulator has forced an election, and no heartbeat has arrived since.
   */
  campaign: 'own' | 'forced' | 'done';
  /** The leader's match index for each peer at the last check. */
  readonly match: Map<NodeId, number>;
  /** For each follower that is being sent a snapshot, the log index of that snapshot. */
  readonly offeredSnapshots: Map<NodeId, number>;
}

export function createObservedNodeState(
  params: { readonly id: NodeId; readonly run: number; readonly applied: number },
  image: MemoryLogImage,
): ObservedNodeState {
  const log = RaftLogModel.fromImage(image);
  return {
    ...params,
    log,
    durable: RaftLogModel.fromImage(image),
    truncated: new Set(),
    reads: new ReadIndexChecker(),
    commitBound: new FollowerCommitIndexChecker(
      Math.max(image.hardState.commit, params.applied, image.appliedMembershipIndex),
    ),
    unsynced: [],
    last: undefined,
    leaderTerm: undefined,
    commit: 0,
    voting: image.membership,
    votingIndex: image.appliedMembershipIndex,
    isPoisoned: false,
    lastHeartbeatMs: undefined,
    campaign: 'own',
    match: new Map(),
    offeredSnapshots: new Map(),
  };
}

/** Records that a batch has been fsynced. */
export function markBatchDurable(node: ObservedNodeState, batch: PersistBatch): void {
  const { durable, truncated } = node;
  const truncateFrom = batch.snapshot === undefined ? batch.truncateFrom : batch.snapshot.index + 1;
  for (let index = truncateFrom ?? durable.lastIndex + 1; index <= durable.lastIndex; index++)
    truncated.add(`${durable.termAt(index)}/${index}`);
  durable.apply(batch);
}

/** Returns true if the entry is durable, or was durable before it was overwritten. */
export function wasEntryEverDurable({ durable, truncated }: ObservedNodeState, index: number, term: number): boolean {
  return durable.contains(index, term) || truncated.has(`${term}/${index}`);
}
