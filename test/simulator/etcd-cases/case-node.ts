import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { type RaftState, createRaftState } from '@lockstep/core/raft/core';
import { defaultRaftLimits } from '@lockstep/core/raft/limits';
import { decodeMembershipChange, encodeMembershipChange } from '@lockstep/core/raft/membership-codec';
import { Raft } from '@lockstep/core/raft/raft';
import { appendAsLeader, getProposalDropReason } from '@lockstep/core/raft/replication';
import type {
  Entry,
  HardState,
  Membership,
  MembershipChange,
  Message,
  PersistBatch,
  ProposeResult,
  SnapshotMeta,
} from '@lockstep/core/raft/types';
import { createCaseFileError } from './arguments.ts';
import * as text from './observation.ts';

export interface EtcdTestNodeOptions {
  readonly id: number;
  /** The node's initial snapshot; index 0 for an empty node. */
  readonly snapshot: SnapshotMeta;
  readonly isAsync: boolean;
  readonly preVote: boolean;
  readonly checkQuorum: boolean;
  readonly stepDownOnRemoval: boolean;
  readonly inflightMax: number;
  /** Maximum size of the committed entries in one Ready, in etcd's encoding. At least one entry is always returned. */
  readonly committedBytesMax: number;
  /** Disables validation of proposed membership changes. Invalid changes become no-ops when applied. */
  readonly isChangeUnchecked: boolean;
  /** Emulates etcd's lease-based read mode. Its only effect in these tests is that `forgetLeader` does nothing. */
  readonly isLeaseBased: boolean;
}

/** A request that a follower forwards to the leader. Unlike etcd, our Raft core leaves forwarding to the caller. */
export type ForwardedProposal =
  | { readonly kind: 'propose'; readonly data: Uint8Array }
  | { readonly kind: 'change'; readonly change: MembershipChange }
  | { readonly kind: 'transfer'; readonly transferee: number };

/** A message in transit between nodes, or a response from a node's asynchronous storage. */
export type MessageEnvelope =
  | { readonly kind: 'raft'; readonly to: number; readonly message: Message }
  | { readonly kind: 'request'; readonly to: number; readonly request: ForwardedProposal }
  | { readonly kind: 'persisted'; readonly to: number; readonly term: number; readonly sequence: number }
  | { readonly kind: 'applied'; readonly to: number; readonly index: LogIndex; readonly bytes: number };

/** etcd's error message for a dropped proposal. */
export const proposalDroppedMessage = 'raft proposal dropped';

interface AppendWork {
  readonly batches: readonly PersistBatch[];
  readonly replies: readonly Message[];
  /** The term in which the write was requested. */
  readonly term: number;
}

/** Raft output that the test has not processed yet. Equivalent to one `Ready` struct in etcd. */
interface PendingReady {
  readonly batches: PersistBatch[];
  readonly replies: Message[];
  readonly messages: MessageEnvelope[];
}

function createPendingReady(): PendingReady {
  return { batches: [], replies: [], messages: [] };
}

/** Emulates etcd's test node: a Raft core with in-memory storage and state machine, driven one Ready at a time. */
export class EtcdTestNode {
  readonly raft: Raft;
  readonly core: RaftState;
  readonly options: EtcdTestNodeOptions;
  observation: text.NodeStateChanges = text.createEmptyStateChanges();
  stored: Entry[] = [];
  readonly appendWork: AppendWork[] = [];
  readonly applyWork: (readonly Entry[])[] = [];
  /** Snapshot of the state machine at the last applied entry. */
  snapshot: SnapshotMeta;
  #firstStored: LogIndex;
  #pending: PendingReady = createPendingReady();
  #committed: Entry[] = [];
  /** Size of the entries currently being applied, in etcd's encoding. */
  #applyingBytes = 0;
  /** True if further committed entries are withheld until some outstanding ones have been applied. */
  #isApplyPaused = false;
  #softState: string;
  #hardState: string;

  constructor(options: EtcdTestNodeOptions) {
    const { snapshot } = options;
    const hardState: HardState = { term: Term(0), vote: NodeId(0), commit: snapshot.index };
    const settings = {
      id: NodeId(options.id),
      electionTicks: 3,
      heartbeatTicks: 1,
      random: () => 0,
      hardState,
      snapshot,
      membership: snapshot.membership,
      applied: snapshot.index,
      stored: { lastIndex: snapshot.index, termRuns: [], tail: [] },
      limits: { ...defaultRaftLimits, inflightMessagesMax: options.inflightMax },
      preVote: options.preVote,
      checkQuorum: options.checkQuorum,
      stepDownOnRemoval: options.stepDownOnRemoval,
    };
    this.options = options;
    this.core = createRaftState(settings);
    this.raft = new Raft(settings, this.core);
    this.snapshot = snapshot;
    this.#firstStored = LogIndex(snapshot.index + 1);
    this.#softState = this.#formatSoftState();
    this.#hardState = text.formatHardState(hardState);
  }

  get id(): number {
    return this.options.id;
  }

  /** Moves all pending output of the Raft core (writes, messages and committed entries) into this node's queues. */
  drainReady(): void {
    while (this.raft.hasReady()) {
      const ready = this.raft.ready();
      if (ready.persist !== undefined) this.#pending.batches.push(ready.persist);
      const installed = ready.persist?.snapshot;
      if (installed !== undefined) this.#recordConfiguration(installed.membership);
      this.#pending.messages.push(...ready.messages.map(toMessageEnvelope));
      this.#pending.replies.push(...ready.messagesAfterPersist);
      this.#committed.push(...ready.committed);
      for (const { to } of ready.snapshotsWanted) this.raft.snapshotOffered(to, this.snapshot);
      for (const { id } of ready.fetches) throw new Error(`unexpected fetch ${id}: all entries should be in memory`);
    }
  }

  get hasReady(): boolean {
    this.drainReady();
    const { batches, replies, messages } = this.#pending;
    const hasChanges = this.#softState !== this.#formatSoftState() || batches.length > 0;
    return (
      hasChanges || replies.length > 0 || messages.length > 0 || (this.#committed.length > 0 && !this.#isApplyPaused)
    );
  }

  /** Handles all pending work as one Ready and returns the messages to send. */
  handleReady(): readonly MessageEnvelope[] {
    this.drainReady();
    const pending = this.#takePending();
    // Read the commit index before persisting, which may advance it. Newly committed entries must wait for the next
    // `Ready`.
    const commit = this.raft.commit;
    if (this.options.isAsync) {
      if (pending.batches.length > 0 || pending.replies.length > 0)
        this.appendWork.push({ ...pending, term: this.raft.term });
      const committed = this.#takeCommitted(commit);
      if (committed.length > 0) this.applyWork.push(committed);
      return pending.messages;
    }
    for (const batch of pending.batches) this.write(batch);
    for (const entry of this.#takeCommitted(commit)) this.apply(entry);
    const sequence = pending.batches.at(-1)?.sequence;
    if (sequence !== undefined) this.raft.persisted(sequence);
    this.drainReady();
    for (const entry of this.#takeCommitted(commit)) this.apply(entry);
    this.applied(this.snapshot.index, this.#applyingBytes);
    this.drainReady();
    return [...pending.messages, ...pending.replies.map(toMessageEnvelope)];
  }

  /**
   * Handles a request as etcd does: a leader accepts it, a follower forwards it, and a node without a leader drops it.
   * Returns the output line, if any.
   */
  request(request: ForwardedProposal): string | undefined {
    if (this.raft.role === 'leader') return this.#handleAsLeader(request);
    if (this.raft.role === 'follower' && this.raft.leader !== 0) {
      this.#pending.messages.push({ kind: 'request', to: this.raft.leader, request });
      return undefined;
    }
    return request.kind === 'transfer' ? undefined : proposalDroppedMessage;
  }

  forgetLeader(): void {
    if (!this.options.isLeaseBased) this.raft.forgetLeader();
  }

  /**
   * Tells the Raft core that writes up to `sequence` are durable. As in etcd, does nothing if the writes were requested
   * in an earlier term.
   */
  persisted({ term, sequence }: { readonly term: number; readonly sequence: number }): void {
    if (term >= this.raft.term) this.raft.persisted(sequence);
  }

  applied(index: LogIndex, bytes: number): void {
    this.#applyingBytes -= bytes;
    this.#isApplyPaused = this.#applyingBytes >= this.options.committedBytesMax;
    this.raft.appliedTo(index);
  }

  write(batch: PersistBatch): void {
    if (batch.snapshot !== undefined) {
      this.stored = [];
      this.snapshot = batch.snapshot;
      this.#firstStored = LogIndex(batch.snapshot.index + 1);
    }
    const { truncateFrom } = batch;
    if (truncateFrom !== undefined) this.stored = this.stored.filter((entry) => entry.index < truncateFrom);
    this.stored.push(...batch.entries);
  }

  apply(entry: Entry): void {
    let { membership } = this.snapshot;
    if (entry.type === 'membership') {
      membership = this.raft.applyMembership(decodeMembershipChange(entry.data), entry.index);
      this.#recordConfiguration(membership);
    }
    this.snapshot = { id: '', index: entry.index, term: entry.term, membership };
  }

  /**
   * Applies a batch of entries in asynchronous storage mode. Returns the last applied index and the batch size in
   * bytes.
   */
  applyAll(entries: readonly Entry[]): { readonly index: LogIndex; readonly bytes: number } {
    let bytes = 0;
    for (const entry of entries) {
      this.apply(entry);
      bytes += text.getEtcdEntrySize(entry);
    }
    return { index: this.snapshot.index, bytes };
  }

  /** Discards the log up to and including `index`. */
  compact(index: LogIndex): void {
    const entry = this.stored.find((stored) => stored.index === index);
    if (entry === undefined) throw createCaseFileError(`there is no entry ${index} to compact at`);
    this.stored = this.stored.filter((stored) => stored.index > index);
    this.#firstStored = LogIndex(index + 1);
    this.raft.compacted({ ...this.snapshot, index, term: entry.term });
  }

  logLines(): readonly string[] {
    if (this.stored.length > 0) return this.stored.map(text.formatEntry);
    return [`log is empty: first index=${this.#firstStored}, last index=${this.#firstStored - 1}`];
  }

  #handleAsLeader(request: ForwardedProposal): string | undefined {
    switch (request.kind) {
      case 'propose':
        return formatProposalResult(this.raft.propose([request.data]));
      case 'change':
        return this.#proposeChange(request.change);
      case 'transfer':
        this.raft.transferLeader(NodeId(request.transferee));
        return undefined;
      default:
        return request satisfies never;
    }
  }

  /** Proposes a membership change. If the core rejects it, appends an empty entry instead, as etcd does. */
  #proposeChange(change: MembershipChange): string | undefined {
    if (this.options.isChangeUnchecked) return this.#proposeUnchecked(change);
    const proposed = this.raft.proposeMembership(change);
    if (proposed.kind === 'dropped' && proposed.reason.startsWith('membership-'))
      return formatProposalResult(this.raft.propose([new Uint8Array(0)]));
    return formatProposalResult(proposed);
  }

  #proposeUnchecked(change: MembershipChange): string | undefined {
    if (getProposalDropReason(this.core) !== undefined) return proposalDroppedMessage;
    this.core.pendingMembershipIndex = appendAsLeader(this.core, [encodeMembershipChange(change)], 'membership');
    return undefined;
  }

  #takePending(): PendingReady {
    const pending = this.#pending;
    this.#pending = createPendingReady();
    const soft = this.#formatSoftState();
    if (soft !== this.#softState) this.observation.softState = soft;
    this.#softState = soft;
    for (const { hardState, entries, snapshot } of pending.batches) {
      if (hardState !== undefined) {
        this.#hardState = text.formatHardState(hardState);
        this.observation.hardState = this.#hardState;
      }
      this.observation.entries.push(...entries.map(text.formatEntry));
      if (snapshot !== undefined) this.observation.snapshot = text.formatSnapshot(snapshot);
    }
    return pending;
  }

  #takeCommitted(until: LogIndex): readonly Entry[] {
    if (this.#isApplyPaused) return [];
    let count = 0;
    for (const entry of this.#committed) {
      const bytes = text.getEtcdEntrySize(entry);
      const isFull = this.#applyingBytes > 0 && this.#applyingBytes + bytes > this.options.committedBytesMax;
      if (isFull || entry.index > until) break;
      this.#applyingBytes += bytes;
      count += 1;
    }
    const taken = this.#committed.splice(0, count);
    this.#isApplyPaused =
      this.#applyingBytes >= this.options.committedBytesMax || (count > 0 && this.#committed.length > 0);
    this.observation.committed.push(...taken.map(text.formatEntry));
    return taken;
  }

  #recordConfiguration(membership: Membership): void {
    this.observation.configurations.push(text.formatMembership(membership));
  }

  #formatSoftState(): string {
    return `Lead:${this.raft.leader} State:${text.formatRole(this.raft.role)}`;
  }
}

/** Wraps a message for delivery. Strips the commit index from vote replies, because etcd does not send it. */
export function toMessageEnvelope(message: Message): MessageEnvelope {
  const { to } = message;
  if (message.type !== 'vote-reply' && message.type !== 'pre-vote-reply') return { kind: 'raft', to, message };
  const { type, from, term, rejected } = message;
  return { kind: 'raft', to, message: { type, from, to, term, rejected } };
}

function formatProposalResult(proposed: ProposeResult): string | undefined {
  return proposed.kind === 'dropped' ? proposalDroppedMessage : undefined;
}
