import type { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { AutopilotReport } from './autopilot/autopilot-state.ts';
import type { LogStoreStats } from './log/log-store.ts';
import type { MemberStatusReport } from './members/member-reports.ts';
import type { LeaderClusterView, ReplicationLag } from './members/members-view.ts';
import type { RequestedMembershipChange } from './members/plan-change.ts';
import type { MembershipStatus } from './members/membership-status.ts';
import type { LeaderRefusalReason } from './peers/leader-messages.ts';
import type { SnapshotSpaceShortage, StateDigestAtIndex } from './peers/node-report.ts';
import type { RequestRefusalReason } from './peers/peers.ts';
import type { EntryType, Member, Membership, RaftStatus, SnapshotMeta } from './raft/types.ts';

/**
 * The interface to Raft for the rest of Lockstep. The consensus layer owns the log and the peer transport, and treats
 * data as opaque bytes. The caller owns the state, handlers and listeners.
 */
export interface Consensus {
  /**
   * Submits a transaction to the leader, from any node. Calls `done` once with:
   * - `appended`: not yet committed. The transaction commits if the entry applied at that index has the returned term.
   * - `refused`: nothing was appended, so a retry is safe.
   * - `unknown`: the response was lost.
   *
   * Writes are refused with `disk-full` when disk space runs low. Set `allowedWhenDiskFull` for deletions and
   * revocations, which are accepted until the free-space level is `exhausted`.
   *
   * With `onlyInTerm`, the transaction is appended only by this node as the leader of that term. It is never forwarded,
   * and is otherwise refused with `no-leader`.
   */
  readonly propose: (
    transaction: Uint8Array,
    done: (outcome: ProposeOutcome) => void,
    options?: ProposeOptions,
  ) => void;
  /**
   * Submits an unencrypted log entry for a cluster-level operation, such as initialization. Outcomes are the same as
   * for `propose`.
   */
  readonly proposeControl: (data: Uint8Array, done: (outcome: ProposeOutcome) => void) => void;
  /**
   * Asks a quorum for the current commit index (Raft ReadIndex); concurrent calls are batched. Once `index` is applied
   * locally, the state includes every write acknowledged before this call. `timeMs` is the log time on the leader.
   * `stepMs` is set while a majority of the voters' clocks is that far ahead of it, after a step that is not accepted
   * yet.
   */
  readonly readIndex: (done: (outcome: ReadOutcome) => void) => void;
  /**
   * Returns what `readIndex` would confirm, without asking a quorum. The result is undefined unless this node is the
   * leader, has applied all that it has committed, and has recently heard from a quorum.
   *
   * @param allowsUnconfirmed - If false, a leader that has other voters returns nothing.
   */
  readonly peekRead: (allowsUnconfirmed: boolean) => LeaderRead | undefined;
  readonly isLeaderInTerm: (term: Term) => boolean;
  /** Stops delaying the forward step of this node's wall clock, up to `untilMs` (milliseconds since the Unix epoch). */
  readonly acceptClockStep: (untilMs: number) => void;
  /**
   * Reports that the state machine has synced all entries through `index` to disk. Only those entries may be compacted.
   */
  readonly stateSynced: (index: LogIndex) => void;
  readonly status: () => NodeStatus;
  /** Returns whether this node is the leader. Unlike `status`, it builds nothing. */
  readonly isLeader: () => boolean;
  /**
   * Returns the reason why this node was taken out of service after a disk rollback, or undefined if it was not. Such a
   * node does not vote, acknowledge entries or respond.
   */
  readonly quarantine: () => string | undefined;
  /** Returns this node's status in the cluster. Only a `member` may become leader. */
  readonly membershipStatus: () => MembershipStatus;
  /**
   * Returns the number of forced recoveries in this node's membership. A recovery counts once the node has been
   * unsealed in it, so that a recovered disk without the keys turns no client away from the cluster.
   */
  readonly epoch: () => number;
  /** Returns the monotonic time of the last heartbeat from a leader, or undefined if this process has received none. */
  readonly leaderContactMs: () => number | undefined;
  /** Makes the node neither vote nor accept entries while `condition` holds. It is called for each Raft message. */
  readonly stopReplicationWhile: (condition: () => boolean) => void;
  /**
   * Changes the membership, from any node. Calls `done` once with the new membership index, `refused` (no effect) or
   * `unknown` (the response was lost; read the membership to find out).
   *
   * @throws {LockstepError} `invalid-input` if there are too many steps or a field is too long.
   */
  readonly changeMembership: (request: MembershipRequest, done: (outcome: MembershipOutcome) => void) => void;
  /**
   * Transfers leadership to `to`, or to the most up-to-date voter. Calls `done` once, when the transfer completes or
   * fails.
   */
  readonly requestLeaderTransfer: (to: NodeId | undefined, done: (outcome: LeaderTransferOutcome) => void) => void;
  /** Fetches the leader's view of the members, which is the input to `planMembershipChange`. */
  readonly members: (done: (outcome: MembersQueryOutcome) => void) => void;
  /** Returns how far a member's log trails the commit index of `view`. The time is measured on this node. */
  readonly measureLag: (view: LeaderClusterView, node: NodeId) => ReplicationLag;
  /** Fetches the leader's autopilot state. Refused if the leader has no autopilot or cannot read its configuration. */
  readonly autopilot: (done: (outcome: AutopilotQueryOutcome) => void) => void;
  /**
   * Sends an opaque request, encrypted in transit, to the application layer on the leader, which may be this node.
   * Calls `done` once with the response, `refused` (not delivered) or `unknown` (the response was lost).
   */
  readonly callLeaderHost: (request: Uint8Array, done: (outcome: AppLayerRequestOutcome) => void) => void;
  /**
   * Like `callLeaderHost`, but sends the request to any other member. A sealed member refuses it.
   */
  readonly callMember: (request: AppLayerRequestToMember, done: (outcome: AppLayerRequestOutcome) => void) => void;
  /**
   * Removes every log entry that the state machine has synced to disk. Lagging followers will then need a snapshot.
   * Intended for operators and tests.
   */
  readonly compactNow: () => LogIndex;
  /** Starts replacing a corrupt state with a peer's snapshot, through `installSnapshot`. */
  readonly refetchState: () => void;
  readonly close: () => Promise<void>;
}

/** An opaque request to the application layer on another member. */
export interface AppLayerRequestToMember {
  readonly to: NodeId;
  readonly data: Uint8Array;
  /** Time after which the outcome is `unknown`. */
  readonly timeoutMs: number;
  /**
   * Does not use the cluster's keys, so either node may be sealed.
   * Whoever has a member's disk can read and forge the request and its response.
   */
  readonly isTlsOnly?: boolean;
}

export interface ProposeOptions {
  readonly allowedWhenDiskFull: boolean;
  readonly onlyInTerm?: Term | undefined;
}

export type ProposeOutcome =
  | { readonly kind: 'appended'; readonly index: LogIndex; readonly term: Term; readonly ordinal: number }
  | { readonly kind: 'refused'; readonly reason: RequestRefusalReason }
  | { readonly kind: 'unknown' };

export type ReadOutcome =
  | { readonly kind: 'confirmed'; readonly index: LogIndex; readonly timeMs: number; readonly stepMs?: number }
  | { readonly kind: 'refused'; readonly reason: RequestRefusalReason };

/** The time at which a leader has read its own state. See `Consensus.readIndex` for `timeMs` and `stepMs`. */
export interface LeaderRead {
  readonly timeMs: number;
  readonly stepMs?: number;
  /**
   * The leader's term. The state included every acknowledged write if an entry that is appended later in this term
   * commits, or a later `readIndex` is confirmed in it. Undefined if the leader is the only voter, and needs neither.
   */
  readonly unconfirmedTerm: Term | undefined;
}

/**
 * A request to change the membership. A change with several steps uses joint consensus. A learner must catch up before
 * it can become a voter. If the change removes the leader, leadership is transferred first.
 */
export interface MembershipRequest extends RequestedMembershipChange {
  /** Expected membership index (compare-and-set). A mismatch is refused with `membership-index-mismatch`. */
  readonly ifMembershipIndex?: LogIndex;
  /** Minimum number of remaining voters. A violation is refused with `voters-min`. Defaults to 1. */
  readonly votersMin?: number;
}

export type MembershipOutcome =
  | { readonly kind: 'changed'; readonly index: LogIndex }
  | { readonly kind: 'refused'; readonly reason: LeaderRefusalReason; readonly text: string }
  | { readonly kind: 'unknown' };

export type LeaderTransferOutcome =
  | { readonly kind: 'transferred'; readonly to: NodeId }
  | { readonly kind: 'refused'; readonly reason: LeaderRefusalReason; readonly text: string }
  | { readonly kind: 'unknown' };

export type MembersQueryOutcome =
  | { readonly kind: 'members'; readonly view: LeaderClusterView }
  | { readonly kind: 'refused'; readonly reason: LeaderRefusalReason; readonly text: string };

export type AppLayerRequestOutcome =
  | { readonly kind: 'host'; readonly data: Uint8Array }
  | { readonly kind: 'refused'; readonly reason: LeaderRefusalReason; readonly text: string }
  | { readonly kind: 'unknown' };

export type AutopilotQueryOutcome =
  | { readonly kind: 'autopilot'; readonly view: LeaderClusterView; readonly condition: AutopilotReport }
  | { readonly kind: 'refused'; readonly reason: LeaderRefusalReason; readonly text: string };

export interface CommittedEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/** Encrypts an entry's transactions and binds them to its index and term. Only an unsealed leader uses it. */
export interface EntryEncoder {
  readonly encode: (
    position: { readonly index: LogIndex; readonly term: Term },
    timeMs: number,
    transactions: readonly Uint8Array[],
  ) => Uint8Array;
}

/**
 * Encrypts and authenticates peer messages with the cluster keys. TLS alone is insufficient, because an attacker who
 * steals a node's disk obtains its TLS key.
 */
export interface PeerMessageCipher {
  /**
   * Encrypts a message. `position` is the AEAD associated data, and `open` must receive the same value. Pass `first` to
   * encrypt with the oldest key, which even a member that has missed key rotations holds.
   */
  readonly seal: (position: Uint8Array, plaintext: Uint8Array, keyVersion?: 'first') => Uint8Array;
  /** Decrypts a message with `position` as associated data. Returns undefined if authentication fails. */
  readonly open: (position: Uint8Array, sealed: Uint8Array) => Uint8Array | undefined;
  /** Computes a MAC that is the same on every unsealed member, including one that has missed key rotations. */
  readonly mac: (message: Uint8Array) => Uint8Array;
}

/** The peer that will download a snapshot. */
export interface SnapshotRecipient {
  readonly node: NodeId;
}

/** A snapshot that a peer can download. It uses resources until it is closed. */
export interface OpenSnapshot {
  readonly id: string;
  readonly index: LogIndex;
  /** Returns false once the snapshot is closed. The state machine must close it by itself if its reader stalls. */
  readonly isOpen: () => boolean;
  readonly close: () => void;
}

/** The replicated state machine. The driver calls its methods one at a time, and they must not throw. */
export interface StateMachine {
  /** Returns the entry encoder, or undefined while sealed. A sealed node cannot append client transactions. */
  readonly encoder: () => EntryEncoder | undefined;
  /**
   * Returns the cipher for peer messages, or undefined while sealed. A sealed node cannot send or serve requests that
   * need the cluster keys.
   */
  readonly memberSealer: () => PeerMessageCipher | undefined;
  /**
   * Returns whether a `transactions` entry was encrypted with the cluster keys for its index and term. Called only
   * while unsealed.
   */
  readonly isAuthentic: (entry: CommittedEntry) => boolean;
  /**
   * Returns whether an unencrypted log entry initializes a new cluster. No encryption keys exist at that point, so any
   * member may propose it.
   */
  readonly isBootstrapEntry: (control: Uint8Array) => boolean;
  /** Returns the timestamp of the last applied entry, so that a new leader never issues an earlier one. */
  readonly lastTimeMs: () => number;
  /** Returns how far log timestamps are meant to be ahead of the wall clocks, in milliseconds. Defaults to 0. */
  readonly timeOffsetMs?: () => number;
  /**
   * Applies committed, locally durable entries, in order and once per process. Returns false while sealed; the driver
   * then retries after `resumeApply`. To yield to the event loop, it returns the number of entries that it has
   * completed, which may be 0. The driver offers the others again in its next iteration.
   */
  readonly apply: (entries: readonly CommittedEntry[]) => boolean | { readonly appliedCount: number };
  /**
   * Handles a committed control entry (an unencrypted cluster-level operation), even while sealed. `apply` receives the
   * same entry later. Entries may repeat after a restart, so the implementation must track its own position.
   */
  readonly control: (entry: CommittedEntry) => void;
  /** Returns the applied index stored in the state database at startup. */
  readonly appliedIndex: () => LogIndex;
  /** Opens a snapshot for one peer, at the applied index or later. Yields undefined on failure. */
  readonly takeSnapshot: (reader: SnapshotRecipient, done: (snapshot: OpenSnapshot | undefined) => void) => void;
  /** Reads a chunk of an open snapshot, or yields undefined if it is closed. See `SnapshotSource` for `total`. */
  readonly readSnapshot: (
    at: { readonly id: string; readonly offset: number; readonly bytesMax: number },
    done: (chunk: { readonly data: Uint8Array; readonly total: number } | undefined) => void,
  ) => void;
  /** Stores a chunk of a peer's snapshot. `receivedBytes` returns the offset at which to resume. */
  readonly receiveSnapshot: (
    at: { readonly id: string; readonly offset: number; readonly data: Uint8Array; readonly total: number },
    done: (ok: boolean) => void,
  ) => void;
  readonly receivedBytes: (id: string) => number;
  /**
   * Verifies a received snapshot, durably installs it and calls `done(true)`. The old state serves requests until then.
   * A corrupt state may be replaced by an older snapshot; otherwise the snapshot is always newer.
   */
  readonly installSnapshot: (meta: SnapshotMeta, done: (ok: boolean) => void) => void;
  /**
   * Returns the metadata of the last installed snapshot. The state machine must store it atomically with the snapshot,
   * because crash recovery depends on it. Without this method, the node refuses all snapshots.
   */
  readonly installedSnapshot?: () => SnapshotMeta | undefined;
  /**
   * Returns whether the state is corrupt. A corrupt state applies no entries until `installSnapshot` or a restore
   * replaces it.
   */
  readonly isCorrupt?: () => boolean;
  /** Returns the side of a snapshot transfer that recently failed for lack of disk space. Peers are notified. */
  readonly spaceShortage?: () => SnapshotSpaceShortage | undefined;
  /** Returns the fact version that every member must support, or 0 if it is unknown. */
  readonly neededVersion?: () => number;
  /** Returns the state digest at a recent index, for comparison between nodes. Called for each status report. */
  readonly checkpoint?: () => StateDigestAtIndex | undefined;
  /** Returns the state digest at `index`, or undefined if it is unavailable. */
  readonly digestAt?: (index: number) => Uint8Array | undefined;
  /**
   * Called when a peer's digest differs at the same index. If `isOutvoted`, a majority agrees with the peer, and the
   * local state must be replaced (`Consensus.refetchState`). Otherwise either state may be wrong.
   */
  readonly onDigestMismatch?: (mismatch: {
    readonly index: number;
    readonly node: NodeId;
    readonly isOutvoted: boolean;
  }) => void;
}

export interface NodeStatus {
  readonly raft: RaftStatus;
  /** Recent status reports of all members, including this node. */
  readonly reports: ReadonlyMap<NodeId, MemberStatusReport>;
  readonly id: NodeId;
  /** Member records of the locally applied membership. */
  readonly members: readonly Member[];
  readonly membership: Membership;
  readonly membershipStatus: MembershipStatus;
  readonly log: LogStoreStats;
  readonly proposalsWaiting: number;
  readonly electionsStarted: number;
  readonly committedEntries: number;
  readonly appliedIndex: LogIndex;
}
