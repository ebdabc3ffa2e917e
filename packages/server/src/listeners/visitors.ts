import type { Server, Socket } from 'node:net';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { BoundedConnections, networkOf, remoteOf } from '@lockstep/net/bounded-connections';
import { guardEntrance } from '@lockstep/core/peers/entrance';
import { Newcomers } from '@lockstep/core/peers/newcomers';
import { heldBytesMax, strangerHeldBytesMax } from './limits.ts';

/** The token lookups that a listener needs to classify its connections. */
export interface Callers {
  /** Returns whether the token is valid according to this node's applied state. Never throws. */
  readonly isAlive: (token: Secret) => boolean;
  /** Waits until this node knows the token, if it exists. Rejects if the node cannot serve requests. */
  readonly catchUp: (token: Secret, address: string) => Promise<void>;
}

/** A token checker for listeners that run before any token exists. */
export const noCallers: Callers = { isAlive: () => false, catchUp: () => Promise.resolve() };

/** The listener memory charged to one request. Disposing of the reservation releases it. */
export interface Held extends Disposable {
  /** Reserves more bytes. Throws `rate-limited` if the memory limit is reached. */
  readonly grow: (bytes: number) => void;
}

interface Visitor {
  readonly socket: Socket;
  kind: 'unauthenticated' | 'authenticated' | 'closed';
  heldBytes: number;
}

/**
 * Tracks a listener's connections and the memory that their requests use. A connection is unauthenticated until it
 * presents a valid token. Unauthenticated connections have separate count and memory limits. Exceeding these evicts the
 * largest unauthenticated consumers, never an authenticated connection.
 */
export class Visitors {
  readonly #callers: Callers;
  readonly #strangers: BoundedConnections<string>;
  readonly #known: BoundedConnections<string>;
  readonly #newcomers = new Newcomers();
  readonly #visitors = new Map<string, Visitor>();
  readonly #heldBytes = { unauthenticated: 0, authenticated: 0, closed: 0 };

  constructor(callers: Callers, bounds: { readonly connectionsMax: number; readonly strangersMax: number }) {
    this.#callers = callers;
    this.#strangers = new BoundedConnections(bounds.strangersMax);
    this.#known = new BoundedConnections(bounds.connectionsMax);
  }

  /** Starts tracking the connections of a TCP or TLS server. */
  watch(server: Server): void {
    guardEntrance(server, (socket) => {
      // A socket without an address is either closed or a wrapper around one that is already tracked.
      if (socket.remotePort === undefined) return true;
      if (!this.#newcomers.mayEnter(networkOf(socket))) return false;
      this.#admit(socket);
      return true;
    });
  }

  /** Records activity on a connection, which makes its eviction less likely. */
  heard(remote: string): void {
    this.#strangers.heard(remote);
  }

  isKnown(remote: string): boolean {
    return this.#visitors.get(remote)?.kind === 'authenticated';
  }

  /**
   * Returns whether the connection is authenticated or the token is valid. A valid token moves the connection to the
   * authenticated pool, unless that is full.
   */
  recognise(remote: string, token: Secret | undefined): boolean {
    const visitor = this.#visitors.get(remote);
    if (visitor?.kind === 'authenticated') return true;
    if (token === undefined || visitor?.kind !== 'unauthenticated' || !this.#callers.isAlive(token)) return false;
    this.#newcomers.welcome(networkOf(visitor.socket));
    if (!this.#known.hasRoom) return true;
    this.#strangers.remove(remote);
    this.#known.add(visitor.socket, networkOf(visitor.socket));
    this.#heldBytes.unauthenticated -= visitor.heldBytes;
    this.#heldBytes.authenticated += visitor.heldBytes;
    visitor.kind = 'authenticated';
    return true;
  }

  /**
   * Like `authenticate`, but catches up with the cluster if the token is unknown, since it may have just been created.
   */
  async recogniseSurely(remote: string, token: Secret | undefined): Promise<boolean> {
    if (token === undefined || this.recognise(remote, token)) return token !== undefined;
    await this.#callers.catchUp(token, this.#visitors.get(remote)?.socket.remoteAddress ?? '');
    return this.recognise(remote, token);
  }

  /** Closes the connection without a response. */
  dismiss(remote: string): void {
    this.#visitors.get(remote)?.socket.destroy();
  }

  /** Closes every connection, including those that are upgraded or still in their TLS handshake. */
  dismissAll(): void {
    for (const { socket } of this.#visitors.values()) socket.destroy();
  }

  /** Creates an empty memory reservation for one request. */
  hold(remote: string): Held {
    const visitor = this.#visitors.get(remote);
    let own = 0;
    const change = (bytes: number): void => {
      if (visitor === undefined) return;
      own += bytes;
      visitor.heldBytes += bytes;
      this.#heldBytes[visitor.kind] += bytes;
    };
    return {
      grow: (bytes) => {
        if (visitor?.kind === 'authenticated' && this.#heldBytes.authenticated + bytes > heldBytesMax)
          throw new LockstepError('rate-limited', `requests in flight use more than ${heldBytesMax} bytes`);
        change(bytes);
        while (this.#heldBytes.unauthenticated > strangerHeldBytesMax) this.#closeGreediest();
        // Do not process the buffered requests of a closed connection.
        if (visitor?.kind === 'closed')
          throw new LockstepError('rate-limited', 'the connection had too much data in flight');
      },
      [Symbol.dispose]: () => change(-own),
    };
  }

  #admit(socket: Socket): void {
    const remote = remoteOf(socket);
    const visitor: Visitor = { socket, kind: 'unauthenticated', heldBytes: 0 };
    this.#visitors.set(remote, visitor);
    this.#strangers.add(socket, networkOf(socket));
    socket.once('close', () => {
      this.#leave(visitor);
      if (this.#visitors.get(remote) === visitor) this.#visitors.delete(remote);
    });
  }

  #closeGreediest(): void {
    let greediest: Visitor | undefined;
    for (const visitor of this.#visitors.values())
      if (visitor.kind === 'unauthenticated' && visitor.heldBytes > (greediest?.heldBytes ?? 0)) greediest = visitor;
    if (greediest === undefined) throw new Error('memory is charged to unauthenticated connections, but none of them holds any');
    this.#leave(greediest);
    greediest.socket.destroy();
  }

  #leave(visitor: Visitor): void {
    this.#heldBytes[visitor.kind] -= visitor.heldBytes;
    visitor.kind = 'closed';
    this.#heldBytes.closed += visitor.heldBytes;
  }
}
