import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { EntryApplier } from './apply-feed.ts';
import type { DiskHealthMonitor } from '../disk/disk-health-monitor.ts';
import { snapshotRequestIntervalMs } from '../limits.ts';
import type { MembershipHistory } from '../members/membership-history.ts';
import type { PeerMessage } from '../peers/peers.ts';
import type { StateMachine } from '../port.ts';
import type { Raft } from '../raft/raft.ts';
import type { SnapshotMeta } from '../raft/types.ts';
import type { SnapshotInstaller } from '../snapshot/snapshot-install.ts';
import type { Clock } from '../clocks/timings.ts';

export interface CorruptStateRecoveryOptions {
  readonly id: NodeId;
  readonly core: Raft;
  readonly clock: Clock;
  readonly machine: StateMachine;
  readonly feed: EntryApplier;
  readonly memberships: MembershipHistory;
  readonly install: SnapshotInstaller;
  readonly disk: Pick<DiskHealthMonitor, 'successor'>;
  /** Returns the index of the last compacted entry, including any compaction in progress. */
  readonly floor: () => LogIndex;
  readonly send: (to: NodeId, message: PeerMessage) => void;
  readonly enter: (run: () => void) => void;
  readonly log: (event: string, fields: Readonly<Record<string, number>>) => void;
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
  #lastSource: NodeId | undefined;
  #serving = new Set<NodeId>();
  /** Number of state replacements since the process started. */
  count = 0;

  constructor(options: CorruptStateRecoveryOptions) {
    this.#options = options;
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
    this.#options.log('state-refetch', { floor: this.#options.floor() });
  }

  /**
   * Returns the highest index that may be compacted while the state is being replaced. Later entries must be kept for
   * replay on top of the snapshot.
   */
  heldAt(): LogIndex | undefined {
    return this.#isActive ? this.#options.floor() : undefined;
  }

  /** Requests a snapshot again if the state is still corrupt and the retry interval has elapsed. Call once per tick. */
  tick(): void {
    if (!this.#isActive) return;
    const { clock, core, disk, install } = this.#options;
    const nowMs = clock.nowMs();
    if (install.isBusy || nowMs - this.#lastRequestMs < snapshotRequestIntervalMs) return;
    this.#lastRequestMs = nowMs;
    const successor = disk.successor();
    if (core.role === 'leader' && successor !== undefined) core.transferLeader(successor);
    const target = this.#selectSource();
    if (target === undefined) return;
    this.#lastSource = target;
    const { id, floor, send } = this.#options;
    send(target, { kind: 'state-request', from: id, minIndex: floor() });
  }

  /**
   * Installs a peer's snapshot if it is usable and no other is being installed. Late responses to earlier requests are
   * accepted too, because taking a snapshot is slow.
   */
  handleOffer(from: NodeId, meta: SnapshotMeta | undefined): void {
    const { install, floor, machine } = this.#options;
    if (!this.#isActive || meta === undefined || meta.index < floor()) return;
    if (install.isBusy || machine.installedSnapshot === undefined) return;
    install.replaceState({ from, meta }, (ok) => {
      if (!ok) return;
      this.#isActive = false;
      this.count++;
      this.#options.log('state-refetched', { index: meta.index, from });
    });
  }

  /**
   * Takes a snapshot for a peer. Snapshots are expensive, so the peer's repeated requests share the one in progress.
   */
  handleRequest(from: NodeId, minIndex: LogIndex): void {
    const { id, machine, send, enter } = this.#options;
    const refuse = (): void => send(from, { kind: 'state-offer', from: id, meta: undefined });
    if (this.#isActive) return refuse();
    if (this.#serving.has(from)) return;
    this.#serving.add(from);
    machine.takeSnapshot((taken) =>
      enter(() => {
        this.#serving.delete(from);
        const meta = taken === undefined ? undefined : this.#buildSnapshotMeta(taken);
        if (meta === undefined || meta.index < minIndex) return refuse();
        send(from, { kind: 'state-offer', from: id, meta });
      }),
    );
  }

  #buildSnapshotMeta({ id, index }: { readonly id: string; readonly index: LogIndex }): SnapshotMeta | undefined {
    const { memberships, feed, core } = this.#options;
    const membership = memberships.at(index);
    if (membership === undefined || index < core.status().firstIndex - 1) return undefined;
    return { id, index, term: feed.termAt(index), membership };
  }

  /** Selects the leader if it was not just tried, and otherwise the next voter. */
  #selectSource(): NodeId | undefined {
    const { core, id, memberships } = this.#options;
    if (core.leader !== 0 && core.leader !== id && core.leader !== this.#lastSource) return core.leader;
    const others = memberships.current.voters.filter((node) => node !== id);
    const at = this.#lastSource === undefined ? -1 : others.indexOf(this.#lastSource);
    return others[(at + 1) % Math.max(1, others.length)];
  }
}
