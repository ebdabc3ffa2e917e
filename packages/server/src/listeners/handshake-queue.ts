import type { Socket } from 'node:net';
import { overloadIntervalMs, queueDelayTargetMs } from '../request/overload/limits.ts';
import { OverloadDetector } from '../request/overload/overload-detector.ts';
import type { Task, TurnScheduler } from '../request/overload/turn-scheduler.ts';
import { awaitClientHello, hasClientHello, hasClientLeft } from './client-hello.ts';

/**
 * Connections of one client network that may wait for their handshakes under overload. Further ones are closed at once.
 */
export const overloadedConnectionsPerNetworkMax = 64;
/** Most waiting connections that are shed for each handshake, because closing a thousand at once would delay Raft. */
const shedPerHandshakeMax = 32;

export interface HandshakeQueueOptions {
  readonly scheduler: TurnScheduler;
  /** Returns a monotonic time in milliseconds. */
  readonly nowMs: () => number;
  readonly onShed: (connectionCount: number) => void;
}

interface WaitingConnection {
  readonly socket: Socket;
  readonly network: string;
  readonly queuedMs: number;
  readonly task: Task;
}

/**
 * Passes the TLS handshakes of one thread to its scheduler. If they form a standing queue, it closes the excess
 * connections, because a 503 would need a handshake.
 *
 * The listeners' limit on unauthenticated connections bounds the queue.
 */
export class HandshakeQueue {
  readonly #options: HandshakeQueueOptions;
  readonly #detector = new OverloadDetector();
  readonly #tasks: ReturnType<TurnScheduler['getWaiting']>;
  /** Oldest first. */
  readonly #waiting = new Set<WaitingConnection>();

  constructor(options: HandshakeQueueOptions) {
    this.#options = options;
    this.#tasks = options.scheduler.getWaiting('handshake');
  }

  /** Calls `startHandshake` when the connection's turn has come and its whole ClientHello has arrived, or closes it. */
  add(socket: Socket, network: string, startHandshake: () => void): void {
    this.#options.scheduler.recordAccept();
    // OpenSSL answers a late ClientHello when it arrives, outside of any budget. A busy client sends hundreds at once.
    this.#enqueue(socket, network, () => {
      if (hasClientLeft(socket)) socket.destroy();
      else if (hasClientHello(socket)) startHandshake();
      else awaitClientHello(socket, () => this.#enqueue(socket, network, startHandshake));
    });
  }

  /**
   * Returns true if a connection that was just accepted must be closed.
   *
   * @param waitingMax - A limit on the network's waiting connections that applies even without an overload.
   */
  shedOnArrival(network: string, waitingMax: number = Number.POSITIVE_INFINITY): boolean {
    const { scheduler, nowMs, onShed } = this.#options;
    const count = this.#tasks.count(network);
    const isExcess = count >= overloadedConnectionsPerNetworkMax && this.#detector.prolong(nowMs());
    if (!isExcess && count < waitingMax) return false;
    scheduler.recordAccept();
    onShed(1);
    return true;
  }

  #enqueue(socket: Socket, network: string, start: () => void): void {
    const { scheduler, nowMs } = this.#options;
    const remove = (): void => this.#remove(connection);
    const task = (): void => {
      this.#waiting.delete(connection);
      socket.off('close', remove);
      if (!socket.destroyed) start();
      this.#shedIfOverloaded(nowMs());
    };
    const connection = { socket, network, task, queuedMs: nowMs() };
    if (this.#waiting.size === 0) this.#detector.reset();
    this.#waiting.add(connection);
    socket.once('close', remove);
    scheduler.add('handshake', network, task);
  }

  #shedIfOverloaded(nowMs: number): void {
    const oldestMs = this.#waiting.values().next().value?.queuedMs ?? nowMs;
    this.#detector.observe(nowMs, nowMs - oldestMs, this.#waiting.size);
    if (!this.#detector.isOverloaded(nowMs)) return;
    let count = 0;
    for (const connection of this.#waiting) {
      const waitedMs = nowMs - connection.queuedMs;
      if (waitedMs <= queueDelayTargetMs || count === shedPerHandshakeMax) break;
      // A network's few connections, such as health checks, may just have missed their turn during one long loop
      // iteration. They also keep the queue from becoming empty while the overload lasts.
      const isTolerated = this.#tasks.count(connection.network) <= overloadedConnectionsPerNetworkMax;
      if (isTolerated && waitedMs <= overloadIntervalMs) continue;
      this.#remove(connection);
      connection.socket.destroy();
      count += 1;
    }
    if (count > 0) this.#options.onShed(count);
  }

  #remove(connection: WaitingConnection): void {
    if (this.#waiting.delete(connection)) this.#tasks.delete(connection.network, connection.task);
  }
}
