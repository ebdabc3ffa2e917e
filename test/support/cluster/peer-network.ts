import { connect, createServer, type Server, type Socket } from 'node:net';
import { OneWayProxyPipe, type ProxyTrafficCounts, type LinkCondition } from './half-pipe.ts';

const proxyConnectTimeoutMs = 2_000;

/** A node's network addresses. Proxies identify the node by its unique source address. */
export interface PeerEndpoint {
  readonly name: string;
  /** Source address of outbound connections, in 127.0.0.0/8. */
  readonly source: string;
  /** Address of the node's peer listener, behind the proxy. */
  readonly listenAddress: { readonly host: string; readonly port: number };
}

export interface PeerConnectionCounts extends ProxyTrafficCounts {
  connections: number;
  refused: number;
  resets: number;
}

interface Connection {
  readonly dialer: string;
  readonly listener: string;
  readonly sockets: readonly [Socket, Socket];
  readonly pipes: OneWayProxyPipe[];
}

const healthy: LinkCondition = { kind: 'healthy' };

/**
 * Simulated cluster network, with a TCP proxy in front of each node's peer port. Link conditions apply per direction
 * and pair of nodes, regardless of which node opened the connection.
 */
export class PeerNetwork {
  readonly counts: PeerConnectionCounts = {
    bytes: 0,
    held: 0,
    delayed: 0,
    lost: 0,
    connections: 0,
    refused: 0,
    resets: 0,
  };
  readonly #random: () => number;
  readonly #conditions = new Map<string, LinkCondition>();
  readonly #connections = new Set<Connection>();
  readonly #servers = new Map<string, Server>();
  readonly #endpoints: readonly PeerEndpoint[];

  private constructor(endpoints: readonly PeerEndpoint[], random: () => number) {
    this.#endpoints = endpoints;
    this.#random = random;
  }

  static async open(endpoints: readonly PeerEndpoint[], random: () => number): Promise<PeerNetwork> {
    const network = new PeerNetwork(endpoints, random);
    for (const endpoint of endpoints) await network.#listen(endpoint);
    return network;
  }

  /** Returns the proxy address that peers use to reach a node. */
  getProxyAddress(name: string): string {
    const address = this.#servers.get(name)?.address();
    if (typeof address !== 'object' || address === null) throw new Error(`${name} has no proxy`);
    return `${address.address}:${address.port}`;
  }

  /** Sets the condition of the one-way link between two nodes. */
  set(from: string, to: string, condition: LinkCondition): void {
    this.#conditions.set(`${from}>${to}`, condition);
    this.#pump();
  }

  /** Sets the condition of all of a node's inbound links, outbound links, or both. */
  setNodeLinks(name: string, direction: 'to' | 'from' | 'both', condition: LinkCondition): void {
    for (const other of this.#endpoints) {
      if (other.name === name) continue;
      if (direction !== 'from') this.#conditions.set(`${other.name}>${name}`, condition);
      if (direction !== 'to') this.#conditions.set(`${name}>${other.name}`, condition);
    }
    this.#pump();
  }

  /** Restores all links and resumes delivery of buffered data. */
  heal(): void {
    this.#conditions.clear();
    this.#pump();
  }

  /** Resets both ends of every connection between two nodes. */
  reset(one: string, other: string): void {
    for (const connection of this.#connections) {
      const ends = [connection.dialer, connection.listener];
      if (!ends.includes(one) || !ends.includes(other)) continue;
      this.counts.resets++;
      for (const socket of connection.sockets) socket.resetAndDestroy();
    }
  }

  async close(): Promise<void> {
    const closed = [...this.#servers.values()].map(
      (server) => new Promise<void>((resolve) => server.close(() => resolve())),
    );
    for (const { sockets } of this.#connections) for (const socket of sockets) socket.destroy();
    await Promise.all(closed);
  }

  #listen(endpoint: PeerEndpoint): Promise<void> {
    const server = createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true }, (socket) =>
      this.#accept(socket, endpoint),
    );
    this.#servers.set(endpoint.name, server);
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(0, endpoint.listenAddress.host, resolve);
    });
  }

  #accept(dialed: Socket, to: PeerEndpoint): void {
    const from = this.#endpoints.find(({ source }) => source === dialed.remoteAddress);
    if (from === undefined) {
      this.counts.refused++;
      dialed.destroy();
      return;
    }
    this.counts.connections++;
    const upstream = connect({
      ...to.listenAddress,
      allowHalfOpen: true,
      noDelay: true,
      timeout: proxyConnectTimeoutMs,
    });
    const pipes: OneWayProxyPipe[] = [];
    const connection: Connection = { dialer: from.name, listener: to.name, sockets: [dialed, upstream], pipes };
    this.#connections.add(connection);
    const end = (socket: Socket, other: Socket): void => {
      socket.on('error', () => other.destroy());
      socket.on('close', () => {
        // After a clean close, buffered data can still be delivered. After an error, close the other end too.
        if (socket.errored !== null) other.destroy();
        if (dialed.destroyed && upstream.destroyed) this.#connections.delete(connection);
      });
    };
    end(dialed, upstream);
    end(upstream, dialed);
    upstream.once('timeout', () => {
      if (upstream.connecting) upstream.destroy(new Error(`connection to ${to.name} timed out`));
    });
    upstream.once('connect', () => {
      pipes.push(this.#pipe({ from, to }, dialed, upstream), this.#pipe({ from: to, to: from }, upstream, dialed));
      dialed.resume();
    });
  }

  #pipe(ends: { readonly from: PeerEndpoint; readonly to: PeerEndpoint }, from: Socket, to: Socket): OneWayProxyPipe {
    const link = `${ends.from.name}>${ends.to.name}`;
    const condition = (): LinkCondition => this.#conditions.get(link) ?? healthy;
    return new OneWayProxyPipe({ from, to, condition, random: this.#random, counts: this.counts });
  }

  #pump(): void {
    for (const { pipes } of this.#connections) for (const pipe of pipes) pipe.pump();
  }
}
