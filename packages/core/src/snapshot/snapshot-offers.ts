import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { EntryApplier } from '../state/apply-feed.ts';
import { snapshotSendAttemptsMax } from '../limits.ts';
import type { MembershipHistory } from '../members/membership-history.ts';
import type { StateMachine } from '../port.ts';
import { listMemberIds } from '../raft/membership.ts';
import type { Raft } from '../raft/raft.ts';
import type { SnapshotMeta } from '../raft/types.ts';
import type { Clock, RaftTimings } from '../clocks/timings.ts';
import { snapshotTransferTimeFactor } from './limits.ts';

interface Offer {
  readonly meta: SnapshotMeta;
  readonly attempts: number;
  readonly retryAtMs: number;
}

/** The leader keeps the entries after `index` until a follower has caught up, or until `untilMs` at the latest. */
interface LogHold {
  readonly index: LogIndex;
  readonly untilMs: number;
}

export interface FollowerSnapshotProviderOptions {
  readonly core: Raft;
  readonly machine: StateMachine;
  readonly feed: EntryApplier;
  readonly memberships: MembershipHistory;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly enter: (run: () => void) => void;
}

/**
 * Takes snapshots on the leader for lagging followers. Asks each follower to download its snapshot, and retries until
 * the snapshot is installed.
 */
export class FollowerSnapshotProvider {
  readonly #options: FollowerSnapshotProviderOptions;
  readonly #wanted = new Map<NodeId, LogIndex>();
  readonly #offers = new Map<NodeId, Offer>();
  readonly #holds = new Map<NodeId, LogHold>();
  /** Followers that were offered a snapshot and have disconnected since their last response. */
  readonly #disconnected = new Set<NodeId>();
  #latest: SnapshotMeta | undefined;
  /** Minimum log index of the snapshot that is being taken. Undefined if none is in progress. */
  #takingFrom: LogIndex | undefined;
  /** Time that a follower may need to download and install the latest snapshot. It grows with the state. */
  #expectedTransferMs = 0;
  takenCount = 0;

  constructor(options: FollowerSnapshotProviderOptions) {
    this.#options = options;
  }

  /** Requests a snapshot at `minIndex` or later for a follower. */
  request(to: NodeId, minIndex: LogIndex): void {
    this.#wanted.set(to, minIndex);
    this.#serve();
  }

  /** Records a disconnect, which may have interrupted the follower's installation. */
  disconnected(node: NodeId): void {
    if (this.#offers.has(node)) this.#disconnected.add(node);
  }

  /** Schedules an immediate retry of the snapshot transfer if the follower has just reconnected. */
  handleHeartbeatReply(node: NodeId): void {
    if (!this.#disconnected.delete(node)) return;
    const offer = this.#offers.get(node);
    // Do not count this attempt toward `snapshotSendAttemptsMax`. A disconnect does not mean that the snapshot is bad.
    if (offer !== undefined)
      this.#offers.set(node, { ...offer, attempts: offer.attempts - 1, retryAtMs: this.#options.clock.nowMs() });
  }

  /**
   * Returns the highest index that may be compacted during snapshot transfers, or undefined for no limit. Followers
   * need the later entries to catch up.
   */
  heldAt(): LogIndex | undefined {
    let held = this.#takingFrom;
    for (const { index } of this.#holds.values()) if (held === undefined || index < held) held = index;
    return held;
  }

  /** Stops tracking completed snapshot transfers and retries those that timed out. Call once per tick. */
  expire(): void {
    if (this.#options.core.role !== 'leader') {
      this.#wanted.clear();
      this.#offers.clear();
      this.#holds.clear();
      this.#disconnected.clear();
    }
    if (this.#offers.size === 0 && this.#holds.size === 0) return;
    const nowMs = this.#options.clock.nowMs();
    const { progress, commit } = this.#options.core.status();
    for (const [to, offer] of this.#offers) {
      const follower = progress.find((candidate) => candidate.node === to);
      if (follower === undefined || follower.match >= offer.meta.index) {
        this.#offers.delete(to);
      } else if (nowMs >= offer.retryAtMs) {
        this.#offerAgain(to, offer, nowMs);
      }
    }
    // A hold outlasts the transfer, because the follower still needs the entries that were written meanwhile.
    for (const [to, { index, untilMs }] of this.#holds) {
      const match = progress.find((candidate) => candidate.node === to)?.match;
      if (match === undefined || match >= commit || nowMs >= untilMs) this.#holds.delete(to);
      else if (match > index) this.#holds.set(to, { index: match, untilMs });
    }
  }

  /**
   * Retries a snapshot transfer by reporting it to Raft as failed. Reuses the same snapshot if possible, so that the
   * follower can resume its download.
   */
  #offerAgain(to: NodeId, offer: Offer, nowMs: number): void {
    const { core, timings } = this.#options;
    const attempts = offer.attempts + 1;
    // After too many failed transfers, discard the cached snapshot. It may be missing or corrupt.
    const attemptsMax = Math.max(snapshotSendAttemptsMax, this.#expectedTransferMs / timings.snapshotOfferMs);
    const hasFailed = attempts >= attemptsMax;
    if (hasFailed && this.#latest === offer.meta) this.#latest = undefined;
    this.#offers.set(to, { ...offer, attempts: hasFailed ? 0 : attempts, retryAtMs: nowMs + timings.snapshotOfferMs });
    core.snapshotFailed(to);
  }

  #serve(): void {
    if (this.#takingFrom !== undefined) return;
    for (const [to, minIndex] of this.#wanted) {
      if (this.#latest === undefined || !this.#isUsableFor(this.#latest, { to, minIndex })) return this.#takeSnapshot();
      this.#wanted.delete(to);
      this.#offer(to, this.#latest);
    }
  }

  /**
   * Returns whether the snapshot can be sent to follower `to`. It must reach `minIndex` and list the follower as a
   * member. The log must still hold all later entries.
   */
  #isUsableFor(
    snapshot: SnapshotMeta,
    { to, minIndex }: { readonly to: NodeId; readonly minIndex: LogIndex },
  ): boolean {
    const { firstIndex } = this.#options.core.status();
    const isRecentEnough = snapshot.index >= minIndex && snapshot.index >= firstIndex - 1;
    return isRecentEnough && listMemberIds(snapshot.membership).includes(to);
  }

  #offer(to: NodeId, meta: SnapshotMeta): void {
    const { clock, timings, core } = this.#options;
    const nowMs = clock.nowMs();
    const previous = this.#offers.get(to);
    // Only a newer snapshot renews an expired hold, so a follower that keeps failing cannot stop compaction.
    if (!this.#holds.has(to) && (previous === undefined || meta.index > previous.meta.index)) {
      const untilMs = nowMs + Math.max(timings.snapshotHoldMs, this.#expectedTransferMs);
      this.#holds.set(to, { index: meta.index, untilMs });
    }
    this.#offers.set(to, { meta, attempts: previous?.attempts ?? 0, retryAtMs: nowMs + timings.snapshotOfferMs });
    core.snapshotOffered(to, meta);
  }

  #takeSnapshot(): void {
    const { clock, enter, feed, machine } = this.#options;
    const startMs = clock.nowMs();
    this.#takingFrom = feed.applied;
    machine.takeSnapshot((taken) =>
      enter(() => {
        if (taken !== undefined) this.#expectedTransferMs = snapshotTransferTimeFactor * (clock.nowMs() - startMs);
        this.#handleSnapshot(taken);
      }),
    );
  }

  #handleSnapshot(taken: { readonly id: string; readonly index: LogIndex } | undefined): void {
    const { feed, memberships, core } = this.#options;
    this.#takingFrom = undefined;
    const membership = taken === undefined ? undefined : memberships.at(taken.index);
    const isUsable = taken !== undefined && membership !== undefined && taken.index >= core.status().firstIndex - 1;
    if (isUsable) {
      this.takenCount++;
      this.#latest = { id: taken.id, index: taken.index, term: feed.termAt(taken.index), membership };
    }
    for (const [to, minIndex] of this.#wanted) {
      if (isUsable && this.#latest !== undefined && this.#isUsableFor(this.#latest, { to, minIndex })) continue;
      // No usable snapshot exists yet. Raft requests one again later, when more entries may have been applied.
      this.#wanted.delete(to);
      core.snapshotFailed(to);
    }
    this.#serve();
  }
}
