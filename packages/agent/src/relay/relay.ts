// START HERE: a loopback port at which a program reaches a database with a password that never changes.
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { RequestError } from '@lockstep/client/request-error';
import { reportError } from '@lockstep/client/rotation/refresh-loop';
import { rethrowWithMessagePrefix } from '@lockstep/client/rotation/responses';
import type { Secret } from '@lockstep/contract/secret';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { isTimeout } from '@lockstep/database-connection/connect-timeout';
import type { Account } from './accounts/account.ts';
import type { AccountSource } from './accounts/account-source.ts';
import { DynamicRole } from './accounts/dynamic-role.ts';
import { StaticRole } from './accounts/static-role.ts';
import { type RelayAddress, relayHost as host } from './address.ts';
import type { RelayContext } from './context.ts';
import { loginTimeoutMs } from './limits.ts';
import { createMysqlProtocol } from './mysql/mysql-protocol.ts';
import { createPostgresqlProtocol } from './postgresql/postgresql-protocol.ts';
import type { AuthenticatedClient, Protocol } from './protocol.ts';
import { DatabaseRefusal } from './database-refusal.ts';
import type { RelayCounters, RelayStatus } from './status.ts';

/** Time after an account's creation for which a refused login is repeated, because a replica may still lack it. */
const replicationLagMsMax = 3_000;
/** Delay before such a login is repeated. */
const loginRetryDelayMs = 250;
/** Maximum clients that have not yet sent the password. A further one closes the oldest. */
const unauthenticatedClientsMax = 1_024;

export interface RelayOptions {
  /** The credentials of a dynamic or static database role, such as `database/creds/shop`. */
  readonly path: string;
  /** 0 selects a free port. */
  readonly port: number;
  /** What clients must send. It is of no use at the database. */
  readonly password: Secret;
  /** Called once the account has logged in, so that a relay which this one replaces can free the port. */
  readonly beforeListen?: () => Promise<void>;
}

/**
 * For each client that knows the relay's password, logs in to the database with the current account, and then copies
 * bytes in both directions. It does not pool connections, and never parses or repeats a statement.
 */
export class Relay {
  readonly #context: RelayContext;
  readonly #options: RelayOptions;
  readonly #accounts: AccountSource;
  readonly #protocol: Protocol;
  readonly #listener: Server = createServer({ noDelay: true }, (socket) => void this.#serve(socket));
  readonly #clients = new Set<Socket>();
  /** In the order of their arrival. */
  readonly #unauthenticated = new Set<Socket>();
  readonly #counters: RelayCounters = { opened: 0, refused: 0, failed: 0, interrupted: 0 };
  #address: RelayAddress | undefined;
  #isClosed = false;

  /**
   * Obtains the first account, checks that it can log in, and starts to listen.
   *
   * @throws {RequestError} If the cluster or the database refuses, or cannot be reached.
   * @throws {Error} With a code such as `EADDRINUSE`, if the port cannot be used.
   */
  static async start(context: RelayContext, options: RelayOptions): Promise<Relay> {
    const { path } = options;
    const opening = /\/static-creds\/[^/]+$/.test(path)
      ? StaticRole.open(context, path)
      : DynamicRole.open(context, path);
    const accounts = await opening.catch((error: unknown) => rethrowWithMessagePrefix(`read ${path}`, error));
    const relay = new Relay(context, options, accounts);
    try {
      await relay.#verify();
      await options.beforeListen?.();
      await relay.#listen();
      return relay;
    } catch (error) {
      await relay.close();
      throw error;
    }
  }

  private constructor(context: RelayContext, options: RelayOptions, accounts: AccountSource) {
    this.#context = context;
    this.#options = options;
    this.#accounts = accounts;
    const { password } = options;
    const getServers = () => accounts.latest.credential.servers;
    this.#protocol =
      getServers().endpoint.protocol === 'postgresql'
        ? createPostgresqlProtocol(password)
        : createMysqlProtocol({ password, getServers, onUnreachable: (error) => this.#reportFailure(error) });
  }

  /** It stays the same for as long as the relay runs. */
  get address(): RelayAddress {
    if (this.#address === undefined) throw new Error('the relay is not listening');
    return this.#address;
  }

  status(): RelayStatus {
    const { latest, nextChangeMs, obtainedCount, error } = this.#accounts;
    const formatTime = (timeMs: number | undefined) => (timeMs === undefined ? null : new Date(timeMs).toISOString());
    return {
      path: this.#options.path,
      address: `${host}:${this.address.port}`,
      accounts: this.#accounts.list().map(({ account, endsAtMs }) => ({
        username: account.credential.username,
        current: account === latest,
        connections: account.connectionCount,
        ends: formatTime(endsAtMs),
      })),
      next_change: formatTime(nextChangeMs),
      error: error ?? null,
      accounts_total: obtainedCount,
      connections_total: { ...this.#counters },
    };
  }

  /** Closes all connections, and revokes the accounts. Failures go to `onError`. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#listener.close();
    for (const socket of this.#clients) socket.destroy();
    await Promise.all([this.#protocol.close(), this.#accounts.close()]);
  }

  async #verify(): Promise<void> {
    const signal = AbortSignal.timeout(loginTimeoutMs);
    try {
      await this.#logIn(({ credential }) => this.#protocol.verify(credential, signal), signal);
    } catch (error) {
      const message = `cannot ${this.#loginAction}: ${toError(error).message}`;
      throw new RequestError({ kind: 'refused', code: 'failed-precondition', message });
    }
  }

  async #listen(): Promise<void> {
    const { port, password } = this.#options;
    await once(this.#listener.listen({ host, port, backlog: unauthenticatedClientsMax }), 'listening');
    // A failure to accept, such as EMFILE, affects one client.
    this.#listener.on('error', (error) => reportError(this.#context, 'accept a connection', error));
    const bound = this.#listener.address();
    const { protocol, database } = this.#accounts.latest.credential.servers.endpoint;
    this.#address = {
      protocol,
      host,
      port: typeof bound === 'object' && bound ? bound.port : port,
      database,
      password,
    };
  }

  async #serve(socket: Socket): Promise<void> {
    this.#clients.add(socket);
    socket.on('error', () => socket.destroy()).once('close', () => this.#clients.delete(socket));
    const client = await this.#authenticate(socket);
    if (client === undefined) return;
    const signal = AbortSignal.timeout(loginTimeoutMs);
    const connect = (account: Account) => account.connect((credential) => client.connect(credential, signal));
    try {
      const connection = await this.#logIn(connect, signal);
      this.#counters.opened += 1;
      await connection.closed;
      if (connection.wasInterrupted) this.#counters.interrupted += 1;
    } catch (error) {
      this.#reportFailure(error);
      client.refuse(toError(error));
    }
  }

  /** Returns undefined, and disconnects the client, unless it has sent the password and wants a session. */
  async #authenticate(socket: Socket): Promise<AuthenticatedClient | undefined> {
    this.#unauthenticated.add(socket);
    const [oldest = socket] = this.#unauthenticated;
    if (this.#unauthenticated.size > unauthenticatedClientsMax && this.#unauthenticated.delete(oldest))
      oldest.destroy();
    const abandoned = new AbortController();
    const abandon = (): void => abandoned.abort();
    const timer = setTimeout(abandon, loginTimeoutMs);
    socket.once('close', abandon);
    const client = await this.#protocol.authenticate(socket, abandoned.signal).catch(() => {
      this.#counters.refused += 1;
      return undefined;
    });
    clearTimeout(timer);
    socket.off('close', abandon);
    this.#unauthenticated.delete(socket);
    if (client === undefined) socket.destroySoon();
    return client;
  }

  /** Calls `attempt` with the current account, and again if the database refuses it and there is a reason to retry. */
  async #logIn<T>(attempt: (account: Account) => Promise<T>, signal: AbortSignal): Promise<T> {
    for (;;) {
      const account = await untilAborted(this.#accounts.getCurrent(), signal);
      if (this.#isClosed || account.hasEnded) throw new Error('the relay has no account');
      try {
        return await attempt(account);
      } catch (error) {
        if (!(error instanceof DatabaseRefusal && error.concernsCredential)) throw error;
        await untilAborted(this.#accounts.check(account), signal);
        if (account.hasEnded || account !== this.#accounts.latest) continue;
        if (this.#context.now() > account.obtainedAtMs + replicationLagMsMax) throw error;
        await sleep(loginRetryDelayMs);
      }
    }
  }

  get #loginAction(): string {
    return `log in to the database of ${this.#options.path}`;
  }

  #reportFailure(error: unknown): void {
    this.#counters.failed += 1;
    if (!this.#isClosed) reportError(this.#context, this.#loginAction, toError(error));
  }
}

function toError(error: unknown): Error {
  if (isTimeout(error)) return new Error('the database or the cluster did not answer in time', { cause: error });
  // Node.js reports a name whose addresses all fail as an AggregateError without a message.
  if (error instanceof AggregateError) return toError(error.errors[0]);
  return error instanceof Error ? error : new Error(String(error));
}
