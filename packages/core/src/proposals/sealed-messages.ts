import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { Forgeries } from '../driver/forgeries.ts';
import type { NodeOptions } from '../node-options.ts';
import type { LeaderAnswer } from '../peers/leader-asks.ts';
import { decodeMessages, encodeMessages } from '../peers/peer-codec.ts';
import type { PeerMessage, Sealable } from '../peers/peers.ts';

type Sealed = Extract<PeerMessage, { kind: 'sealed' }>;

export interface SealedMessagesOptions extends Pick<NodeOptions, 'id' | 'machine'> {
  readonly forgeries: Forgeries;
  readonly reports: () => Reports;
  readonly send: (to: NodeId, messages: readonly PeerMessage[]) => void;
  /** Takes a message as if that node had sent it, in the next turn. */
  readonly hear: (from: NodeId, message: PeerMessage) => void;
  /** That node has the keys, by all appearance, and this one has not. */
  readonly sealedHere: (asked: NodeId) => void;
}

/** What the nodes tell of themselves. */
export interface Reports {
  /** The run of a node's process, as it has told on its stream; undefined before it has. */
  readonly runOf: (node: NodeId) => number | undefined;
  /** Whether it holds all that is remembered of it. */
  readonly isTrusted: (node: NodeId) => boolean;
}

const unproven: LeaderAnswer = {
  kind: 'refused',
  reason: 'no-leader',
  text: 'the leader is sealed, or the node that asked it did not show that it has the keys of the cluster',
};

/**
 * What has a leader order or change something, and what a leader says of writes and reads, travels sealed with the cluster's keys: from
 * one run of a node to one run of another, once. So whoever has a member's disk can have nothing written; and should he
 * lead, he can neither read what others write nor have them take an old state for the newest. Raft's own messages, which a
 * sealed member must be able to send, go as they are, and so do refusals.
 */
export class SealedMessages {
  readonly #options: SealedMessagesOptions;
  /** The last of each sender's run. */
  readonly #heard = new Map<NodeId, { readonly run: number; readonly sequence: number }>();
  readonly #shown = new Set<NodeId>();
  /** Who has said, with the keys, that this run's disk holds all that it remembers. */
  readonly #vouched = new Set<NodeId>();
  #sequence = 0;

  constructor(options: SealedMessagesOptions) {
    this.#options = options;
  }

  send(to: NodeId, messages: readonly PeerMessage[]): void {
    const sent = messages.flatMap((message) => (this.#needsKeys(message) ? this.#seal(to, message) : [message]));
    // Once more with each report: this node may have been sealed, or the other have had older keys.
    const greeting = sent.some(({ kind }) => kind === 'report') ? [...this.greeting(to), ...this.#vouch(to)] : [];
    if (sent.length > 0) this.#options.send(to, [...sent, ...greeting]);
  }

  /** Shows the keys, and says nothing. To be heard after this node's report, and before all else that it sends. */
  greeting(to: NodeId): readonly PeerMessage[] {
    return this.#greet(to, 0);
  }

  /** A greeting that is bound to the other's run as well: its disk has not gone back. Earlier builds don't understand it, nor mind. */
  #vouch(to: NodeId): readonly PeerMessage[] {
    const reports = this.#options.reports();
    const run = reports.runOf(to);
    return run === undefined || !reports.isTrusted(to) ? [] : this.#greet(to, run);
  }

  #greet(to: NodeId, toRun: number): readonly PeerMessage[] {
    const { id: from, machine } = this.#options;
    const sequence = ++this.#sequence;
    const place = this.#place({ from, to, sequence }, toRun);
    // A follower accepts a key rotation only from a proven leader, so the proof must not need the new key.
    const sealed = place && machine.memberSealer()?.seal(place, new Uint8Array(0), 'first');
    return sealed === undefined ? [] : [{ kind: 'sealed', from, sequence, about: 'greeting', id: 0, sealed }];
  }

  /** What a peer's message says, to be acted upon; undefined where it is refused, can't be believed, or has come before. */
  opened(from: NodeId, message: PeerMessage): PeerMessage | undefined {
    if (message.kind === 'sealed') return this.#open(from, message);
    // Sealed members say it, and are heard by sealed ones. What comes of it depends on who said it.
    if (message.kind === 'rolled-back') return message;
    if (!this.#needsKeys(message)) return message;
    if (isRequest(message.kind)) return this.#refuse(from, message.kind, message.id);
    // Who has no keys can't ask for more; who has them may have been answered by somebody who has none.
    return this.#options.machine.memberSealer() === undefined ? message : undefined;
  }

  /** Whether that node has shown the cluster's keys since it was connected: somebody else may speak in its name by the next time. */
  hasShownKeys(node: NodeId): boolean {
    return this.#shown.has(node);
  }

  /** Whether it has said, with the keys, that this node's disk had not gone back when this run began. For the whole run: that can't change. */
  hasVouched(node: NodeId): boolean {
    return this.#vouched.has(node);
  }

  disconnected(node: NodeId): void {
    this.#shown.delete(node);
  }

  /** A request that can't be sealed now is refused from here: it was certainly not sent. */
  #seal(to: NodeId, message: Sealable): readonly PeerMessage[] {
    const { id: from, machine, hear } = this.#options;
    const { kind: about } = message;
    const id = 'id' in message ? message.id : 0;
    const sequence = ++this.#sequence;
    const place = this.#place({ from, to, sequence }, this.#options.reports().runOf(to));
    const sealed = place && machine.memberSealer()?.seal(place, encodeMessages([message]));
    const proven = sealed === undefined ? [] : [{ kind: 'sealed', from, sequence, about, id, sealed } as const];
    // Who has no keys must hear it too.
    if (about === 'rolled-back') return [...proven, message];
    if (sealed !== undefined) return proven;
    if (!isRequest(about)) return [message];
    hear(to, refusalOf(about, id));
    return [];
  }

  #open(from: NodeId, { about, id, sequence, sealed }: Sealed): PeerMessage | undefined {
    const { id: to, machine, sealedHere, send } = this.#options;
    const reports = this.#options.reports();
    const sealer = machine.memberSealer();
    if (sealer === undefined) {
      if (!isRequest(about)) return undefined;
      sealedHere(from);
      send(from, [refusalOf(about, id)]);
      return undefined;
    }
    const wordsFor = (toRun: number | undefined): Uint8Array | undefined => {
      const place = this.#place({ from, to, sequence }, toRun);
      return place && sealer.open(place, sealed);
    };
    const greeting = about === 'greeting' ? wordsFor(0) : undefined;
    const words = greeting ?? wordsFor(reports.runOf(to));
    const message = words === undefined || about === 'greeting' ? undefined : messageIn(words);
    const isSound = about === 'greeting' ? words?.length === 0 : message?.kind === about;
    if (!isSound || (message !== undefined && 'from' in message && message.from !== from))
      return this.#refuse(from, about, id);
    const run = reports.runOf(from) ?? 0;
    const last = this.#heard.get(from);
    // Its first coming was answered, or will be: a refusal now would be a lie.
    if (last?.run === run && last.sequence >= sequence) return undefined;
    this.#heard.set(from, { run, sequence });
    this.#shown.add(from);
    if (about === 'greeting' && greeting === undefined) this.#vouched.add(from);
    return message;
  }

  #refuse(from: NodeId, about: Sealed['about'], id: number): undefined {
    if (!isRequest(about)) return;
    const { forgeries, send } = this.#options;
    forgeries.found('unproven-request', from, `its ${about} is not sealed with the cluster's keys`);
    send(from, [refusalOf(about, id)]);
  }

  /**
   * Bound to both ends, and to what each has drawn for its run: nothing of before, and nothing said to another, opens here. A greeting comes
   * before the other's run is known.
   */
  #place(
    of: { readonly from: NodeId; readonly to: NodeId; readonly sequence: number },
    toRun: number | undefined,
  ): Uint8Array | undefined {
    const fromRun = this.#options.reports().runOf(of.from);
    if (fromRun === undefined || toRun === undefined) return undefined;
    const place = Buffer.allocUnsafe(40);
    for (const [at, value] of [of.from, of.to, fromRun, toRun, of.sequence].entries())
      place.writeBigUInt64BE(BigInt(value), at * 8);
    return place;
  }

  #needsKeys(message: PeerMessage): message is Sealable {
    switch (message.kind) {
      case 'propose':
      case 'rolled-back':
        return true;
      case 'ask':
        return message.ask.kind !== 'control' || !this.#options.machine.isFounding(message.ask.data);
      case 'proposed':
      case 'read-index-reply':
        return message.outcome.kind !== 'refused';
      case 'answer':
        return message.answer.kind !== 'refused';
      default:
        return false;
    }
  }
}

function isRequest(about: Sealed['about']): about is 'propose' | 'ask' {
  return about === 'propose' || about === 'ask';
}

function messageIn(words: Uint8Array): PeerMessage | undefined {
  try {
    return decodeMessages(words)[0];
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

/** Says that certainly nothing came of it, so that it may be sent again, to whoever leads next. */
function refusalOf(about: 'propose' | 'ask', id: number): PeerMessage {
  return about === 'propose'
    ? { kind: 'proposed', id, outcome: { kind: 'refused', reason: 'sealed' } }
    : { kind: 'answer', id, answer: unproven };
}
