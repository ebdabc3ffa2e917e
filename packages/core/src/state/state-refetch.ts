import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { DiskHealthMonitor } from '../disk/disk-health-monitor.ts';
import type { NodeProblemTracker } from '../members/problem-tracker.ts';
import type { PeerMessage } from '../peers/peers.ts';
import type { SnapshotMeta } from '../raft/types.ts';
import type { SnapshotInstaller } from '../snapshot/snapshot-install.ts';
import { OutgoingSnapshots, type OutgoingSnapshotsOptions } from '../snapshot/outgoing-snapshots.ts';

/** Interval between snapshot requests by a node with a corrupt state. */
export const snapshotRequestIntervalMs = 3_000;

export interface CorruptStateRecoveryOptions extends OutgoingSnapshotsOptions {
  readonly id: NodeId;
  readonly install: SnapshotInstaller;
  readonly disk: Pick<DiskHealthMonitor, 'getReport'>;
  readonly problems: Pick<NodeProblemTracker, 'findSuccessor'>;
  /** Returns the index of the last compacted entry, including any compaction in progress. */
  readonly floor: () => LogIndex;
  readonly send: (to: NodeId, message: PeerMessage) => void;
}

/**
 * Replaces a corrupt state with a peer's snapshot, keeping the local log. Asks the leader first, then other voters,
 * until a snapshot is installed. If this node is the leader, it transfers leadership.
 *
 * Also serves snapshots to peers whose state is corrupt.
 */
export class CorruptStateRecovery {
  readonly #options: CorruptStateRecoveryOptions;
  #isActive = false;
  #lastRequestMs = Number.NEGATIVE_INFINITY;
  /** The peers that have received a request in the current round. */
  readonly #asked = new Set<NodeId>();
  readonly #snapshots: OutgoingSnapshots;
  /** Number of state replacements since the process started. */
  count = 0;

  constructor(options: CorruptStateRecoveryOptions) {
    this.#options = options;
    this.#snapshots = new OutgoingSnapshots(options);
  }

  /** Whether the state is corrupt and is being replaced. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** Starts replacing the state after the server detects corruption. */
  begin(): void {
    if (this.#isActive) return;
    this.#isActive = true;
    this.#lastRequestMs = Number.NEGATIVE_INFINITY;
    this.#asked.clear();
    this.#options.log('state-refetch', { floor: this.#options.floor() });
  }

  /**
   * Returns the highest index that may be compacted while this node's or a peer's state is being replaced. Later
   * entries must be kept for replay on top of the snapshot.
   */
  heldAt(): LogIndex | undefined {
    return this.#isActive ? this.#options.floor() : this.#snapshots.heldAt();
  }

  /** Requests a snapshot again if the state is still corrupt and the retry interval has elapsed. Call once per tick. */
  tick(): void {
    if (!this.#isActive) return;
    const { clock, core, problems, feed, install, machine } = this.#options;
    if (install.isBusy) return;
    // A restore, or the leader's snapshot for a lagging follower, also replaces the state. An intact state refuses a
    // snapshot that is not newer, so further requests would never succeed.
    if (machine.isCorrupt?.() === false) return this.#finish({ index: feed.applied });
    const nowMs = clock.nowMs();
    if (nowMs - this.#lastRequestMs < snapshotRequestIntervalMs) return;
    this.#lastRequestMs = nowMs;
    const successor = problems.findSuccessor();
    if (core.role === 'leader' && successor !== undefined) core.transferLeader(successor);
    const target = this.#selectSource();
    if (target === undefined) return;
    this.#asked.add(target);
    const { id, floor, send } = this.#options;
    send(target, { kind: 'state-request', from: id, minIndex: floor() });
  }

  /**
   * Installs a peer's snapshot if it is usable and no other is being installed. Late responses to earlier requests are
   * accepted too, because opening a snapshot can be slow.
   */
  handleOffer(from: NodeId, meta: SnapshotMeta | undefined): void {
    const { install, floor, machine } = this.#options;
    if (!this.#isActive || meta === undefined || meta.index < floor()) return;
    if (install.isBusy || machine.installedSnapshot === undefined) return;
    install.replaceState({ from, meta }, (ok) => {
      if (ok) this.#finish({ index: meta.index, from });
    });
  }

  /** Offers a snapshot to a peer. The peer's repeated requests share one snapshot while it is open. */
  handleRequest(from: NodeId, minIndex: LogIndex): void {
    const { id, send } = this.#options;
    const reply = (meta: SnapshotMeta | undefined): void => send(from, { kind: 'state-offer', from: id, meta });
    if (this.#isActive) return reply(undefined);
    this.#snapshots.provide(from, ({ index }) => index >= minIndex, reply);
  }

  #finish(fields: { readonly index: LogIndex; readonly from?: NodeId }): void {
    this.#isActive = false;
    this.count++;
    this.#options.log('state-refetched', fields);
  }

  /** Selects each other voter once in a round, the leader first. */
  #selectSource(): NodeId | undefined {
    const { core, id, memberships } = this.#options;
    const sources = [core.leader, ...memberships.current.voters].filter(
      (node): node is NodeId => node !== 0 && node !== id,
    );
    if (sources.every((node) => this.#asked.has(node))) this.#asked.clear();
    return sources.find((node) => !this.#asked.has(node));
  }
}
