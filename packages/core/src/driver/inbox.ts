import type { PeerMessage } from '../peers/peers.ts';

/** Limits the number of peer messages queued for one loop iteration. */
export class PeerInbox {
  readonly #messagesMax: number;
  #waiting = 0;
  /** Number of messages dropped since startup. */
  dropped = 0;

  constructor(messagesMax: number) {
    this.#messagesMax = messagesMax;
  }

  /**
   * Returns the messages that fit within the queue limit and drops the rest. Flow control normally keeps the queue
   * below the limit.
   */
  take(messages: readonly PeerMessage[]): readonly PeerMessage[] {
    const room = this.#messagesMax - this.#waiting;
    const taken = messages.length > room ? messages.slice(0, room) : messages;
    this.dropped += messages.length - taken.length;
    this.#waiting += taken.length;
    return taken;
  }

  /** Resets the number of queued messages to zero. Call after the queue has been processed. */
  empty(): void {
    this.#waiting = 0;
  }
}
