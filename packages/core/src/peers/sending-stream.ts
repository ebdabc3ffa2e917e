import { status, type ServerDuplexStream } from '@grpc/grpc-js';
import type { NodeId } from '@lockstep/contract/ids';
import { type Frame, packFrames } from './pack-frames.ts';
import { peerQueueBytesMax } from './limits.ts';
import type { PeerLog } from './peer-log.ts';
import type { PeerMessage } from './peers.ts';

/**
 * Send queue size per peer above which new entries are dropped. Raft retransmits them, so queueing would only add
 * latency.
 */
export const appendQueueBytesMax: number = 16 * 1024 * 1024;

/** A frame that is not yet encoded, or an encoded handshake message. */
export type OutgoingFrame = Frame | Uint8Array;
export type FrameStream = ServerDuplexStream<Buffer, OutgoingFrame>;

/** Sends messages to one peer over the stream that the peer opened. */
export class SendingStream {
  readonly node: NodeId;
  readonly #call: FrameStream;
  readonly #log: PeerLog;
  readonly #onClose: (stream: SendingStream) => void;
  #queuedBytes = 0;
  #isDropping = false;
  #isClosed = false;

  constructor(options: {
    readonly node: NodeId;
    readonly call: FrameStream;
    readonly log: PeerLog;
    readonly onClose: (stream: SendingStream) => void;
  }) {
    this.node = options.node;
    this.#call = options.call;
    this.#log = options.log;
    this.#onClose = options.onClose;
    this.#log({ kind: 'connected', node: this.node, direction: 'sending' });
  }

  /**
   * Sends messages in as few frames as possible. Drops log entries if the send queue exceeds `appendQueueBytesMax`.
   * Closes the stream if the queue exceeds `peerQueueBytesMax`.
   */
  send(messages: readonly PeerMessage[]): void {
    const sendable = this.#queuedBytes > appendQueueBytesMax ? this.#withoutEntries(messages) : messages;
    const tooLarge = (message: PeerMessage, bytes: number): void => {
      this.#log({
        kind: 'dropping',
        node: this.node,
        reason: `a ${message.kind} message of ${bytes} bytes fits no frame`,
      });
    };
    for (const frame of packFrames(sendable, tooLarge)) this.#write(frame, frame.bytes);
  }

  /** Sends the handshake message, which must be the first frame. */
  sendHello(frame: Uint8Array): void {
    this.#write(frame, frame.length);
  }

  close(reason: string, code: status = status.UNAVAILABLE): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#log({ kind: 'disconnected', node: this.node, direction: 'sending', reason });
    this.#call.emit('error', { code, details: reason });
    this.#onClose(this);
  }

  #write(frame: OutgoingFrame, bytes: number): void {
    if (this.#isClosed) return;
    if (this.#queuedBytes + bytes > peerQueueBytesMax) {
      this.close(`stalled with ${this.#queuedBytes} bytes queued`);
      return;
    }
    this.#queuedBytes += bytes;
    this.#call.write(frame, () => {
      this.#queuedBytes -= bytes;
      if (this.#queuedBytes <= appendQueueBytesMax) this.#isDropping = false;
    });
  }

  #withoutEntries(messages: readonly PeerMessage[]): readonly PeerMessage[] {
    if (!this.#isDropping) {
      const reason = `${this.#queuedBytes} bytes are queued: no new entries until they are sent`;
      this.#log({ kind: 'dropping', node: this.node, reason });
    }
    this.#isDropping = true;
    return messages.filter((message) => !carriesEntries(message));
  }
}

function carriesEntries(message: PeerMessage): boolean {
  return message.kind === 'raft' && message.message.type === 'append' && message.message.entries.length > 0;
}
