import type { Socket } from 'node:net';
import { RoundRobinQueue } from '@lockstep/net/round-robin-queue';
import { acceptOnlyMsMax } from '../limits.ts';
import { AcceptPriority, recordAcceptedConnection } from '../offload/accept-priority.ts';
import { overloadIntervalMs, queueDelayTargetMs, shedPerTurnMax } from '../request/overload/limits.ts';
import { OverloadDetector } from '../request/overload/overload-detector.ts';
import { handshakeBatchMax, overloadedHandshakeIntervalMs, toleratedConnectionsPerNetwork } from './limits.ts';

export interface HandshakeQueueOptions {
  /** Returns a monotonic time in milliseconds. */
  readonly nowMs: () => number;
  /** Reports whether the thread is shedding requests. */
  readonly isOverloaded: () => boolean;
  readonly onShed: (connectionCount: number) => void;
}

interface WaitingConnection {
  readonly socket: Socket;
  readonly network: string;
  readonly queuedMs: number;
  readonly startHandshake: () => void;
}

/**
 * Starts the TLS handshakes of one thread, on average at most one per event loop turn, and client networks in turn.
 * Handshakes start in batches, so that the connections' first requests arrive together and share a ReadIndex round.
 *
 * A handshake costs more than most requests, so few start while requests are shed. The excess connections are closed
 * before their handshake, because a 503 would need one.
 *
 * The listeners' limit on unauthenticated connections bounds the queue.
 */
export class HandshakeQueue {
  readonly #options: HandshakeQueueOptions;
  readonly #detector = new OverloadDetector();
  readonly #turns = new RoundRobinQueue<WaitingConnection>();
  /** Oldest first. */
  readonly #waiting = new Set<WaitingConnection>();
  readonly #accepts = new AcceptPriority();
  #isScheduled = false;
  #lastHandshakeMs = 0;
  /** Number of turns to skip, one for each handshake that the latest batch started early. */
  #turnsOwed = 0;

  constructor(options: HandshakeQueueOptions) {
    this.#options = options;
  }

  add(socket: Socket, network: string, startHandshake: () => void): void {
    recordAcceptedConnection();
    const connection = { socket, network, startHandshake, queuedMs: this.#options.nowMs() };
    this.#turns.add(network, connection);
    this.#waiting.add(connection);
    socket.once('close', () => this.#remove(connection));
    if (!this.#isScheduled) setImmediate(this.#advance);
    this.#isScheduled = true;
  }

  readonly #advance = (): void => {
    const nowMs = this.#options.nowMs();
    const isThrottled = this.#options.isOverloaded();
    const waitMs = isThrottled ? this.#lastHandshakeMs + overloadedHandshakeIntervalMs - nowMs : 0;
    if (isThrottled && waitMs <= 0) this.#startNext(nowMs);
    else if (!isThrottled && !this.#accepts.shouldSkipTurn(nowMs)) this.#startBatch(nowMs);
    if (isThrottled || this.#detector.isOverloaded(nowMs)) this.#shed(nowMs);
    this.#isScheduled = this.#waiting.size > 0;
    if (!this.#isScheduled) this.#turnsOwed = 0;
    else if (waitMs > 0) setTimeout(this.#advance, waitMs);
    else setImmediate(this.#advance);
  };

  #startBatch(nowMs: number): void {
    // Long turns and periods of accepts must not delay the next batch further.
    const isDue = nowMs - this.#lastHandshakeMs >= acceptOnlyMsMax;
    if (this.#turnsOwed > 0 && !isDue) {
      this.#turnsOwed -= 1;
      return;
    }
    const count = Math.min(this.#waiting.size, handshakeBatchMax);
    for (let started = 0; started < count; started++) this.#startNext(nowMs);
    this.#turnsOwed = Math.max(0, count - 1);
  }

  #startNext(nowMs: number): void {
    const connection = this.#turns.next();
    if (connection === undefined) return;
    this.#waiting.delete(connection);
    this.#lastHandshakeMs = nowMs;
    const oldestMs = this.#waiting.values().next().value?.queuedMs ?? nowMs;
    this.#detector.observe(nowMs, nowMs - oldestMs, this.#waiting.size);
    if (!connection.socket.destroyed) connection.startHandshake();
  }

  #shed(nowMs: number): void {
    let count = 0;
    for (const connection of this.#waiting) {
      const waitedMs = nowMs - connection.queuedMs;
      if (waitedMs <= queueDelayTargetMs || count === shedPerTurnMax) break;
      // A network's few connections, such as health checks, may just have missed their turn during one long loop iteration.
      const isTolerated = this.#turns.count(connection.network) <= toleratedConnectionsPerNetwork;
      if (isTolerated && waitedMs <= overloadIntervalMs) continue;
      this.#remove(connection);
      connection.socket.destroy();
      count += 1;
    }
    if (count > 0) this.#options.onShed(count);
  }

  #remove(connection: WaitingConnection): void {
    if (this.#waiting.delete(connection)) this.#turns.delete(connection.network, connection);
  }
}
