import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import { listMemberIds } from '../raft/membership.ts';
import type { SnapshotMeta } from '../raft/types.ts';
import { findLowestHold, OutgoingSnapshots, type OutgoingSnapshotsOptions } from './outgoing-snapshots.ts';

interface Offer {
  readonly index: LogIndex;
  readonly retryAtMs: number;
}

/** The leader keeps the entries after `index` until a follower has caught up, or until `untilMs` at the latest. */
interface LogHold {
  readonly index: LogIndex;
  readonly untilMs: number;
}

/**
 * Opens snapshots on the leader for lagging followers. Asks each follower to download its snapshot, and retries until
 * the snapshot is installed.
 */
export class FollowerSnapshotProvider {
  readonly #options: OutgoingSnapshotsOptions;
  readonly #snapshots: OutgoingSnapshots;
  readonly #offers = new Map<NodeId, Offer>();
  readonly #holds = new Map<NodeId, LogHold>();
  /** Followers that were offered a snapshot and have disconnected since their last response. */
  readonly #disconnected = new Set<NodeId>();

  constructor(options: OutgoingSnapshotsOptions) {
    this.#options = options;
    this.#snapshots = new OutgoingSnapshots(options);
  }

  get takenCount(): number {
    return this.#snapshots.takenCount;
  }

  /** Offers a follower a snapshot that reaches `minIndex` and lists the follower as a member. */
  request(to: NodeId, minIndex: LogIndex): void {
    this.#snapshots.provide(
      to,
      // `minIndex` rises with every membership change, which is no reason to restart a transfer.
      ({ index, membership }) =>
        (index >= minIndex || this.#snapshots.isOpen(to)) && listMemberIds(membership).includes(to),
      // After a failure, Raft asks again with the follower's next reply, when more entries may have been applied.
      (meta) => (meta === undefined ? this.#options.core.snapshotFailed(to) : this.#offer(to, meta)),
    );
  }

  /** Records a disconnect, which may have interrupted the follower's installation. */
  disconnected(node: NodeId): void {
    if (this.#offers.has(node)) this.#disconnected.add(node);
  }

  /** Schedules an immediate retry of the snapshot transfer if the follower has just reconnected. */
  handleHeartbeatReply(node: NodeId): void {
    if (!this.#disconnected.delete(node)) return;
    const offer = this.#offers.get(node);
    if (offer !== undefined) this.#offers.set(node, { ...offer, retryAtMs: this.#options.clock.nowMs() });
  }

  /**
   * Returns the highest index that may be compacted during snapshot transfers, or undefined for no limit. Followers
   * need the later entries to catch up.
   */
  heldAt(): LogIndex | undefined {
    return findLowestHold([this.#snapshots.heldAt(), ...[...this.#holds.values()].map(({ index }) => index)]);
  }

  /** Closes the snapshots that are installed, and repeats the offers that timed out. Call once per tick. */
  expire(): void {
    const { clock, core, timings } = this.#options;
    // A former leader leaves its snapshots open, so that downloads can finish. They close when their readers stop.
    if (core.role !== 'leader') {
      this.#offers.clear();
      this.#holds.clear();
      this.#disconnected.clear();
    }
    if (this.#offers.size === 0 && this.#holds.size === 0) return;
    const nowMs = clock.nowMs();
    const { progress, commit } = core.status();
    for (const [to, offer] of this.#offers) {
      const follower = progress.find((candidate) => candidate.node === to);
      if (this.#snapshots.isOpen(to))
        this.#holds.set(to, { index: offer.index, untilMs: nowMs + timings.snapshotHoldMs });
      // A follower that has installed a former leader's snapshot replicates from an earlier index.
      if (follower === undefined || follower.match >= offer.index || follower.state === 'replicate') {
        this.#offers.delete(to);
        this.#snapshots.close(to);
      } else if (nowMs >= offer.retryAtMs) {
        this.#offers.set(to, { ...offer, retryAtMs: nowMs + timings.snapshotOfferMs });
        core.snapshotFailed(to);
      }
    }
    // A hold outlasts the transfer, because the follower still needs the entries that were written meanwhile.
    for (const [to, { untilMs }] of this.#holds) {
      const match = progress.find((candidate) => candidate.node === to)?.match;
      if (match === undefined || match >= commit || nowMs >= untilMs) this.#holds.delete(to);
      else if (!this.#offers.has(to)) this.#holds.set(to, { index: match, untilMs });
    }
  }

  #offer(to: NodeId, meta: SnapshotMeta): void {
    const { clock, timings, core } = this.#options;
    this.#offers.set(to, { index: meta.index, retryAtMs: clock.nowMs() + timings.snapshotOfferMs });
    // A reused snapshot can close before `expire` sees it.
    this.#holds.set(to, { index: meta.index, untilMs: clock.nowMs() + timings.snapshotHoldMs });
    core.snapshotOffered(to, meta);
  }
}
