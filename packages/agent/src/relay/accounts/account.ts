import type { RelayedConnection } from '../relayed-connection.ts';
import type { Credential } from './credential.ts';

/** A database account, and the connections that have logged in with it. A connection never changes its account. */
export class Account {
  readonly credential: Credential;
  /** In milliseconds since the Unix epoch. */
  readonly obtainedAtMs: number;
  readonly #onUnused: () => void;
  readonly #connections = new Set<RelayedConnection>();
  #loginsInFlight = 0;
  #drainSilenceMs: number | undefined;
  #hasEnded = false;

  /** @param onUnused - Called whenever the last connection has closed. */
  constructor(credential: Credential, obtainedAtMs: number, onUnused: () => void) {
    this.credential = credential;
    this.obtainedAtMs = obtainedAtMs;
    this.#onUnused = onUnused;
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  get isInUse(): boolean {
    return this.#connections.size + this.#loginsInFlight > 0;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Opens a connection. The account is in use from the start of the login, so it is not revoked meanwhile. */
  async connect(logIn: (credential: Credential) => Promise<RelayedConnection>): Promise<RelayedConnection> {
    this.#loginsInFlight += 1;
    try {
      const connection = await logIn(this.credential);
      this.#add(connection);
      return connection;
    } finally {
      this.#loginsInFlight -= 1;
      if (!this.isInUse) this.#onUnused();
    }
  }

  /** Closes each connection once it has been idle for `silenceMs`. */
  drain(silenceMs: number): void {
    this.#drainSilenceMs = silenceMs;
    for (const connection of this.#connections) connection.closeWhenIdle(silenceMs);
  }

  /** Closes all connections at once. */
  end(): void {
    this.#hasEnded = true;
    for (const connection of this.#connections) connection.destroy();
  }

  #add(connection: RelayedConnection): void {
    this.#connections.add(connection);
    void connection.closed.then(() => {
      this.#connections.delete(connection);
      if (!this.isInUse) this.#onUnused();
    });
    if (this.#hasEnded) connection.destroy();
    else if (this.#drainSilenceMs !== undefined) connection.closeWhenIdle(this.#drainSilenceMs);
  }
}
