import type { NodeId } from '@lockstep/contract/ids';
import type { MemoryLogImage } from '@lockstep/core/log/memory-log.fixture';
import type { PersistBatch, RaftStatus } from '@lockstep/core/raft/types';
import { LogView } from './log-view.ts';
import type { Voting } from './membership-model.ts';
import { ReadRounds } from './read-rounds.ts';
import { ShownCommits } from './shown-commits.ts';

/** The checker's state for one node since its last start. */
export interface NodeView {
  readonly id: NodeId;
  /** Number of times that the node has started. */
  readonly run: number;
  /** The log as seen by the Raft core. */
  readonly log: LogView;
  /** The part of the log that has been fsynced. */
  readonly durable: LogView;
  /** `term/index` of the durable entries that were truncated since the node started. */
  readonly held: Set<string>;
  readonly reads: ReadRounds;
  readonly shown: ShownCommits;
  /** Batches written but not yet fsynced, oldest first. */
  unsynced: PersistBatch[];
  last: RaftStatus | undefined;
  /** The node's term if it is the leader, otherwise undefined. */
  leads: number | undefined;
  commit: number;
  applied: number;
  /** The configuration in effect on this node, with all changes up to `votingIndex`. */
  voting: Voting;
  votingIndex: number;
  /** True after a failed write. The node must then send no messages. */
  isPoisoned: boolean;
  /** Time of the last heartbeat from a current leader, or undefined if there was none since startup. */
  heardMs: number | undefined;
  /**
   * Cause of the next campaign: an election timeout (`own`) or the simulator (`forced`, then `done` until the next
   * heartbeat).
   */
  campaign: 'own' | 'forced' | 'done';
  /** The leader's match index for each peer at the last check. */
  readonly match: Map<NodeId, number>;
  /** Index of the outstanding snapshot offer for each peer. */
  readonly offered: Map<NodeId, number>;
}

export function newNodeView(
  of: { readonly id: NodeId; readonly run: number; readonly applied: number },
  image: MemoryLogImage,
): NodeView {
  const log = LogView.of(image);
  return {
    ...of,
    log,
    durable: LogView.of(image),
    held: new Set(),
    reads: new ReadRounds(),
    shown: new ShownCommits(Math.max(image.hardState.commit, of.applied, image.appliedMembershipIndex)),
    unsynced: [],
    last: undefined,
    leads: undefined,
    commit: 0,
    voting: image.membership,
    votingIndex: image.appliedMembershipIndex,
    isPoisoned: false,
    heardMs: undefined,
    campaign: 'own',
    match: new Map(),
    offered: new Map(),
  };
}

/** Records that a batch has been fsynced. */
export function becameDurable(node: NodeView, batch: PersistBatch): void {
  const { durable, held } = node;
  const cutFrom = batch.snapshot === undefined ? batch.truncateFrom : batch.snapshot.index + 1;
  for (let index = cutFrom ?? durable.lastIndex + 1; index <= durable.lastIndex; index++)
    held.add(`${durable.termAt(index)}/${index}`);
  durable.apply(batch);
}

/** Returns true if the entry is durable, or was durable before it was overwritten. */
export function hasHeld({ durable, held }: NodeView, index: number, term: number): boolean {
  return durable.holds(index, term) || held.has(`${term}/${index}`);
}
