import type { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { Message, MemberList, SnapshotMeta } from '../raft/types.ts';
import type { LeaderResponse, LeaderRequest } from './leader-messages.ts';
import type { NodeStatusReport } from './node-report.ts';

export type AppendMessage = Extract<Message, { type: 'append' }>;

/** A message between nodes: a Raft message, or a request or response of the driver. */
export type PeerMessage =
  | { readonly kind: 'raft'; readonly message: Message }
  /** Forwards transactions to the leader. The sender chooses `id`. */
  | {
      readonly kind: 'propose';
      readonly from: NodeId;
      readonly id: number;
      readonly transactions: readonly Uint8Array[];
    }
  /**
   * Response to `propose`. On success, it identifies the log entry that holds the transactions. `firstOrdinal` is the
   * position of the first forwarded transaction within that entry.
   */
  | {
      readonly kind: 'proposed';
      readonly id: number;
      readonly outcome:
        | { readonly kind: 'appended'; readonly index: number; readonly term: number; readonly firstOrdinal: number }
        | { readonly kind: 'refused'; readonly reason: RequestRefusalReason };
    }
  /** `term` is the sender's term. */
  | { readonly kind: 'read-index'; readonly from: NodeId; readonly id: number; readonly term: Term }
  | {
      readonly kind: 'read-index-reply';
      readonly id: number;
      readonly outcome:
        | { readonly kind: 'confirmed'; readonly index: number; readonly timeMs: number; readonly stepMs?: number }
        | { readonly kind: 'refused'; readonly reason: RequestRefusalReason };
    }
  /** The leader's request for a voter's wall clock. */
  | { readonly kind: 'clock-request'; readonly from: NodeId; readonly id: number }
  /** `stepMs` is the forward step that the voter delays, which `wallMs` omits. */
  | {
      readonly kind: 'clock';
      readonly from: NodeId;
      readonly id: number;
      readonly wallMs: number;
      readonly stepMs?: number;
    }
  | { readonly kind: 'report'; readonly from: NodeId; readonly report: NodeStatusReport }
  /**
   * Notifies the receiver that its disk was rolled back: its term or log is now behind the values that it reported
   * earlier.
   */
  | { readonly kind: 'rolled-back'; readonly from: NodeId; readonly term: number; readonly floor: number }
  /** Notifies the receiver that it is ignored because its software is too old for the cluster's fact version. */
  | { readonly kind: 'outdated'; readonly from: NodeId; readonly needed: number }
  /** Announces the current members to a node whose log is behind. */
  | { readonly kind: 'member-list'; readonly from: NodeId; readonly memberList: MemberList }
  /** Forwards an administrative request to the leader. The sender chooses `id`. */
  | { readonly kind: 'leader-request'; readonly from: NodeId; readonly id: number; readonly ask: LeaderRequest }
  /**
   * A message encrypted with the cluster keys. `sequence` is a counter for replay protection. The message's kind
   * (`about`) and `id` are unencrypted, so that the receiver can return an error even if decryption fails.
   */
  | {
      readonly kind: 'sealed';
      readonly from: NodeId;
      readonly sequence: number;
      /**
       * Kind of the encrypted message. A `key-proof` has no content: it only proves that the sender has the cluster
       * keys.
       */
      readonly about: EncryptablePeerMessage['kind'] | 'key-proof';
      readonly id: number;
      readonly sealed: Uint8Array;
    }
  | { readonly kind: 'leader-response'; readonly id: number; readonly answer: LeaderResponse }
  /** Requests a snapshot at `minIndex` or later to replace the sender's corrupt state. */
  | { readonly kind: 'state-request'; readonly from: NodeId; readonly minIndex: LogIndex }
  /** Offers a snapshot to pull from the sender. `meta` is undefined if none is available. */
  | { readonly kind: 'state-offer'; readonly from: NodeId; readonly meta: SnapshotMeta | undefined };

/**
 * Peer messages that are normally encrypted with the cluster keys. Error responses and the request that initializes the
 * cluster are sent without this encryption.
 */
export type EncryptablePeerMessage = Extract<
  PeerMessage,
  { kind: 'propose' | 'leader-request' | 'proposed' | 'read-index-reply' | 'leader-response' | 'rolled-back' }
>;

export type RequestRefusalReason = 'no-leader' | 'sealed' | 'busy' | 'too-large' | 'disk-full';

/**
 * Transport to the other nodes. `send` never throws or blocks, but may drop messages. After `onDisconnected`, the
 * outcome of any unanswered proposal is unknown.
 */
export interface PeerTransport {
  readonly send: (to: NodeId, messages: readonly PeerMessage[]) => void;
  /** Replaces the set of peers. Nodes in `removedNodes` are notified of their removal when they connect. */
  readonly setPeers: (peers: readonly PeerAddress[], removedNodes?: RemovedNodes) => void;
  readonly close: () => Promise<void>;
}

export interface PeerEvents {
  /** Returns the messages to send first on a new stream. */
  readonly greeting?: (to: NodeId) => readonly PeerMessage[];
  readonly onMessages: (from: NodeId, messages: readonly PeerMessage[]) => void;
  /** Called when a stream breaks. Unanswered messages may or may not have arrived. */
  readonly onDisconnected: (from: NodeId) => void;
  /** Called when a peer presents its incarnation. */
  readonly onIncarnation?: (node: NodeId, incarnation: number) => void;
  /** Called when a peer rejects this node as removed or as having a different disk. */
  readonly onRefused?: (by: NodeId, refusal: RejectionByPeer, proof: Uint8Array | undefined) => void;
  /** Returns the MAC that authenticates this node's refusal of a connection, or undefined if it cannot compute one. */
  readonly proveRefusal?: (to: NodeId, refusal: RejectionByPeer) => Uint8Array | undefined;
  /** Returns the proof that this node presents to any client of its peer port. */
  readonly getEpochProof?: () => EpochProof | undefined;
  /** Called with the unverified proof of the server at a peer's address, after a connection to that peer has failed. */
  readonly onEpochProof?: (at: NodeId, proof: EpochProof) => void;
}

/** Proves that a forced recovery has started `epoch` in this cluster. It is not a secret. */
export interface EpochProof {
  readonly epoch: number;
  /** A MAC of the cluster ID and the epoch under the cluster's keys, in hex. */
  readonly mac: string;
}

export interface PeerAddress {
  readonly node: NodeId;
  /** Address in `host:port` form. */
  readonly address: string;
  /** SHA-256 hash of the peer's TLS public key (see `computeKeyPin`). Required to connect. */
  readonly pin?: string;
  /** Expected incarnation, if known. A peer that presents a different one is refused. */
  readonly incarnation?: number;
}

/** Nodes removed from the cluster, as of log index `index`. `epoch` is the number of forced recoveries so far. */
export interface RemovedNodes {
  readonly epoch: number;
  readonly index: number;
  readonly removed: readonly { readonly node: NodeId; readonly pin: string }[];
}

/** A peer's claim that this node was removed or that its disk was replaced. */
export type RejectionByPeer =
  | { readonly kind: 'removed'; readonly epoch: number; readonly index: number }
  /** The node's disk was replaced. `incarnation` is the refused one. */
  | { readonly kind: 'other-disk'; readonly incarnation: number };
