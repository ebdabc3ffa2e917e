import type { Server, Socket } from 'node:net';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { BoundedConnections, networkOf, remoteOf } from '@lockstep/net/bounded-connections';
import { guardEntrance } from '@lockstep/core/peers/entrance';
import { Newcomers } from '@lockstep/core/peers/newcomers';
import { heldBytesMax, strangerHeldBytesMax } from './limits.ts';

/** What a door has to know of tokens. */
export interface Callers {
  /** Whether a token lives, by what this node has applied. Never throws. */
  readonly isAlive: (token: Secret) => boolean;
  /** Resolves once this node has heard of the token, if anybody has; rejects with what any request would be refused with. */
  readonly catchUp: (token: Secret, address: string) => Promise<void>;
}

/** Where nobody can have a token yet. */
export const noCallers: Callers = { isAlive: () => false, catchUp: () => Promise.resolve() };

/** How much of the door's memory one request has; given back when it is disposed of. */
export interface Held extends Disposable {
  /** Throws `rate-limited` where there is no more. */
  readonly grow: (bytes: number) => void;
}

interface Visitor {
  readonly socket: Socket;
  kind: 'stranger' | 'known' | 'gone';
  heldBytes: number;
}

/**
 * Who is connected to a door, and what it holds of their requests. Whoever has shown no living token there is a stranger. Strangers
 * have a bounded number of connections, by network, and a bounded part of the memory: one who wants more than there is takes it from
 * those who have most, and never from the others.
 */
export class Visitors {
  readonly #callers: Callers;
  readonly #strangers: BoundedConnections<string>;
  readonly #known: BoundedConnections<string>;
  readonly #newcomers = new Newcomers();
  readonly #visitors = new Map<string, Visitor>();
  readonly #heldBytes = { stranger: 0, known: 0, gone: 0 };

  constructor(callers: Callers, bounds: { readonly connectionsMax: number; readonly strangersMax: number }) {
    this.#callers = callers;
    this.#strangers = new BoundedConnections(bounds.strangersMax);
    this.#known = new BoundedConnections(bounds.connectionsMax);
  }

  /** Of a server that listens on the network, with or without TLS. */
  watch(server: Server): void {
    guardEntrance(server, (socket) => {
      // One that is made of another has been seen; one that is closed already has no address.
      if (socket.remotePort === undefined) return true;
      if (!this.#newcomers.mayEnter(networkOf(socket))) return false;
      this.#admit(socket);
      return true;
    });
  }

  /** A request began there. */
  heard(remote: string): void {
    this.#strangers.heard(remote);
  }

  isKnown(remote: string): boolean {
    return this.#visitors.get(remote)?.kind === 'known';
  }

  /** Who shows a living token is no stranger from then on, as long as there is room for more than strangers. */
  recognise(remote: string, token: Secret | undefined): boolean {
    const visitor = this.#visitors.get(remote);
    if (visitor?.kind === 'known') return true;
    if (token === undefined || visitor?.kind !== 'stranger' || !this.#callers.isAlive(token)) return false;
    this.#newcomers.welcome(networkOf(visitor.socket));
    if (!this.#known.hasRoom) return true;
    this.#strangers.remove(remote);
    this.#known.add(visitor.socket, networkOf(visitor.socket));
    this.#heldBytes.stranger -= visitor.heldBytes;
    this.#heldBytes.known += visitor.heldBytes;
    visitor.kind = 'known';
    return true;
  }

  /** The same, where a token may be so new that this node hasn't heard of it. */
  async recogniseSurely(remote: string, token: Secret | undefined): Promise<boolean> {
    if (token === undefined || this.recognise(remote, token)) return token !== undefined;
    await this.#callers.catchUp(token, this.#visitors.get(remote)?.socket.remoteAddress ?? '');
    return this.recognise(remote, token);
  }

  /** Who can't be answered, or isn't worth it. */
  dismiss(remote: string): void {
    this.#visitors.get(remote)?.socket.destroy();
  }

  /** Closes every connection, including those that are upgraded or still in their TLS handshake. */
  dismissAll(): void {
    for (const { socket } of this.#visitors.values()) socket.destroy();
  }

  /** For one request. */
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
        if (visitor?.kind === 'known' && this.#heldBytes.known + bytes > heldBytesMax)
          throw new LockstepError('rate-limited', `requests under way hold more than ${heldBytesMax} bytes`);
        change(bytes);
        while (this.#heldBytes.stranger > strangerHeldBytesMax) this.#closeGreediest();
        // What it had sent already is not worth the work.
        if (visitor?.kind === 'gone')
          throw new LockstepError('rate-limited', 'the connection had too much data in flight');
      },
      [Symbol.dispose]: () => change(-own),
    };
  }

  #admit(socket: Socket): void {
    const remote = remoteOf(socket);
    const visitor: Visitor = { socket, kind: 'stranger', heldBytes: 0 };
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
      if (visitor.kind === 'stranger' && visitor.heldBytes > (greediest?.heldBytes ?? 0)) greediest = visitor;
    if (greediest === undefined) throw new Error('strangers hold bytes that none of them holds');
    this.#leave(greediest);
    greediest.socket.destroy();
  }

  #leave(visitor: Visitor): void {
    this.#heldBytes[visitor.kind] -= visitor.heldBytes;
    visitor.kind = 'gone';
    this.#heldBytes.gone += visitor.heldBytes;
  }
}
