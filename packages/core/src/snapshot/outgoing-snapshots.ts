import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { Clock, RaftTimings } from '../clocks/timings.ts';
import type { DiskHealthMonitor } from '../disk/disk-health-monitor.ts';
import type { MembershipHistory } from '../members/membership-history.ts';
import type { OpenSnapshot, StateMachine } from '../port.ts';
import type { Raft } from '../raft/raft.ts';
import type { SnapshotMeta } from '../raft/types.ts';
import type { EntryApplier } from '../state/apply-feed.ts';

export interface OutgoingSnapshotsOptions {
  readonly core: Raft;
  readonly machine: StateMachine;
  readonly feed: EntryApplier;
  readonly memberships: MembershipHistory;
  readonly disk: Pick<DiskHealthMonitor, 'getReport'>;
  readonly clock: Clock;
  readonly timings: RaftTimings;
  readonly enter: (run: () => void) => void;
  readonly log: (event: string, fields: Readonly<Record<string, number>>) => void;
}

type Requirement = (snapshot: Pick<SnapshotMeta, 'index' | 'membership'>) => boolean;

type Outgoing =
  /** The snapshot's index will be at least `index`. */
  | { readonly step: 'opening'; readonly index: LogIndex }
  | { readonly step: 'open'; readonly index: LogIndex; readonly snapshot: OpenSnapshot; readonly meta: SnapshotMeta }
  | { readonly step: 'failed'; readonly retryAtMs: number };

/**
 * Keeps at most one snapshot open for each peer. The log is held from before a snapshot opens until it closes, so its
 * term and membership are known however long the state machine takes to open it.
 */
export class OutgoingSnapshots {
  readonly #options: OutgoingSnapshotsOptions;
  readonly #byPeer = new Map<NodeId, Outgoing>();
  takenCount = 0;

  constructor(options: OutgoingSnapshotsOptions) {
    this.#options = options;
  }

  /**
   * Calls `done` with a snapshot for peer `to` that meets a requirement, or with undefined if there is none now. Reuses
   * the peer's open snapshot if possible, so that its download can resume. Ignores the call if one is being opened.
   */
  provide(to: NodeId, isUsable: Requirement, done: (meta: SnapshotMeta | undefined) => void): void {
    const { clock, core, feed, log, memberships } = this.#options;
    const current = this.#byPeer.get(to);
    if (current?.step === 'opening') return;
    if (current?.step === 'failed' && clock.nowMs() < current.retryAtMs) return done(undefined);
    if (current?.step === 'open' && current.snapshot.isOpen()) {
      const { index, meta } = current;
      // Compaction overrides a hold that does not fit on the disk.
      if (index < core.status().firstIndex - 1) log('snapshot-outdated', { to, index });
      else if (isUsable(meta)) return done(meta);
    }
    this.close(to);
    const membership = memberships.at(feed.applied);
    if (membership === undefined || !isUsable({ index: feed.applied, membership })) return done(undefined);
    this.#open(to, (meta) => done(meta !== undefined && isUsable(meta) ? meta : undefined));
  }

  isOpen(to: NodeId): boolean {
    const current = this.#byPeer.get(to);
    return current?.step === 'open' && current.snapshot.isOpen();
  }

  close(to: NodeId): void {
    const current = this.#byPeer.get(to);
    if (current?.step === 'opening') return;
    if (current?.step === 'open') current.snapshot.close();
    this.#byPeer.delete(to);
  }

  /** Returns the highest index that may be compacted, or undefined for no limit. */
  heldAt(): LogIndex | undefined {
    const holds = [...this.#byPeer].map(([to, outgoing]) =>
      outgoing.step === 'opening' || (outgoing.step === 'open' && this.isOpen(to)) ? outgoing.index : undefined,
    );
    return findLowestHold(holds);
  }

  #open(to: NodeId, done: (meta: SnapshotMeta | undefined) => void): void {
    const { clock, enter, feed, machine, timings } = this.#options;
    this.#byPeer.set(to, { step: 'opening', index: feed.applied });
    machine.takeSnapshot({ node: to }, (snapshot) =>
      enter(() => {
        const meta = snapshot === undefined ? undefined : this.#buildMeta(snapshot);
        if (snapshot === undefined || meta === undefined) {
          snapshot?.close();
          // The cause, such as a lack of disk space, usually persists.
          this.#byPeer.set(to, { step: 'failed', retryAtMs: clock.nowMs() + timings.snapshotOfferMs });
          return done(undefined);
        }
        this.takenCount++;
        this.#byPeer.set(to, { step: 'open', index: meta.index, snapshot, meta });
        done(meta);
      }),
    );
  }

  #buildMeta({ id, index }: OpenSnapshot): SnapshotMeta | undefined {
    const { memberships, feed } = this.#options;
    const term = feed.knownTermAt(index);
    const membership = memberships.at(index);
    return term === undefined || membership === undefined ? undefined : { id, index, term, membership };
  }
}

/** Combines limits on compaction, where undefined means no limit. */
export function findLowestHold(holds: readonly (LogIndex | undefined)[]): LogIndex | undefined {
  let lowest: LogIndex | undefined;
  for (const index of holds) if (index !== undefined && (lowest === undefined || index < lowest)) lowest = index;
  return lowest;
}
