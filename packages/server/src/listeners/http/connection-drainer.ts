import type { Socket } from 'node:net';

/**
 * Ends HTTP/1.1 connections without failing a request.
 *
 * A request that crosses the close of an idle connection has an unknown outcome. A round therefore first marks a
 * connection, so that its next response has `Connection: close`, and closes it only if it stays idle until the next
 * round.
 */
export class ConnectionDrainer {
  readonly #states = new Map<Socket, 'unmarked' | 'active' | 'idle'>();

  recordRequest(socket: Socket): void {
    const state = this.#states.get(socket);
    if (state === 'idle') this.#states.set(socket, 'active');
    if (state === undefined && !socket.destroyed) this.#add(socket);
  }

  /** Returns whether a response must close its connection. */
  isMarked(socket: Socket): boolean {
    return this.#states.get(socket) !== 'unmarked';
  }

  /** Runs one round. */
  drain(hasRequestInFlight: (socket: Socket) => boolean): void {
    for (const [socket, state] of this.#states) {
      if (state === 'idle') socket.destroySoon();
      else this.#states.set(socket, hasRequestInFlight(socket) ? 'active' : 'idle');
    }
  }

  #add(socket: Socket): void {
    this.#states.set(socket, 'unmarked');
    socket.once('close', () => this.#states.delete(socket));
  }
}
