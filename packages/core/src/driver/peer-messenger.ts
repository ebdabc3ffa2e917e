import type { NodeId } from '@lockstep/contract/ids';
import type { NodeOptions } from '../node-options.ts';
import type { PeerMessage, PeerTransport } from '../peers/peers.ts';
import type { Raft } from '../raft/raft.ts';
import type { Membership, Message } from '../raft/types.ts';
import type { DiskHealthMonitor } from '../disk/disk-health-monitor.ts';
import { type PeerStatusLookup, EncryptedPeerChannel } from '../proposals/encrypted-channel.ts';
import type { DiskRollbackClaimVerdict } from '../disk/quarantine.ts';
import { dispatchPeerMessage, type PeerMessageHandlers } from './dispatch.ts';
import { ForgedMessageCounter } from './forgery-counter.ts';
import { computeHighestAcceptedRaftTerm, findProtocolViolation } from './validate-raft-message.ts';
import { PeerInbox } from './inbox.ts';
import { PeerOutbox } from './outbox.ts';
import { checkUnauthenticatedLeaderMessage } from './unproven-leader.ts';
import { isAllowedFromUnprovenLearner, mayBeVoter } from './unproven-learner.ts';

export interface PeerMessengerOptions
  extends Pick<NodeOptions, 'id' | 'machine' | 'clock' | 'log' | 'stored' | 'members'> {
  readonly core: () => Raft;
  readonly membership: () => Membership;
  readonly peers: () => PeerTransport;
  readonly receivers: () => PeerMessageHandlers;
  readonly reports: () => PeerStatusLookup & Pick<DiskHealthMonitor, 'getReport'>;
  readonly enter: (run: () => void) => void;
}

/**
 * Sends and receives all messages between nodes. Outgoing messages are batched. In addition to TLS, sensitive messages
 * are encrypted with the cluster's keys.
 */
export class PeerMessenger {
  readonly outbox: PeerOutbox = new PeerOutbox();
  readonly inbox: PeerInbox = new PeerInbox();
  readonly forgeries: ForgedMessageCounter;
  readonly #options: PeerMessengerOptions;
  readonly #sealed: EncryptedPeerChannel;
  readonly #termLimit: number;

  constructor(options: PeerMessengerOptions) {
    this.#options = options;
    this.#termLimit = computeHighestAcceptedRaftTerm(options.stored.hardState.term);
    this.forgeries = new ForgedMessageCounter(options);
    this.#sealed = new EncryptedPeerChannel({
      ...options,
      forgeries: this.forgeries,
      send: (to, messages) => options.peers().send(to, messages),
      deliverLocally: (from, message) => options.enter(() => dispatchPeerMessage(options.receivers(), from, message)),
      onRequestWhileSealed: (requester) => options.receivers().onPeerRequest(requester),
    });
  }

  /**
   * Sends the queued messages. Call once per loop iteration. On a Raft tick, pass `all` to also send every deferred
   * message.
   */
  flush(what: 'urgent' | 'all'): void {
    this.outbox.flush(this.#sealed, what);
  }

  /**
   * Returns the first messages to send on a new peer connection. They prove that this node has the cluster's encryption
   * keys.
   */
  greeting(to: NodeId): readonly PeerMessage[] {
    return this.#sealed.greeting(to);
  }

  receive(from: NodeId, messages: readonly PeerMessage[]): void {
    const accepted = this.#isUnprovenLearner(from)
      ? this.inbox.takeFromUnprovenLearner(from, messages)
      : this.inbox.take(messages);
    if (accepted.length === 0) return;
    this.#options.enter(() => {
      for (const message of accepted) this.#handleMessage(from, message);
    });
  }

  /**
   * Verifies a peer's claim that this node's disk was rolled back to an older copy. An unauthenticated claim is treated
   * as forged if it contradicts an earlier authenticated message from the same peer.
   */
  verifyClaim(claimant: NodeId): DiskRollbackClaimVerdict {
    if (this.hasProvenKeys(claimant)) return 'proven';
    if (!this.#sealed.hasVouched(claimant)) return 'unproven';
    this.forgeries.record(
      'protocol-violation',
      claimant,
      'its rollback claim contradicts its earlier authenticated confirmation',
    );
    return 'refuted';
  }

  /** Returns whether the peer has proven possession of the cluster keys on its current connection. */
  hasProvenKeys(node: NodeId): boolean {
    return this.#sealed.hasProvenKeys(node);
  }

  hasEverProvenKeys(node: NodeId): boolean {
    return this.#sealed.hasEverProvenKeys(node);
  }

  disconnected(node: NodeId): void {
    this.outbox.disconnected(node);
    this.#sealed.disconnected(node);
  }

  #handleMessage(from: NodeId, message: PeerMessage): void {
    const opened = this.#sealed.receive(from, message);
    if (opened === undefined) return;
    if (this.#isUnprovenLearner(from) && !isAllowedFromUnprovenLearner(opened, this.#options.core().term))
      return this.#dropFromUnprovenLearner(from, opened);
    const reason = opened.kind === 'raft' ? this.#findViolation(from, opened.message) : undefined;
    if (reason === undefined) dispatchPeerMessage(this.#options.receivers(), from, opened);
    else this.forgeries.record('protocol-violation', from, reason);
  }

  #isUnprovenLearner(node: NodeId): boolean {
    return node !== this.#options.id && !this.hasProvenKeys(node) && !this.#mayBeVoter(node);
  }

  #mayBeVoter(node: NodeId): boolean {
    const { membership, members, reports } = this.#options;
    return mayBeVoter(node, membership(), members, (voter) => reports().getReport(voter));
  }

  /** Counts only an attempt to lead as a forgery. An honest learner that is sealed sends some of the other messages. */
  #dropFromUnprovenLearner(from: NodeId, message: PeerMessage): void {
    // A learner that has just been unsealed can ask before its proof has arrived. The refusal makes it ask again.
    if (message.kind === 'read-index') {
      const outcome = { kind: 'refused', reason: 'sealed' } as const;
      return this.outbox.add(from, { kind: 'read-index-reply', id: message.id, outcome });
    }
    if (message.kind !== 'raft' || message.message.type.endsWith('-reply')) return;
    // A sealed node that lags cannot tell an attacker from a newly promoted leader.
    if (this.#options.machine.memberSealer() === undefined) return;
    const reason = `node ${from} is a learner without the cluster keys, but sent a message of type ${message.message.type}`;
    this.forgeries.record('protocol-violation', from, reason);
  }

  #findViolation(from: NodeId, message: Message): string | undefined {
    const { id: to, core, machine } = this.#options;
    const reason = findProtocolViolation({ from, to, message }, core(), this.#termLimit);
    if (reason !== undefined || machine.memberSealer() === undefined || this.hasProvenKeys(from)) return reason;
    return checkUnauthenticatedLeaderMessage({ from, message }, core(), {
      isBootstrapEntry: (data) => machine.isBootstrapEntry(data),
      isAuthentic: (entry) => machine.isAuthentic(entry),
      members: this.#options.membership().memberList?.members ?? [],
    });
  }
}
