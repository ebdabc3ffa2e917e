import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { InflightAppends, type InflightLimits } from './inflights.ts';
import { listMemberIds } from './membership.ts';
import type { Membership, PeerProgress } from './types.ts';

/**
 * How the leader replicates to a peer.
 *
 * - `probe`: sends one append at a time to find the last matching index.
 * - `replicate`: pipelines a window of appends.
 * - `snapshot`: sends no appends until the peer has installed a snapshot.
 */
export type ReplicationProgressState = 'probe' | 'replicate' | 'snapshot';

/**
 * Whether to send a peer an append. `if-entries` sends one only if there are new entries; `always` also sends an empty
 * one to carry the commit index.
 */
export type AppendSendCondition = 'no' | 'if-entries' | 'always';

/**
 * A follower's replication progress as seen by the leader. Invariants: `match < next`, and `inflights` is empty unless
 * the state is `replicate`.
 */
export class ReplicationProgress {
  readonly node: NodeId;
  readonly inflights: InflightAppends;
  isLearner: boolean;
  /** True if the peer has responded since the last quorum check. */
  isRecentlyActive = false;
  /** Whether the next `ready()` should send an append to the peer. */
  appendWanted: AppendSendCondition = 'no';
  /** ID of the log store read whose entries the next append needs; 0 if none. */
  fetchId = 0;
  /** First log index of the entries that are being read from the log store for this peer. */
  fetchFrom: LogIndex = LogIndex(0);
  /** True while the driver is preparing a snapshot for this peer. */
  isSnapshotWanted = false;

  #state: ReplicationProgressState = 'probe';
  #match: LogIndex = LogIndex(0);
  #next: LogIndex;
  #sentCommit: LogIndex = LogIndex(0);
  #isFlowPaused = false;
  #pendingSnapshotIndex: LogIndex = LogIndex(0);

  constructor(options: {
    readonly node: NodeId;
    readonly next: LogIndex;
    readonly isLearner: boolean;
    readonly max: InflightLimits;
  }) {
    this.node = options.node;
    this.isLearner = options.isLearner;
    this.inflights = new InflightAppends(options.max);
    this.#next = options.next;
  }

  get state(): ReplicationProgressState {
    return this.#state;
  }

  /** The last index known to be durable at the peer. */
  get match(): LogIndex {
    return this.#match;
  }

  /** The first index of the next append. */
  get next(): LogIndex {
    return this.#next;
  }

  /** Index of the snapshot offered to the peer; 0 unless the state is `snapshot`. */
  get pendingSnapshotIndex(): LogIndex {
    return this.#pendingSnapshotIndex;
  }

  /** True if appends are paused until the peer replies or the driver reports a snapshot failure. */
  get isPaused(): boolean {
    return this.#state === 'snapshot' || this.#isFlowPaused;
  }

  becomeProbe(): void {
    // The peer may have installed the snapshot that it was offered, so look for a matching entry after that index.
    const offered = this.#pendingSnapshotIndex;
    this.#resetState('probe');
    this.#next = LogIndex(Math.max(this.#match, offered) + 1);
    this.#lowerSentCommit();
  }

  becomeReplicate(): void {
    this.#resetState('replicate');
    this.#next = LogIndex(this.#match + 1);
  }

  /** Enters the `snapshot` state after the snapshot at `index` was offered to the peer. */
  becomeSnapshot(index: LogIndex): void {
    this.#resetState('snapshot');
    this.#pendingSnapshotIndex = index;
    this.#next = LogIndex(Math.max(index, this.#match) + 1);
    this.#sentCommit = index;
  }

  /**
   * Switches the peer back to the `probe` state after a failed snapshot. Appends are paused until the peer next
   * replies.
   */
  snapshotFailed(): void {
    this.#pendingSnapshotIndex = LogIndex(0);
    this.becomeProbe();
    this.#isFlowPaused = true;
  }

  /** Allows another append. Called when the peer replies to a heartbeat. */
  resumeFlow(): void {
    this.#isFlowPaused = false;
  }

  /** Advances the match index to `index`. Returns false if it was already acknowledged. */
  acknowledge(index: LogIndex): boolean {
    if (index <= this.#match) return false;
    this.#match = index;
    if (this.#next <= index) this.#next = LogIndex(index + 1);
    this.#isFlowPaused = false;
    return true;
  }

  /**
   * Lowers `next` after the peer rejected an append.
   *
   * @param rejected - The `prevIndex` of the rejected append.
   * @param hint - The last index at which the peer's log may match.
   * @returns False if the rejection is stale: it does not match the pending probe, or the index is already
   * acknowledged.
   */
  reject(rejected: LogIndex, hint: LogIndex): boolean {
    if (this.#state === 'replicate') {
      if (rejected <= this.#match) return false;
      this.becomeProbe();
      return true;
    }
    if (this.#state === 'snapshot' || this.#next - 1 !== rejected) return false;
    this.#next = LogIndex(Math.max(Math.min(rejected, hint + 1), this.#match + 1));
    this.#lowerSentCommit();
    this.#isFlowPaused = false;
    return true;
  }

  sentAppend(count: number, bytes: number): void {
    if (this.#state === 'replicate') {
      if (count > 0) {
        this.#next = LogIndex(this.#next + count);
        this.inflights.add(LogIndex(this.#next - 1), bytes);
      }
      // Pause while the in-flight window is full. Each heartbeat reply still allows one empty append, which detects
      // lost messages.
      this.#isFlowPaused = this.inflights.isFull;
    } else if (count > 0) {
      this.#isFlowPaused = true;
    }
  }

  sentCommit(commit: LogIndex): void {
    this.#sentCommit = commit;
  }

  /** Returns whether an empty append that carries `commit` would advance the peer's commit index. */
  canRaiseCommit(commit: LogIndex): boolean {
    return commit > this.#sentCommit && this.#sentCommit < this.#next - 1;
  }

  status(): PeerProgress {
    return {
      node: this.node,
      match: this.#match,
      next: this.#next,
      state: this.#state,
      isLearner: this.isLearner,
      isPaused: this.isPaused,
      isRecentlyActive: this.isRecentlyActive,
      inflightCount: this.inflights.count,
      inflightBytes: this.inflights.bytes,
    };
  }

  #resetState(state: ReplicationProgressState): void {
    this.#state = state;
    this.#isFlowPaused = false;
    this.#pendingSnapshotIndex = LogIndex(0);
    this.fetchId = 0;
    this.isSnapshotWanted = false;
    this.inflights.clear();
  }

  #lowerSentCommit(): void {
    if (this.#sentCommit > this.#next - 1) this.#sentCommit = LogIndex(this.#next - 1);
  }
}

/**
 * Builds the progress map for a membership. Existing members keep their progress, and new members are probed from
 * `next`.
 */
export function buildProgressMap(
  membership: Membership,
  options: {
    readonly known: ReadonlyMap<NodeId, ReplicationProgress>;
    readonly next: LogIndex;
    readonly max: InflightLimits;
  },
): Map<NodeId, ReplicationProgress> {
  const progress = new Map<NodeId, ReplicationProgress>();
  for (const node of listMemberIds(membership)) {
    const isLearner = membership.learners.includes(node);
    const peer =
      options.known.get(node) ?? new ReplicationProgress({ node, next: options.next, isLearner, max: options.max });
    peer.isLearner = isLearner;
    progress.set(node, peer);
  }
  return progress;
}
