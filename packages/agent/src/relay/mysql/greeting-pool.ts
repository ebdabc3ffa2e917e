import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';
import { greetingReuseMs } from '../limits.ts';
import { abandonConnection, type GreetedConnection } from './greeted-connection.ts';

/** Maximum connections to MySQL that are open for unauthenticated clients. A server allows 151 in total by default. */
const greetedConnectionsMax = 32;

/**
 * Bounds what unauthenticated clients cause at the database. In MySQL's protocol the server speaks first, so the relay
 * must connect before it knows the client. If that client then fails, the next one gets the same connection.
 */
export class GreetingPool {
  readonly #connect: () => Promise<GreetedConnection>;
  /** The relay's limit on unauthenticated clients bounds the queue. */
  readonly #limiter = new ConcurrencyLimiter({ inFlightMax: greetedConnectionsMax });
  /** Each has the timer that abandons it. */
  readonly #unused = new Map<GreetedConnection, NodeJS.Timeout>();
  readonly #abandoning = new Set<Promise<void>>();
  #isClosed = false;

  constructor(connect: () => Promise<GreetedConnection>) {
    this.#connect = connect;
  }

  /** Calls `authenticate` with a connection. If that succeeds, the connection belongs to the caller. */
  async lend<T>(authenticate: (connection: GreetedConnection) => Promise<T>, signal: AbortSignal): Promise<T> {
    const task = async (): Promise<T> => {
      const connection = this.#takeUnused() ?? (await this.#connect());
      try {
        return await authenticate(connection);
      } catch (error) {
        this.release(connection);
        throw error;
      }
    };
    return await this.#limiter.run(task, { signal });
  }

  /** Accepts a connection on which nothing has been sent. */
  release(connection: GreetedConnection): void {
    const remainingMs = connection.greetedAtMs + greetingReuseMs - performance.now();
    if (this.#isClosed || remainingMs <= 0) return this.#abandon(connection);
    this.#unused.set(
      connection,
      setTimeout(() => this.#abandon(connection), remainingMs),
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const connection of this.#unused.keys()) this.#abandon(connection);
    await Promise.all(this.#abandoning);
  }

  #takeUnused(): GreetedConnection | undefined {
    const connection = [...this.#unused.keys()].find(({ stream }) => !stream.socket.destroyed);
    if (connection !== undefined) this.#remove(connection);
    return connection;
  }

  #remove(connection: GreetedConnection): void {
    clearTimeout(this.#unused.get(connection));
    this.#unused.delete(connection);
  }

  #abandon(connection: GreetedConnection): void {
    this.#remove(connection);
    const abandoning: Promise<void> = abandonConnection(connection).finally(() => this.#abandoning.delete(abandoning));
    this.#abandoning.add(abandoning);
  }
}
