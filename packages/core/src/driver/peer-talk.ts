import type { NodeId } from '@lockstep/contract/ids';
import type { NodeOptions } from '../node-options.ts';
import type { PeerMessage, Peers } from '../peers/peers.ts';
import type { Raft } from '../raft/raft.ts';
import type { Member, Message } from '../raft/types.ts';
import { type Reports, SealedMessages } from '../proposals/sealed-messages.ts';
import type { Weight } from '../disk/quarantine.ts';
import { dispatch, type Receivers } from './dispatch.ts';
import { Forgeries } from './forgeries.ts';
import { latestTerm, whyImpossible } from './impossible-message.ts';
import { Inbox } from './inbox.ts';
import { Outbox } from './outbox.ts';
import { whyUnproven } from './unproven-leader.ts';

export interface PeerTalkOptions extends Pick<NodeOptions, 'id' | 'machine' | 'clock' | 'log' | 'stored'> {
  readonly core: () => Raft;
  /** Returns the current members. */
  readonly members: () => readonly Member[];
  readonly peers: () => Peers;
  readonly receivers: () => Receivers;
  readonly reports: () => Reports;
  readonly enter: (run: () => void) => void;
}

/**
 * Sends and receives all peer messages. It batches them per loop iteration, and encrypts those that require the cluster
 * keys in addition to TLS.
 */
export class PeerTalk {
  readonly outbox: Outbox = new Outbox();
  readonly inbox: Inbox = new Inbox();
  readonly forgeries: Forgeries;
  readonly #options: PeerTalkOptions;
  readonly #sealed: SealedMessages;
  readonly #latestTerm: number;

  constructor(options: PeerTalkOptions) {
    this.#options = options;
    this.#latestTerm = latestTerm(options.stored.hardState.term);
    this.forgeries = new Forgeries(options);
    this.#sealed = new SealedMessages({
      ...options,
      forgeries: this.forgeries,
      send: (to, messages) => options.peers().send(to, messages),
      hear: (from, message) => options.enter(() => dispatch(options.receivers(), from, message)),
      sealedHere: (asked) => options.receivers().asked(asked),
    });
  }

  /** Sends the queued messages. Call once per loop iteration, with `all` on ticks. */
  flush(what: 'news' | 'all'): void {
    this.outbox.flush(this.#sealed, what);
  }

  /** Returns the key proof that follows this node's status report on a new stream. */
  greeting(to: NodeId): readonly PeerMessage[] {
    return this.#sealed.greeting(to);
  }

  arrived(from: NodeId, messages: readonly PeerMessage[]): void {
    const taken = this.inbox.take(messages);
    this.#options.enter(() => {
      for (const message of taken) this.#hear(from, message);
    });
  }

  /**
   * Evaluates a peer's claim that the local disk was rolled back. An unproven claim is forged if that peer previously
   * confirmed the disk using the cluster keys.
   */
  weigh(accuser: NodeId): Weight {
    if (this.hasShownKeys(accuser)) return 'proven';
    if (!this.#sealed.hasVouched(accuser)) return 'unproven';
    this.forgeries.found(
      'impossible-message',
      accuser,
      'its rollback claim contradicts its earlier authenticated confirmation',
    );
    return 'refuted';
  }

  /** Returns whether the peer has proven possession of the cluster keys on its current connection. */
  hasShownKeys(node: NodeId): boolean {
    return this.#sealed.hasShownKeys(node);
  }

  disconnected(node: NodeId): void {
    this.outbox.disconnected(node);
    this.#sealed.disconnected(node);
  }

  #hear(from: NodeId, message: PeerMessage): void {
    const opened = this.#sealed.opened(from, message);
    if (opened === undefined) return;
    const why = opened.kind === 'raft' ? this.#whyImpossible(from, opened.message) : undefined;
    if (why === undefined) dispatch(this.#options.receivers(), from, opened);
    else this.forgeries.found('impossible-message', from, why);
  }

  #whyImpossible(from: NodeId, message: Message): string | undefined {
    const { id: to, core, machine } = this.#options;
    const why = whyImpossible({ from, to, message }, core(), this.#latestTerm);
    if (why !== undefined || machine.memberSealer() === undefined || this.hasShownKeys(from)) return why;
    return whyUnproven({ from, message }, core(), {
      isFounding: (data) => machine.isFounding(data),
      isGenuine: (entry) => machine.isGenuine(entry),
      members: this.#options.members(),
    });
  }
}
