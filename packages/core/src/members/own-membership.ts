import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { LogStore, StoredLog } from '../log/log-store.ts';
import { MembershipHistory } from './membership-history.ts';
import type { PeerAddress, Peers, StandingRefusal } from '../peers/peers.ts';
import type { Raft } from '../raft/raft.ts';
import type { Membership, Roster } from '../raft/types.ts';
import { Fencing, type FencingOptions } from './fencing.ts';
import { peersOf, withIntroduced } from './founding.ts';
import { isLater, isNews } from './introductions.ts';
import { indexOf } from './plan-change.ts';
import { isSilenced, leftBehind, type Standing, standingAfter, standingIn } from './standing.ts';

export interface OwnMembershipOptions extends Pick<FencingOptions, 'machine' | 'incarnation'> {
  readonly id: NodeId;
  readonly core: Raft;
  readonly stored: Pick<StoredLog, 'appliedMembershipIndex' | 'membership'>;
  readonly store: LogStore;
  /** Fallback addresses for peers that the membership does not describe. */
  readonly members: readonly PeerAddress[];
  readonly log: (event: string, fields: Readonly<Record<string, string | number | boolean>>) => void;
}

/** Tracks the applied memberships, and derives this node's peers and membership status from the latest one. */
export class OwnMembership {
  readonly history: MembershipHistory;
  readonly fencing: Fencing;
  readonly #options: OwnMembershipOptions;
  #peers: Peers | undefined;
  #onRemoved: (index: LogIndex) => void = () => undefined;
  /** This node's status according to a peer's refusal. */
  #told: Standing | undefined;
  #toldIndex: LogIndex | undefined;
  /** Roster received from a peer that is newer than the local membership. */
  #introduced: Roster | undefined;
  #isIntroductionProven = false;
  #standing: Standing;

  constructor(options: OwnMembershipOptions) {
    const { stored, id } = options;
    this.#options = options;
    this.fencing = new Fencing({ ...options, membership: this });
    this.history = new MembershipHistory(stored.appliedMembershipIndex, stored.membership);
    this.#standing = standingIn(stored.membership, id);
  }

  get current(): Membership {
    return this.history.current;
  }

  get standing(): Standing {
    return this.#standing;
  }

  /** Whether the node is barred from voting and acknowledging entries. */
  get isSilenced(): boolean {
    return isSilenced(this.#standing);
  }

  /**
   * Attaches the transport. `onRemoved` receives the index of the membership that removed this node, possibly more than
   * once.
   */
  connect(peers: Peers, onRemoved: (index: LogIndex) => void): void {
    this.#peers = peers;
    this.#onRemoved = onRemoved;
    this.#follow();
  }

  changed(index: LogIndex, membership: Membership): void {
    this.history.changed(index, membership);
    const { voters, learners } = membership;
    this.#options.log('membership', { index, voters: voters.join(' '), learners: learners.join(' ') });
    this.#follow();
  }

  reset(index: LogIndex, membership: Membership): void {
    this.history.reset(index, membership);
    this.#follow();
  }

  /** Acts on a refusal that `Fencing` has accepted. */
  refused(by: NodeId, refusal: StandingRefusal): void {
    const { id, core, log, store } = this.#options;
    const standing = standingAfter(refusal, this.current.roster);
    if (standing === undefined || standing === this.#standing || this.isSilenced) return;
    this.#told = standing;
    if (refusal.kind === 'removed') this.#toldIndex = LogIndex(refusal.index);
    log('refused-by-member', { by, ...refusal });
    this.#follow();
    core.stepDown();
    if (standing !== 'left-behind' || refusal.kind !== 'removed') return;
    // Persist the exclusion, because no peer may be reachable to repeat it after a restart.
    store.saveMembership(leftBehind(this.current, id, refusal.epoch), this.history.index, () => undefined);
  }

  /** Adds the peers of a newer roster to the transport until the local log catches up. */
  introduced(by: NodeId, roster: Roster, isProven: boolean): void {
    // A roster replaces the peers' addresses and TLS keys. A sealed node can't verify the sender, and needs the roster to catch up.
    if (!isProven && this.#options.machine.memberSealer() !== undefined) return;
    const known = this.#introduced ?? this.current.roster;
    if (this.#standing === 'removed' || this.isSilenced || !isNews(roster, { id: this.#options.id, known })) return;
    this.#introduced = roster;
    this.#isIntroductionProven = isProven;
    this.#options.log('introduced', { by, index: roster.index });
    this.#follow();
  }

  /** Discards a roster that was accepted while this node was sealed. Peers repeat a genuine one every second. */
  dropUnprovenIntroduction(): void {
    if (this.#introduced === undefined || this.#isIntroductionProven) return;
    this.#introduced = undefined;
    this.#follow();
  }

  /** Recomputes the membership status and the transport's peer list. */
  #follow(): void {
    const { id, members, log } = this.#options;
    const before = this.#standing;
    this.#standing = this.#told ?? standingIn(this.current, id);
    if (this.#standing !== before) log(this.#standing, { before });
    if (this.#standing === 'removed') this.#onRemoved(this.#toldIndex ?? indexOf(this.current));
    const { epoch = 0, index = 0, removed = [] } = this.current.roster ?? {};
    if (this.#introduced !== undefined && !isLater(this.#introduced, this.current.roster)) this.#introduced = undefined;
    const known = peersOf(this.current, { id, contacts: members });
    const peers = this.isSilenced ? [] : withIntroduced(known, { id, roster: this.#introduced, removed });
    this.#peers?.setPeers(peers, { epoch, index, removed });
  }
}
