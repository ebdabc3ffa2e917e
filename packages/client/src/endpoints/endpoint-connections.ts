import type { EndpointPool } from './endpoint-pool.ts';
import type { Endpoint } from './endpoint.ts';

/**
 * A transport's connections, by endpoint. When the pool drops an endpoint's connection, later requests open a new one,
 * which a load balancer can route to another node. The old one closes after its last request, so that no outcome
 * becomes unknown.
 */
export class EndpointConnections<Connection extends { readonly close: () => void }> {
  readonly #open: (endpoint: Endpoint) => Connection;
  readonly #byEndpoint = new Map<Endpoint, Connection>();
  /** The requests in flight on each open connection. Its place in `#byEndpoint` counts as one. */
  readonly #useCounts = new Map<Connection, number>();
  readonly #stopListening: () => void;

  constructor(pool: EndpointPool, open: (endpoint: Endpoint) => Connection) {
    this.#open = open;
    // Throws at once if the TLS or proxy settings are invalid.
    this.#get(pool.configured[0]);
    this.#stopListening = pool.onDrop((endpoint) => {
      const connection = this.#byEndpoint.get(endpoint);
      this.#byEndpoint.delete(endpoint);
      if (connection !== undefined) this.#release(connection);
    });
  }

  async use<T>(endpoint: Endpoint, send: (connection: Connection) => Promise<T>): Promise<T> {
    const connection = this.#get(endpoint);
    this.#useCounts.set(connection, (this.#useCounts.get(connection) ?? 0) + 1);
    try {
      return await send(connection);
    } finally {
      this.#release(connection);
    }
  }

  close(): void {
    this.#stopListening();
    for (const connection of this.#useCounts.keys()) connection.close();
  }

  #get(endpoint: Endpoint): Connection {
    const known = this.#byEndpoint.get(endpoint);
    if (known !== undefined) return known;
    const connection = this.#open(endpoint);
    this.#byEndpoint.set(endpoint, connection);
    this.#useCounts.set(connection, 1);
    return connection;
  }

  #release(connection: Connection): void {
    const count = (this.#useCounts.get(connection) ?? 0) - 1;
    if (count > 0) return void this.#useCounts.set(connection, count);
    this.#useCounts.delete(connection);
    // The connection may still be processing the end of its last response.
    setImmediate(connection.close);
  }
}
