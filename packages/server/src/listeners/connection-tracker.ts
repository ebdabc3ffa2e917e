import { BlockList, type Server, type Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { BoundedConnectionSet, getNetworkPrefix, formatRemoteAddress } from '@lockstep/net/bounded-connections';
import { isAddressInCidrs } from '@lockstep/net/cidr';
import { interceptConnections } from '@lockstep/core/peers/filter-connections';
import { HandshakeLimiter } from '@lockstep/core/peers/handshake-limiter';
import { normalizeRemoteAddress } from './credentials.ts';
import type { HandshakeQueue } from './handshake-queue.ts';
import { getThreadShare, type PortSharing } from './port-sharing.ts';
import { type ForwardedForConfig, type RequestOrigin, resolveRequestOrigin } from './proxy/forwarded-headers.ts';
import { type ProxyProtocolConfig, readProxyHeader } from './proxy/proxy-protocol.ts';
import { UnfinishedHandshakes } from './unfinished-handshakes.ts';

/**
 * Maximum memory for authenticated requests in flight per listener, sized for a few hundred busy clients with large
 * bodies.
 */
const inFlightRequestBytesMax = 256 * 1024 * 1024;
/**
 * Maximum memory for unauthenticated requests in flight. Beyond it, the unauthenticated connection that uses the most
 * is closed.
 */
export const unauthenticatedInFlightBytesMax: number = 32 * 1024 * 1024;

/** The load balancers that a listener trusts to report client addresses. By default it trusts none. */
export interface ProxyConfig {
  readonly protocol?: ProxyProtocolConfig | undefined;
  readonly forwardedFor?: ForwardedForConfig | undefined;
}

/** The token lookups that a listener needs to classify its connections. */
export interface TokenChecker {
  /** Returns whether the token is valid according to this node's applied state. An exception counts as false. */
  readonly isAlive: (token: Secret) => boolean;
  /**
   * Waits until this node has caught up with the leader, in case the token was just created. Rejects if the node cannot
   * serve requests.
   */
  readonly catchUp: (token: Secret, address: string) => Promise<void>;
}

/** A token checker for listeners that run before any token exists. */
export const rejectAllTokens: TokenChecker = { isAlive: () => false, catchUp: () => Promise.resolve() };

/** The listener memory charged to one request. Disposing of the reservation releases it. */
export interface MemoryReservation extends Disposable {
  /** Reserves more bytes. Throws `rate-limited` if the memory limit is reached. */
  readonly grow: (bytes: number) => void;
}

interface TrackedConnection {
  readonly socket: Socket;
  /**
   * The connection's source address (from TCP or a PROXY header), and whether it is trusted to send `X-Forwarded-For`.
   */
  source: { readonly address: string; readonly port: number | undefined; readonly isTrustedProxy: boolean };
  /** Address of the client that sent the latest request on this connection. */
  clientAddress: string;
  kind: 'unauthenticated' | 'authenticated' | 'closed';
  heldBytes: number;
}

/**
 * Tracks a listener's connections and the memory that their requests use.
 *
 * A connection is unauthenticated until it presents a valid token. Unauthenticated connections have their own count and
 * memory limits. Exceeding those limits never closes an authenticated connection.
 */
export class ConnectionTracker {
  readonly #tokenChecker: TokenChecker;
  readonly #proxy: ProxyConfig;
  readonly #unauthenticated: BoundedConnectionSet<string>;
  readonly #authenticated: BoundedConnectionSet<string>;
  readonly #handshakeLimiter: HandshakeLimiter;
  readonly #bytesMax: { readonly unauthenticated: number; readonly authenticated: number };
  readonly #connections = new Map<string, TrackedConnection>();
  readonly #heldBytes = { unauthenticated: 0, authenticated: 0, closed: 0 };

  constructor(
    tokenChecker: TokenChecker,
    limits: { readonly connectionsMax: number; readonly unauthenticatedMax: number } & PortSharing,
    proxy: ProxyConfig = {},
  ) {
    this.#proxy = proxy;
    this.#tokenChecker = tokenChecker;
    this.#unauthenticated = new BoundedConnectionSet(getThreadShare(limits.unauthenticatedMax, limits));
    this.#authenticated = new BoundedConnectionSet(getThreadShare(limits.connectionsMax, limits));
    this.#handshakeLimiter = new HandshakeLimiter(undefined, limits.threadCount);
    this.#bytesMax = {
      unauthenticated: getThreadShare(unauthenticatedInFlightBytesMax, limits),
      authenticated: getThreadShare(inFlightRequestBytesMax, limits),
    };
  }

  /**
   * Returns the `blockList` option of a TLS server, which sheds connections on arrival. Node.js checks it before it
   * creates a socket, which costs more than the accept.
   */
  createBlockList(handshakes: HandshakeQueue | undefined): BlockList {
    return Object.assign(new BlockList(), { check: (address: string) => this.#shedOnArrival(address, handshakes) });
  }

  /** Starts tracking the connections of a TCP or TLS server. Without `handshakes`, a TLS handshake starts at once. */
  watch(server: Server, handshakes?: HandshakeQueue): void {
    const { protocol } = this.#proxy;
    const unfinished = server instanceof TlsServer ? new UnfinishedHandshakes(server) : undefined;
    interceptConnections(server, (socket, accept) => {
      // A socket without an address is either closed or a wrapper around one that is already tracked.
      if (socket.remotePort === undefined) return accept();
      const peer = normalizeRemoteAddress(socket.remoteAddress);
      const isAuthorized =
        protocol !== undefined &&
        (protocol.behavior === 'use_always' || isAddressInCidrs(protocol.authorizedCidrs, peer));
      if (!isAuthorized && (protocol?.behavior === 'deny_unauthorized' || !this.#allowsHandshake(peer)))
        return void socket.destroy();
      const connection = this.#admit(socket, peer);
      const startHandshake = (): void => {
        unfinished?.add(socket);
        accept();
      };
      const acceptInTurn = (): void =>
        handshakes !== undefined && server instanceof TlsServer
          ? handshakes.add(socket, getNetworkPrefix({ remoteAddress: connection.clientAddress }), startHandshake)
          : accept();
      if (protocol === undefined) return acceptInTurn();
      readProxyHeader(socket, (address = peer, port = socket.remotePort) => {
        if (!isAuthorized) return acceptInTurn();
        if (!this.#allowsHandshake(address) || this.#shedOnArrival(address, handshakes)) return void socket.destroy();
        connection.source = this.#describeSource(address, port);
        this.#setClientAddress(connection, address);
        acceptInTurn();
      });
    });
  }

  /** Determines the client of a request, and counts the connection toward that client's limits. */
  resolveOrigin(remote: string, headerValues: (name: string) => readonly string[]): RequestOrigin {
    const { protocol, forwardedFor } = this.#proxy;
    const connection = this.#connections.get(remote);
    // If the connection has closed, the client address from its PROXY header is lost. Report an empty address in that
    // case, because the socket's address is the proxy's.
    const source =
      connection?.source ??
      this.#describeSource(protocol === undefined ? normalizeRemoteAddress(remote.replace(/:\d+$/, '')) : '');
    if (forwardedFor === undefined) return source;
    const origin = resolveRequestOrigin(forwardedFor, source, headerValues);
    if (connection !== undefined) this.#setClientAddress(connection, origin.address);
    return { ...origin, port: source.port };
  }

  /** Records activity on a connection. If there are too many connections, idle ones are closed first. */
  markActive(remote: string): void {
    this.#unauthenticated.touch(remote);
  }

  /** Returns whether a request on the connection has a memory reservation. */
  hasRequestInFlight(remote: string): boolean {
    return (this.#connections.get(remote)?.heldBytes ?? 0) > 0;
  }

  isAuthenticated(remote: string): boolean {
    return this.#connections.get(remote)?.kind === 'authenticated';
  }

  /**
   * Returns true if the connection is already authenticated or the token is valid. A valid token marks the connection
   * as authenticated, unless the limit on authenticated connections is reached.
   */
  authenticate(remote: string, token: Secret | undefined): boolean {
    const connection = this.#connections.get(remote);
    // A proxy sends many clients' requests over one connection, so check the token of each request from a proxy.
    if (connection?.kind === 'authenticated')
      return !connection.source.isTrustedProxy || (token !== undefined && this.#isAlive(token));
    if (token === undefined || connection?.kind !== 'unauthenticated' || !this.#isAlive(token)) return false;
    const network = getNetworkPrefix({ remoteAddress: connection.clientAddress });
    this.#handshakeLimiter.exempt(network);
    if (!this.#authenticated.hasRoom) return true;
    this.#unauthenticated.remove(remote);
    this.#authenticated.add(connection.socket, network);
    this.#heldBytes.unauthenticated -= connection.heldBytes;
    this.#heldBytes.authenticated += connection.heldBytes;
    connection.kind = 'authenticated';
    return true;
  }

  /**
   * Like `authenticate`, but catches up with the cluster if the token is unknown, since it may have just been created.
   */
  async authenticateAfterCatchUp(remote: string, token: Secret | undefined): Promise<boolean> {
    if (token === undefined || this.authenticate(remote, token)) return token !== undefined;
    await this.#tokenChecker.catchUp(token, this.#connections.get(remote)?.clientAddress ?? '');
    return this.authenticate(remote, token);
  }

  /** Closes the connection without a response. */
  close(remote: string): void {
    this.#connections.get(remote)?.socket.destroy();
  }

  /** Closes every connection, including those that are upgraded or still in their TLS handshake. */
  closeAll(): void {
    for (const { socket } of this.#connections.values()) socket.destroy();
  }

  /** Creates an empty memory reservation for one request. */
  reserve(remote: string): MemoryReservation {
    const connection = this.#connections.get(remote);
    let reservedBytes = 0;
    const change = (bytes: number): void => {
      if (connection === undefined) return;
      reservedBytes += bytes;
      connection.heldBytes += bytes;
      this.#heldBytes[connection.kind] += bytes;
    };
    return {
      grow: (bytes) => {
        if (
          connection?.kind === 'authenticated' &&
          this.#heldBytes.authenticated + bytes > this.#bytesMax.authenticated
        )
          throw new LockstepError(
            'rate-limited',
            `requests in flight use more than ${this.#bytesMax.authenticated} bytes`,
          );
        change(bytes);
        while (this.#heldBytes.unauthenticated > this.#bytesMax.unauthenticated) this.#closeLargestConsumer();
        // Do not process the buffered requests of a closed connection.
        if (connection?.kind === 'closed')
          throw new LockstepError('rate-limited', 'the connection had too much data in flight');
      },
      [Symbol.dispose]: () => change(-reservedBytes),
    };
  }

  #isAlive(token: Secret): boolean {
    try {
      return this.#tokenChecker.isAlive(token);
    } catch {
      // In a gRPC interceptor, the error would end the process. The request's own lookup reports it.
      return false;
    }
  }

  #shedOnArrival(remoteAddress: string, handshakes: HandshakeQueue | undefined): boolean {
    // A full listener evicts a flood's oldest connections. Those are the ones whose handshakes have started.
    const { hasRoom, count } = this.#unauthenticated;
    return handshakes?.shedOnArrival(getNetworkPrefix({ remoteAddress }), hasRoom ? undefined : count / 2) ?? false;
  }

  #describeSource(address: string, port?: number): TrackedConnection['source'] {
    const cidrs = this.#proxy.forwardedFor?.authorizedCidrs;
    return { address, port, isTrustedProxy: cidrs !== undefined && isAddressInCidrs(cidrs, address) };
  }

  /**
   * Applies the handshake rate limit. A proxy that terminates TLS is exempt, because it connects for all its clients.
   */
  #allowsHandshake(address: string): boolean {
    return (
      this.#handshakeLimiter.tryAdmit(getNetworkPrefix({ remoteAddress: address })) ||
      this.#describeSource(address).isTrustedProxy
    );
  }

  #setClientAddress(connection: TrackedConnection, address: string): void {
    if (connection.clientAddress === address) return;
    connection.clientAddress = address;
    this.#unauthenticated.move(formatRemoteAddress(connection.socket), getNetworkPrefix({ remoteAddress: address }));
  }

  #admit(socket: Socket, address: string): TrackedConnection {
    const remote = formatRemoteAddress(socket);
    // Connections are tracked by remote address and port, which two connections to different local addresses can share.
    // Close the older one, so that the client address in its PROXY header is not attributed to the newer one.
    if (this.#proxy.protocol !== undefined) this.close(remote);
    const connection: TrackedConnection = {
      socket,
      source: this.#describeSource(address, socket.remotePort),
      clientAddress: address,
      kind: 'unauthenticated',
      heldBytes: 0,
    };
    this.#connections.set(remote, connection);
    this.#unauthenticated.add(socket, getNetworkPrefix(socket));
    socket.once('close', () => {
      this.#markClosed(connection);
      if (this.#connections.get(remote) === connection) this.#connections.delete(remote);
    });
    return connection;
  }

  #closeLargestConsumer(): void {
    let largest: TrackedConnection | undefined;
    for (const connection of this.#connections.values())
      if (connection.kind === 'unauthenticated' && connection.heldBytes > (largest?.heldBytes ?? 0))
        largest = connection;
    if (largest === undefined)
      throw new Error('memory is charged to unauthenticated connections, but none of them holds any');
    this.#markClosed(largest);
    largest.socket.destroy();
  }

  #markClosed(connection: TrackedConnection): void {
    this.#heldBytes[connection.kind] -= connection.heldBytes;
    connection.kind = 'closed';
    this.#heldBytes.closed += connection.heldBytes;
  }
}
