import type { ClientDuplexStream, ServiceError } from '@grpc/grpc-js';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import { getErrorMessage } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import { fetchEpochProof } from './epoch-proof.ts';
import { requireMessagesMatchConnection } from './pack-frames.ts';
import { buildHelloFrame, type PeerIdentity } from './handshake.ts';
import { handshakeTimeoutMs } from './limits.ts';
import { decodeMessages } from './peer-codec.ts';
import type { PeerDialer } from './peer-dialer.ts';
import type { PeerLog } from './peer-log.ts';
import { passThroughBuffer, receiveMethodPath, toBuffer } from './peer-method.ts';
import type { PeerAddress, PeerEvents } from './peers.ts';
import { readMacFromGrpcMetadata, parseRejectionByPeer } from './fencing-refusal.ts';

/** Bounds of the exponential reconnect backoff. Jitter shortens each delay by up to half. */
const reconnectDelayMsMin = 50;
const reconnectDelayMsMax = 2000;

export interface ReceivingStreamOptions {
  readonly self: PeerIdentity;
  readonly peer: PeerAddress;
  readonly dialer: PeerDialer;
  /** Checks the peer's handshake message, and throws to refuse the peer. */
  readonly verifyHello: (frame: Uint8Array) => void;
  readonly events: PeerEvents;
  readonly log: PeerLog;
  /** Returns a random integer in [0, below). */
  readonly random: (below: number) => number;
}

type State =
  | { readonly step: 'waiting'; readonly timer: NodeJS.Timeout }
  | { readonly step: 'handshake' | 'live'; readonly attempt: Attempt }
  | { readonly step: 'stopped' };

interface Attempt {
  readonly call: ClientDuplexStream<Buffer, Buffer>;
  readonly close: () => void;
  readonly helloTimer: NodeJS.Timeout;
}

/** Receives one peer's messages, and reconnects with exponential backoff when the stream breaks. */
export class ReceivingStream {
  readonly #options: ReceivingStreamOptions;
  #state: State = { step: 'stopped' };
  #attempts = 0;
  /** Cancels the request for an epoch proof, while one is in progress. */
  #proofRequest: AbortController | undefined;
  #lastReason: string | undefined;

  constructor(options: ReceivingStreamOptions) {
    this.#options = options;
    this.#open();
  }

  stop(): void {
    const before = this.#state;
    this.#state = { step: 'stopped' };
    this.#proofRequest?.abort();
    if (before.step === 'waiting') clearTimeout(before.timer);
    if (before.step === 'handshake' || before.step === 'live') this.#end(before.attempt);
    if (before.step === 'live') this.#options.events.onDisconnected(this.#node);
  }

  /**
   * Ends the backoff after a failed reconnection, because the peer is known to be running. The first delay after a
   * broken stream remains, as does the delay after a refusal or a protocol violation, so two nodes cannot redial each
   * other in a loop.
   */
  skipBackoff(): void {
    if (this.#state.step !== 'waiting' || this.#attempts <= 1 || this.#attempts >= Number.MAX_SAFE_INTEGER) return;
    clearTimeout(this.#state.timer);
    this.#open();
  }

  get #node(): NodeId {
    return this.#options.peer.node;
  }

  #open(): void {
    const { self, peer, dialer } = this.#options;
    const client = dialer.dial(peer);
    const call = client.makeBidiStreamRequest(receiveMethodPath, passThroughBuffer, passThroughBuffer);
    const helloTimer = setTimeout(
      () => this.#scheduleReconnect(attempt, 'timed out waiting for a hello'),
      handshakeTimeoutMs,
    );
    const attempt: Attempt = { call, close: () => client.close(), helloTimer };
    this.#state = { step: 'handshake', attempt };
    call.on('data', (frame: Buffer) => this.#handleFrame(attempt, frame));
    call.on('error', (error: ServiceError) => this.#handleError(attempt, error));
    call.on('end', () => this.#scheduleReconnect(attempt, 'the peer ended the stream'));
    call.write(toBuffer(buildHelloFrame(self)));
  }

  #handleFrame(attempt: Attempt, frame: Buffer): void {
    const state = this.#state;
    if (state.step === 'stopped' || state.step === 'waiting' || state.attempt !== attempt) return;
    const { verifyHello, events, log, self } = this.#options;
    let messages: ReturnType<typeof decodeMessages>;
    try {
      if (state.step === 'handshake') {
        verifyHello(frame);
        clearTimeout(attempt.helloTimer);
        this.#state = { step: 'live', attempt };
        this.#attempts = 0;
        this.#lastReason = undefined;
        log({ kind: 'connected', node: this.#node, direction: 'receiving' });
        return;
      }
      messages = decodeMessages(frame);
      requireMessagesMatchConnection(messages, { from: this.#node, to: self.node });
    } catch (error) {
      // The peer violated the protocol, so wait for the maximum delay before reconnecting.
      this.#attempts = Number.MAX_SAFE_INTEGER;
      this.#scheduleReconnect(attempt, getErrorMessage(error));
      return;
    }
    events.onMessages(this.#node, messages);
  }

  #handleError(attempt: Attempt, error: ServiceError): void {
    const refusal = parseRejectionByPeer(error.metadata);
    if (refusal !== undefined) {
      // The refusal is permanent, so wait for the maximum delay before reconnecting.
      this.#attempts = Number.MAX_SAFE_INTEGER;
      this.#options.events.onRefused?.(this.#node, refusal, readMacFromGrpcMetadata(error.metadata));
    }
    this.#scheduleReconnect(attempt, error.details || error.message);
  }

  #scheduleReconnect(attempt: Attempt, reason: string): void {
    const state = this.#state;
    if (state.step === 'stopped' || state.step === 'waiting' || state.attempt !== attempt) return;
    const { events, log } = this.#options;
    this.#end(attempt);
    this.#state = { step: 'waiting', timer: setTimeout(() => this.#open(), this.#nextBackoffMs()) };
    // Log only when the reason changes, so that a long outage produces one line.
    if (reason !== this.#lastReason) log({ kind: 'disconnected', node: this.#node, direction: 'receiving', reason });
    this.#lastReason = reason;
    if (state.step === 'live') events.onDisconnected(this.#node);
    else void this.#requestEpochProof();
  }

  /** After a forced recovery, the node at the peer's address may have a new key, or may not know this node's key. */
  async #requestEpochProof(): Promise<void> {
    const { peer, events } = this.#options;
    if (this.#proofRequest !== undefined) return;
    this.#proofRequest = new AbortController();
    const proof = await fetchEpochProof(peer.address, this.#proofRequest.signal);
    this.#proofRequest = undefined;
    if (proof !== undefined && this.#state.step !== 'stopped') events.onEpochProof?.(peer.node, proof);
  }

  #end(attempt: Attempt): void {
    clearTimeout(attempt.helloTimer);
    attempt.call.cancel();
    attempt.close();
  }

  #nextBackoffMs(): number {
    const backoffMs = computeBackoffMs(this.#attempts, reconnectDelayMsMin, reconnectDelayMsMax);
    this.#attempts++;
    return backoffMs - this.#options.random(Math.floor(backoffMs / 2));
  }
}
