import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { ForgedMessageCounter } from '../driver/forgery-counter.ts';
import type { NodeOptions } from '../node-options.ts';
import type { LeaderResponse } from '../peers/leader-messages.ts';
import { decodeMessages, encodeMessages } from '../peers/peer-codec.ts';
import type { PeerMessage, EncryptablePeerMessage } from '../peers/peers.ts';

type Sealed = Extract<PeerMessage, { kind: 'sealed' }>;

export interface EncryptedPeerChannelOptions extends Pick<NodeOptions, 'id' | 'machine'> {
  readonly forgeries: ForgedMessageCounter;
  readonly reports: () => PeerStatusLookup;
  readonly send: (to: NodeId, messages: readonly PeerMessage[]) => void;
  /** Delivers a message to this node in the next loop iteration, as if node `from` had sent it. */
  readonly deliverLocally: (from: NodeId, message: PeerMessage) => void;
  /** Called when this node is sealed and receives an encrypted request, which suggests that the sender is unsealed. */
  readonly onRequestWhileSealed: (requester: NodeId) => void;
}

/** Information derived from the nodes' status reports. */
export interface PeerStatusLookup {
  /** Returns the random id of a node's current process, or undefined before its first report. */
  readonly getRunId: (node: NodeId) => number | undefined;
  /** Returns false if the node's disk was rolled back to an older copy, or its software is too old for the cluster. */
  readonly isTrusted: (node: NodeId) => boolean;
}

const unproven: LeaderResponse = {
  kind: 'refused',
  reason: 'no-leader',
  text: 'the leader is sealed, or the requesting node did not prove that it has the cluster keys',
};

/**
 * Encrypts requests to the leader, and its responses, with the cluster keys. A message cannot be replayed, even after
 * either node restarts.
 *
 * This protects against an attacker who has stolen a member's disk. The attacker cannot write data. Even as leader, the
 * attacker cannot read proposals or forge a read index.
 *
 * Raft messages, error responses and `tls-only` requests use only TLS, because sealed nodes must be able to send them.
 */
export class EncryptedPeerChannel {
  readonly #options: EncryptedPeerChannelOptions;
  /** Last process id and sequence number from each sender, for replay protection. */
  readonly #lastReceived = new Map<NodeId, { readonly run: number; readonly sequence: number }>();
  readonly #provenPeers = new Set<NodeId>();
  /** The last key proof on each connection that arrived while this node was sealed. */
  readonly #unverifiedProofs = new Map<NodeId, Sealed>();
  /** Peers that have confirmed, using the cluster keys, that the local disk was not rolled back. */
  readonly #vouched = new Set<NodeId>();
  #sequence = 0;

  constructor(options: EncryptedPeerChannelOptions) {
    this.#options = options;
  }

  send(to: NodeId, messages: readonly PeerMessage[]): void {
    const sent: PeerMessage[] = [];
    for (const message of messages) {
      if (this.#needsKeys(message)) sent.push(...this.#seal(to, message));
      else sent.push(message);
    }
    // Prove possession of the cluster keys again with each status report. An earlier attempt may have failed, for
    // example because one of the nodes was sealed.
    if (sent.some(({ kind }) => kind === 'report')) sent.push(...this.greeting(to), ...this.#vouch(to));
    if (sent.length > 0) this.#options.send(to, sent);
  }

  /**
   * Returns an empty encrypted message that proves that this node has the cluster keys. Send it right after the status
   * report.
   */
  greeting(to: NodeId): readonly PeerMessage[] {
    return this.#greet(to, 0);
  }

  /**
   * Builds an authenticated message confirming that the peer's disk has not been restored from an older copy. The
   * confirmation expires when the peer restarts.
   */
  #vouch(to: NodeId): readonly PeerMessage[] {
    const reports = this.#options.reports();
    const run = reports.getRunId(to);
    return run === undefined || !reports.isTrusted(to) ? [] : this.#greet(to, run);
  }

  #greet(to: NodeId, toRun: number): readonly PeerMessage[] {
    const { id: from, machine } = this.#options;
    const sequence = ++this.#sequence;
    const associatedData = this.#buildAssociatedData({ from, to, sequence }, toRun);
    // Encrypt with the oldest cluster key. A lagging follower may lack the newer keys, and accepts them from the leader
    // only after it has verified this message.
    const sealed = associatedData && machine.memberSealer()?.seal(associatedData, new Uint8Array(0), 'first');
    return sealed === undefined ? [] : [{ kind: 'sealed', from, sequence, about: 'key-proof', id: 0, sealed }];
  }

  /** Returns a peer's message, decrypted if necessary, or undefined if it is refused, unauthenticated or replayed. */
  receive(from: NodeId, message: PeerMessage): PeerMessage | undefined {
    if (message.kind === 'sealed') return this.#open(from, message);
    // Accept an unencrypted notice that this node's disk was restored from an older copy, because sealed nodes cannot
    // use encryption. `DiskRollbackQuarantine` decides whether to trust the notice.
    if (message.kind === 'rolled-back') return message;
    if (!this.#needsKeys(message)) return message;
    if (isRequest(message.kind)) return this.#refuse(from, message.kind, message.id);
    // Only a sealed node accepts an unencrypted response. An unsealed node treats it as possibly forged.
    return this.#options.machine.memberSealer() === undefined ? message : undefined;
  }

  /**
   * Returns whether the peer has proven on its current connection that it has the cluster's encryption keys. Each new
   * connection needs a new proof.
   */
  hasProvenKeys(node: NodeId): boolean {
    if (this.#provenPeers.has(node)) return true;
    // The next proof can be a second away. Until then, the leader's membership changes would count as forgeries.
    const proof = this.#unverifiedProofs.get(node);
    this.#unverifiedProofs.delete(node);
    if (proof !== undefined) this.#open(node, proof);
    return this.#provenPeers.has(node);
  }

  /**
   * Returns whether the peer has confirmed that the local disk was intact at startup. This stays valid until the
   * process exits.
   */
  hasVouched(node: NodeId): boolean {
    return this.#vouched.has(node);
  }

  /** Returns whether the peer has proven the keys on any connection since this process started. */
  hasEverProvenKeys(node: NodeId): boolean {
    return this.#lastReceived.has(node);
  }

  disconnected(node: NodeId): void {
    this.#provenPeers.delete(node);
    this.#unverifiedProofs.delete(node);
  }

  /**
   * Encrypts a message. If encryption is not possible, a request fails locally without being sent, and any other
   * message is sent unencrypted.
   */
  #seal(to: NodeId, message: EncryptablePeerMessage): readonly PeerMessage[] {
    const { id: from, machine, deliverLocally } = this.#options;
    const { kind: about } = message;
    const id = 'id' in message ? message.id : 0;
    const sequence = ++this.#sequence;
    const associatedData = this.#buildAssociatedData({ from, to, sequence }, this.#options.reports().getRunId(to));
    const sealed = associatedData && machine.memberSealer()?.seal(associatedData, encodeMessages([message]));
    const proven = sealed === undefined ? [] : [{ kind: 'sealed', from, sequence, about, id, sealed } as const];
    // Send a disk rollback notice both encrypted and unencrypted, because a sealed recipient cannot decrypt it.
    if (about === 'rolled-back') return [...proven, message];
    if (sealed !== undefined) return proven;
    if (!isRequest(about)) return [message];
    deliverLocally(to, buildRefusal(about, id));
    return [];
  }

  #open(from: NodeId, received: Sealed): PeerMessage | undefined {
    const { about, id, sequence, sealed } = received;
    const { id: to, machine, onRequestWhileSealed, send } = this.#options;
    const reports = this.#options.reports();
    const sealer = machine.memberSealer();
    if (sealer === undefined) {
      if (about === 'key-proof') this.#unverifiedProofs.set(from, received);
      if (!isRequest(about)) return undefined;
      onRequestWhileSealed(from);
      send(from, [buildRefusal(about, id)]);
      return undefined;
    }
    const decryptFor = (toRun: number | undefined): Uint8Array | undefined => {
      const associatedData = this.#buildAssociatedData({ from, to, sequence }, toRun);
      return associatedData && sealer.open(associatedData, sealed);
    };
    const greeting = about === 'key-proof' ? decryptFor(0) : undefined;
    const plaintext = greeting ?? decryptFor(reports.getRunId(to));
    const message = plaintext === undefined || about === 'key-proof' ? undefined : tryDecodeMessage(plaintext);
    const isValid = about === 'key-proof' ? plaintext?.length === 0 : message?.kind === about;
    if (!isValid || (message !== undefined && 'from' in message && message.from !== from))
      return this.#refuse(from, about, id);
    const run = reports.getRunId(from) ?? 0;
    const last = this.#lastReceived.get(from);
    // Ignore a replayed message without responding. An error response would make the sender assume that its original
    // request had no effect.
    if (last?.run === run && last.sequence >= sequence) return undefined;
    this.#lastReceived.set(from, { run, sequence });
    this.#provenPeers.add(from);
    if (about === 'key-proof' && greeting === undefined) this.#vouched.add(from);
    return message;
  }

  #refuse(from: NodeId, about: Sealed['about'], id: number): undefined {
    if (!isRequest(about)) return;
    const { forgeries, send } = this.#options;
    forgeries.record('unproven-request', from, `its ${about} is not sealed with the cluster's keys`);
    send(from, [buildRefusal(about, id)]);
  }

  /**
   * Builds the AEAD associated data: both node IDs, both process IDs and the sequence number. This prevents replay to
   * another node or after a restart.
   *
   * @param toRun - The recipient's random process ID, or 0 if the message only proves that the sender has the cluster
   * keys.
   */
  #buildAssociatedData(
    options: { readonly from: NodeId; readonly to: NodeId; readonly sequence: number },
    toRun: number | undefined,
  ): Uint8Array | undefined {
    const fromRun = this.#options.reports().getRunId(options.from);
    if (fromRun === undefined || toRun === undefined) return undefined;
    const associatedData = Buffer.allocUnsafe(40);
    for (const [at, value] of [options.from, options.to, fromRun, toRun, options.sequence].entries())
      associatedData.writeBigUInt64BE(BigInt(value), at * 8);
    return associatedData;
  }

  #needsKeys(message: PeerMessage): message is EncryptablePeerMessage {
    switch (message.kind) {
      case 'propose':
      case 'rolled-back':
        return true;
      case 'leader-request':
        if (message.ask.kind === 'tls-only') return false;
        return message.ask.kind !== 'control' || !this.#options.machine.isBootstrapEntry(message.ask.data);
      case 'proposed':
      case 'read-index-reply':
        return message.outcome.kind !== 'refused';
      case 'leader-response':
        return message.answer.kind !== 'refused' && message.answer.kind !== 'tls-only';
      default:
        return false;
    }
  }
}

function isRequest(about: Sealed['about']): about is 'propose' | 'leader-request' {
  return about === 'propose' || about === 'leader-request';
}

function tryDecodeMessage(plaintext: Uint8Array): PeerMessage | undefined {
  try {
    return decodeMessages(plaintext)[0];
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

/** Builds an error response indicating that the request had no effect and can be retried. */
function buildRefusal(about: 'propose' | 'leader-request', id: number): PeerMessage {
  return about === 'propose'
    ? { kind: 'proposed', id, outcome: { kind: 'refused', reason: 'sealed' } }
    : { kind: 'leader-response', id, answer: unproven };
}
