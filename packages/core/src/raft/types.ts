import type { LogIndex, NodeId, Term } from '@lockstep/contract/ids';

/**
 * Type of a log entry.
 *
 * - `noop`: the first entry of a leader's term.
 * - `transactions`: an encrypted batch of transactions.
 * - `membership`: a `MembershipChange`.
 * - `control`: state machine data that needs no barrier key (keyring, seal configuration).
 */
export type EntryType = 'noop' | 'transactions' | 'membership' | 'control';

/** A Raft log entry. `data` is opaque to Raft and is passed from the network to the store without copying. */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/** The state, other than the log, that must survive a restart (Raft §5.2, figure 2). */
export interface HardState {
  readonly term: Term;
  /** The candidate that this node voted for in `term`; 0 if none. */
  readonly vote: NodeId;
  readonly commit: LogIndex;
}

/** A cluster configuration, like etcd's `ConfState`. `votersOutgoing` is non-empty only in a joint configuration. */
export interface Membership {
  readonly voters: readonly NodeId[];
  readonly votersOutgoing: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly learnersNext: readonly NodeId[];
  readonly autoLeave: boolean;
  /** The members' names, addresses and TLS key hashes. Absent if none were recorded, as in etcd's test cases. */
  readonly memberList?: MemberList;
}

/** A member's identity and addresses. Unknown strings are empty, and an unknown incarnation is 0. */
export interface Member {
  readonly node: NodeId;
  readonly name: string;
  /** Address (host:port) for connections from other nodes. */
  readonly peerAddress: string;
  /** URL of the member's HTTP listener. */
  readonly apiAddress: string;
  /** Address (host:port) of the member's gRPC listener. */
  readonly grpcAddress: string;
  /** Hex SHA-256 hash of the public key (SubjectPublicKeyInfo) that the member must present on peer connections. */
  readonly pin: string;
  /**
   * Random number generated when the member's disk was formatted. It never changes once recorded: a different value
   * means that the disk was lost and the node must not vote.
   */
  readonly incarnation: number;
  /** The member's region. Absent until the leader has recorded it from the member's status report. */
  readonly region?: string;
}

/** Names the region that has the voters. Without a primary, the members of all regions may vote. */
export interface PrimaryRegionRecord {
  readonly primaryRegion?: string | undefined;
  /** The target of a switch that is in progress. */
  readonly nextPrimaryRegion?: string | undefined;
}

/** A record of a removed member. Its ID cannot be reused, so the node must rejoin under a new one. */
export interface RemovedMember {
  readonly node: NodeId;
  /** Hash of the node's public key. It authenticates the removed node, so that a peer can notify it of its removal. */
  readonly pin: string;
}

/** The identities and addresses of a cluster's members, derived deterministically from the log. */
export interface MemberList extends PrimaryRegionRecord {
  /**
   * Log index of the last membership change. It is the same on every node and serves as the version for
   * compare-and-set.
   */
  readonly index: LogIndex;
  /** Number of forced recoveries from quorum loss. Nodes from an earlier epoch are rejected. */
  readonly epoch: number;
  /** Current members, sorted by ID. */
  readonly members: readonly Member[];
  /** Removed members, most recent first. */
  readonly removed: readonly RemovedMember[];
}

export type MembershipStep =
  | { readonly kind: 'add-voter'; readonly node: NodeId }
  | { readonly kind: 'add-learner'; readonly node: NodeId }
  | { readonly kind: 'remove'; readonly node: NodeId }
  | { readonly kind: 'update'; readonly node: NodeId };

/**
 * The payload of a `membership` log entry. An empty `steps` list ends the joint configuration. `context` holds the
 * encoded details of added or updated members, and any new primary region (see `encodeMembers`).
 */
export interface MembershipChange {
  readonly transition: 'auto' | 'joint-implicit' | 'joint-explicit';
  readonly steps: readonly MembershipStep[];
  readonly context: Uint8Array;
}

/** Describes a snapshot without its contents. `id` identifies the stored contents and may be empty in tests. */
export interface SnapshotMeta {
  readonly id: string;
  readonly index: LogIndex;
  readonly term: Term;
  readonly membership: Membership;
}

/**
 * The sender's commit index and that entry's term. All vote replies carry them, including rejections and replies from
 * learners.
 *
 * The hint lets a candidate learn that a node's removal has committed. Otherwise the candidate could wait forever for
 * the removed node's vote.
 */
export interface CommitIndexHint {
  readonly commit?: LogIndex;
  readonly commitTerm?: Term;
}

/**
 * A message between Raft nodes. `term` is the sender's term, except in pre-vote requests and grants, which carry the
 * proposed term.
 */
export type Message = { readonly from: NodeId; readonly to: NodeId; readonly term: Term } & (
  | { readonly type: 'pre-vote'; readonly lastIndex: LogIndex; readonly lastTerm: Term; readonly transfer: boolean }
  | ({ readonly type: 'pre-vote-reply'; readonly rejected: boolean } & CommitIndexHint)
  | { readonly type: 'vote'; readonly lastIndex: LogIndex; readonly lastTerm: Term; readonly transfer: boolean }
  | ({ readonly type: 'vote-reply'; readonly rejected: boolean } & CommitIndexHint)
  | {
      readonly type: 'append';
      readonly prevIndex: LogIndex;
      readonly prevTerm: Term;
      readonly commit: LogIndex;
      readonly entries: readonly Entry[];
    }
  | {
      readonly type: 'append-reply';
      /** The last matching index or, if `rejected` is true, the `prevIndex` of the rejected append. */
      readonly index: LogIndex;
      readonly rejected: boolean;
      readonly hintIndex: LogIndex;
      readonly hintTerm: Term;
    }
  /**
   * `commit` is capped at the recipient's match index. `readPosition` is the ReadIndex counter, which increases within
   * the leader's term.
   */
  | { readonly type: 'heartbeat'; readonly commit: LogIndex; readonly readPosition: number }
  | { readonly type: 'heartbeat-reply'; readonly readPosition: number }
  | { readonly type: 'snapshot'; readonly meta: SnapshotMeta }
  | { readonly type: 'timeout-now' }
);

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/**
 * One atomic write to the log store. The store truncates at `truncateFrom`, appends `entries` and saves `hardState`, in
 * that order. If `snapshot` is set, it discards the whole log and restarts after the snapshot.
 */
export interface PersistBatch {
  /** Batch number, incremented by one for each batch since startup. */
  readonly sequence: number;
  readonly hardState: HardState | undefined;
  readonly truncateFrom: LogIndex | undefined;
  readonly entries: readonly Entry[];
  readonly snapshot: SnapshotMeta | undefined;
  /** Whether the write needs an fsync. False if only the commit index changed. */
  readonly mustSync: boolean;
}

export interface ReadIndexResult {
  /** The id that the caller passed to `readIndex`. */
  readonly id: number;
  /** Index that must be applied before the read is served. */
  readonly index: LogIndex;
}

/**
 * A request to read entries from the store, for a lagging peer or for local apply. Pass the result to `entriesFetched`.
 */
export interface EntryFetchRequest {
  readonly id: number;
  readonly to: NodeId;
  /** First index to read. */
  readonly from: LogIndex;
  /** Exclusive upper bound of the indexes to read. */
  readonly until: LogIndex;
  readonly bytesMax: number;
}

/** Pending work returned by `ready()`. The driver processes the fields in the order of their declaration. */
export interface Ready {
  readonly role: Role;
  readonly leader: NodeId;
  readonly term: Term;
  /** Messages that can be sent immediately, before the local fsync (Raft thesis §10.2.1). */
  readonly messages: readonly Message[];
  readonly persist: PersistBatch | undefined;
  /** Messages to send only after `persist`, if present, and all earlier batches are durable. */
  readonly messagesAfterPersist: readonly Message[];
  /** Entries to apply, in order. They are committed and locally durable, and each is returned once. */
  readonly committed: readonly Entry[];
  readonly reads: readonly ReadIndexResult[];
  /**
   * IDs of reads that cannot be confirmed, for example after a change of leader or term. The caller should retry them.
   */
  readonly readsDropped: readonly number[];
  readonly fetches: readonly EntryFetchRequest[];
  /** Peers that need a snapshot at `minIndex` or later. Respond with `snapshotOffered` or `snapshotFailed`. */
  readonly snapshotsWanted: readonly { readonly to: NodeId; readonly minIndex: LogIndex }[];
}

export type ProposeResult =
  | { readonly kind: 'appended'; readonly firstIndex: LogIndex; readonly term: Term }
  | {
      readonly kind: 'dropped';
      readonly reason:
        | 'no-leader'
        | 'transferring'
        | 'uncommitted-limit'
        | 'not-member'
        | 'membership-pending'
        /**
         * The change is invalid for the current membership, for example because it removes the last voter or there is
         * no joint configuration to leave.
         */
        | 'membership-invalid'
        | 'unsupported';
    };

export interface PeerProgress {
  readonly node: NodeId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly isLearner: boolean;
  readonly isPaused: boolean;
  readonly isRecentlyActive: boolean;
  readonly inflightCount: number;
  readonly inflightBytes: number;
}

export interface RaftStatus {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: NodeId;
  readonly leader: NodeId;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly stable: LogIndex;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** Index of the first log entry held in memory. */
  readonly tailFirstIndex: LogIndex;
  readonly tailBytes: number;
  /** Data size of the leader's proposals that have not been applied yet. */
  readonly uncommittedBytes: number;
  /** Number of reads waiting for quorum confirmation. */
  readonly readsWaiting: number;
  readonly membership: Membership;
  /** True on a leader whose log may contain an unapplied membership change from any term. */
  readonly isMembershipPending: boolean;
  readonly progress: readonly PeerProgress[];
}
