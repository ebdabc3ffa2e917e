import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { LogStore, StoredLog } from '../log/log-store.ts';
import { MembershipHistory } from './membership-history.ts';
import type { PeerAddress, PeerTransport, RejectionByPeer } from '../peers/peers.ts';
import type { Raft } from '../raft/raft.ts';
import type { Membership, MemberList } from '../raft/types.ts';
import { EpochFencing, type EpochFencingOptions } from './epoch-fencing.ts';
import { NodeFencing, type NodeFencingOptions } from './fencing.ts';
import { listPeerAddresses, mergePeerAddresses } from './bootstrap.ts';
import { isNewerMemberList, shouldAcceptMemberList } from './member-list-announcer.ts';
import { getMembershipIndex } from './plan-change.ts';
import {
  isBarredFromVoting,
  markExcludedByForcedRecovery,
  type MembershipStatus,
  inferOwnStatusFromPeerRejection,
  getMembershipStatus,
} from './membership-status.ts';

export interface AppliedMembershipTrackerOptions
  extends Pick<NodeFencingOptions, 'machine' | 'incarnation'>,
    Pick<EpochFencingOptions, 'epochProof' | 'onEpochProof'> {
  readonly id: NodeId;
  readonly core: Raft;
  readonly stored: Pick<StoredLog, 'appliedMembershipIndex' | 'membership'>;
  readonly store: LogStore;
  /** Fallback addresses for peers that the membership does not describe. */
  readonly members: readonly PeerAddress[];
  readonly log: (event: string, fields: Readonly<Record<string, string | number | boolean>>) => void;
}

/** Tracks the applied memberships, and derives this node's peers and membership status from the latest one. */
export class AppliedMembershipTracker {
  readonly history: MembershipHistory;
  readonly fencing: NodeFencing;
  readonly epochFencing: EpochFencing;
  readonly #options: AppliedMembershipTrackerOptions;
  #peers: PeerTransport | undefined;
  #onRemoved: (index: LogIndex) => void = () => undefined;
  /** This node's status, such as `removed`, as reported by a peer that refused its connection. */
  #reportedStatus: MembershipStatus | undefined;
  #reportedRemovalIndex: LogIndex | undefined;
  /** The epoch that has excluded this node since it started. */
  #excludingEpoch: number | undefined;
  /** Member list received from a peer, if it is newer than the local one. */
  #announcedMemberList: MemberList | undefined;
  #isMemberListProven = false;
  #status: MembershipStatus;

  constructor(options: AppliedMembershipTrackerOptions) {
    const { stored, id } = options;
    this.#options = options;
    this.fencing = new NodeFencing({ ...options, membership: this });
    this.epochFencing = new EpochFencing({ ...options, membership: this });
    this.history = new MembershipHistory(stored.appliedMembershipIndex, stored.membership);
    this.#status = getMembershipStatus(stored.membership, id);
  }

  get current(): Membership {
    return this.history.current;
  }

  get membershipStatus(): MembershipStatus {
    return this.#status;
  }

  /** The epoch of the membership, or the later one that has excluded this node. */
  get newestEpoch(): number {
    return this.#excludingEpoch ?? this.current.memberList?.epoch ?? 0;
  }

  /** See `Consensus.epoch`. */
  get provenEpoch(): number {
    return Math.min(this.current.memberList?.epoch ?? 0, this.epochFencing.proof?.epoch ?? 0);
  }

  /** Whether the node is barred from voting and acknowledging entries. */
  get isFenced(): boolean {
    return isBarredFromVoting(this.#status);
  }

  /**
   * Attaches the transport. `onRemoved` receives the index of the membership that removed this node, possibly more than
   * once.
   */
  connect(peers: PeerTransport, onRemoved: (index: LogIndex) => void): void {
    this.#peers = peers;
    this.#onRemoved = onRemoved;
    this.#refresh();
  }

  changed(index: LogIndex, membership: Membership): void {
    this.history.changed(index, membership);
    const { voters, learners } = membership;
    this.#options.log('membership', { index, voters: voters.join(' '), learners: learners.join(' ') });
    this.#refresh();
  }

  reset(index: LogIndex, membership: Membership): void {
    this.history.reset(index, membership);
    this.#refresh();
  }

  /**
   * Handles a notice from peer `by` that this node was removed or its disk was replaced. Updates the membership status
   * and steps down. The caller must verify the notice first.
   */
  refused(by: NodeId, refusal: RejectionByPeer): void {
    const { id, core, log, store } = this.#options;
    const membershipStatus = inferOwnStatusFromPeerRejection(refusal, this.current.memberList);
    if (membershipStatus === undefined || membershipStatus === this.#status || this.isFenced) return;
    this.#reportedStatus = membershipStatus;
    if (refusal.kind === 'removed') this.#reportedRemovalIndex = LogIndex(refusal.index);
    log('refused-by-member', { by, ...refusal });
    this.#refresh();
    core.stepDown();
    if (membershipStatus !== 'excluded' || refusal.kind !== 'removed') return;
    this.#excludingEpoch = refusal.epoch;
    // Record on disk that a forced recovery excluded this node. After a restart, the node may be unable to learn this
    // from a peer.
    store.saveMembership(
      markExcludedByForcedRecovery(this.current, id, refusal.epoch),
      this.history.index,
      () => undefined,
    );
  }

  /** Fences this node after it has verified the proof of a later epoch from the address of peer `by`. */
  exclude(by: NodeId, epoch: number): void {
    this.refused(by, { kind: 'removed', epoch, index: 0 });
  }

  /** Handles a newer member list from a peer: connects to the listed members until the local log catches up. */
  handleMemberList(by: NodeId, memberList: MemberList, isProven: boolean): void {
    // The member list replaces the peers' addresses and TLS keys, so its sender must be authenticated. Sealed nodes are
    // exempt: they cannot verify the sender, and need the list to catch up.
    if (!isProven && this.#options.machine.memberSealer() !== undefined) return;
    const known = this.#announcedMemberList ?? this.current.memberList;
    if (
      this.#status === 'removed' ||
      this.isFenced ||
      !shouldAcceptMemberList(memberList, { id: this.#options.id, known })
    )
      return;
    this.#announcedMemberList = memberList;
    this.#isMemberListProven = isProven;
    this.#options.log('roster-received', { by, index: memberList.index });
    this.#refresh();
  }

  /**
   * Discards a member list that was accepted without verification while this node was sealed. Peers resend a genuine
   * list every second.
   */
  dropUnprovenIntroduction(): void {
    if (this.#announcedMemberList === undefined || this.#isMemberListProven) return;
    this.#announcedMemberList = undefined;
    this.#refresh();
  }

  /** Recomputes the membership status and the transport's peer list. */
  #refresh(): void {
    const { id, members, log } = this.#options;
    const before = this.#status;
    this.#status = this.#reportedStatus ?? getMembershipStatus(this.current, id);
    if (this.#status !== before) log(this.#status, { before });
    if (this.#status === 'removed') this.#onRemoved(this.#reportedRemovalIndex ?? getMembershipIndex(this.current));
    const { epoch = 0, index = 0, removed = [] } = this.current.memberList ?? {};
    if (
      this.#announcedMemberList !== undefined &&
      !isNewerMemberList(this.#announcedMemberList, this.current.memberList)
    )
      this.#announcedMemberList = undefined;
    const known = listPeerAddresses(this.current, { id, contacts: members });
    const peers = this.isFenced
      ? []
      : mergePeerAddresses(known, { id, memberList: this.#announcedMemberList, removed });
    this.#peers?.setPeers(peers, { epoch, index, removed });
  }
}
