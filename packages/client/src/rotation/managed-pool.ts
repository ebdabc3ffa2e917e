import { randomUUID } from 'node:crypto';
import type { AuthenticatedClient } from '../authenticated-client.ts';
import type { Client } from '../client.ts';
import { RequestError } from '../request-error.ts';
import {
  type DatabaseCredentials,
  type DatabasePool,
  LeasedPool,
  mayIndicateRevokedDatabaseUser,
} from './leased-pool.ts';
import { type BackgroundOptions, pickRenewalDelayMs, RefreshLoop, reportError } from './refresh-loop.ts';
import { renewLease } from './renew-lease.ts';
import { requireAppliedOutcome, requireText, rethrowWithMessagePrefix } from './responses.ts';

/** Default time that closing a pool waits for work in progress. Matches Kubernetes' termination grace period. */
const drainTimeoutMsDefault = 30_000;
/** Delay before a lease is checked after the database rejected its account. Limits the checks to one a second. */
const leaseCheckDelayAfterAuthErrorMs = 1_000;

export interface ManagedPoolOptions<Pool extends DatabasePool> extends BackgroundOptions {
  /** Mount path of the database engine. Defaults to `database`. */
  readonly mount?: string;
  /** A dynamic role with password credentials. */
  readonly role: string;
  /** Creates a `pg` or `mysql2/promise` pool. It is called once for each account. */
  readonly createPool: (credentials: DatabaseCredentials) => Pool;
  /** Time that `close` waits for work in flight before it revokes the lease. Defaults to 30 seconds. */
  readonly drainTimeoutMs?: number;
}

/** A connection pool whose database account is renewed and replaced automatically. */
export interface ManagedPool<Pool extends DatabasePool> {
  /** Calls `query` on the current pool. Only the form that returns a promise is supported. */
  readonly query: Pool['query'];
  /**
   * Runs `work` with the current pool, which stays open until `work` settles or its lease expires. Use it for
   * transactions and query builders. Do not keep the pool afterwards.
   */
  readonly use: <Result>(work: (pool: Pool) => Result | Promise<Result>) => Promise<Result>;
  /** Waits for work in flight, closes the connections and revokes the leases. Failures go to `onError`. */
  readonly close: () => Promise<void>;
}

type LeaseClient = Pick<Client, 'request'> & Partial<Pick<AuthenticatedClient, 'getTokenSignal'>>;

/**
 * Opens a connection pool with a leased database account, and renews the lease after about half of each TTL.
 *
 * It switches to a new account and pool when the lease or its token nears the maximum TTL, or is revoked. The previous
 * pool finishes its work and closes before its lease is revoked.
 *
 * @throws If the first account cannot be created or cannot connect. Later failures go to `onError`.
 * @example
 * const database = await managePool(client, {
 *   role: 'orders',
 *   createPool: (credentials) => new pg.Pool({ host: 'db.internal', database: 'shop', ...credentials }),
 * });
 * const { rows } = await database.query('SELECT * FROM orders WHERE id = $1', [id]);
 */
export async function managePool<Pool extends DatabasePool>(
  client: LeaseClient,
  options: ManagedPoolOptions<Pool>,
): Promise<ManagedPool<Pool>> {
  const rotator = new PoolRotator(client, options);
  await rotator.start();
  return {
    query: (...args: Parameters<DatabasePool['query']>) => rotator.use((pool) => pool.query(...args)),
    use: (work) => rotator.use(work),
    close: () => rotator.close(),
  };
}

interface Account<Pool extends DatabasePool> {
  readonly pool: LeasedPool<Pool>;
  readonly leaseId: string;
  readonly ttlSeconds: number;
  /** Aborts when the token that owns the lease is replaced. The lease ends when that token expires. */
  readonly tokenSignal: AbortSignal | undefined;
}

class PoolRotator<Pool extends DatabasePool> {
  readonly #client: LeaseClient;
  readonly #options: ManagedPoolOptions<Pool>;
  readonly #path: string;
  /** One promise for each replaced account whose pool is still closing or whose lease is still being revoked. */
  readonly #retirements = new Set<Promise<void>>();
  /** Aborts when `close` stops waiting for work in flight. */
  readonly #drainTimeout = new AbortController();
  readonly #wake = (): void => this.#renewal?.wake();
  /**
   * Idempotency key of the next request for credentials. If a request is repeated with the same key, the server revokes
   * the lease that the earlier attempt created.
   */
  #idempotencyKey = randomUUID();
  #current: Account<Pool> | undefined;
  #renewal: RefreshLoop | undefined;
  #closing: Promise<void> | undefined;

  constructor(client: LeaseClient, options: ManagedPoolOptions<Pool>) {
    this.#client = client;
    this.#options = options;
    this.#path = `${options.mount ?? 'database'}/creds/${options.role}`;
  }

  async start(): Promise<void> {
    const delayMs = await this.#replaceAccount().catch((error: unknown) =>
      rethrowWithMessagePrefix(`read ${this.#path}`, error),
    );
    const action = `renew the credentials from ${this.#path}`;
    const { onError } = this.#options;
    this.#renewal = new RefreshLoop({ action, onError, run: (signal) => this.#refresh(signal) }, delayMs);
  }

  async use<Result>(work: (pool: Pool) => Result | Promise<Result>): Promise<Result> {
    if (this.#current === undefined || this.#closing !== undefined)
      throw new Error(`the pool for ${this.#path} is closed`);
    try {
      return await this.#current.pool.use(work);
    } catch (error) {
      this.#checkLeaseAfter(error);
      throw error;
    }
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#shutDown());
  }

  async #shutDown(): Promise<void> {
    const timer = setTimeout(() => this.#drainTimeout.abort(), this.#options.drainTimeoutMs ?? drainTimeoutMsDefault);
    // Wait for any request for credentials to finish. Cancelling it would lose the new lease's ID, so the lease could
    // not be revoked.
    await this.#renewal?.stop();
    this.#retireCurrent();
    await Promise.all(this.#retirements);
    clearTimeout(timer);
  }

  async #refresh(signal: AbortSignal): Promise<number> {
    const account = this.#current;
    if (account !== undefined && (await this.#renewLease(account)))
      return pickRenewalDelayMs(account.ttlSeconds * 1_000);
    signal.throwIfAborted();
    return await this.#replaceAccount();
  }

  /** Returns true if the lease is valid for another full TTL, and false if the account must be replaced. */
  async #renewLease({ leaseId, ttlSeconds, tokenSignal }: Account<Pool>): Promise<boolean> {
    try {
      const { kind } = await renewLease(this.#client, leaseId, ttlSeconds);
      return kind === 'full' && tokenSignal?.aborted !== true;
    } catch (error) {
      // The lease ends with its replaced token, so a retry gains nothing.
      if (tokenSignal?.aborted === true) return false;
      throw error;
    }
  }

  /** Switches to a new account, and returns the delay before its first renewal. */
  async #replaceAccount(): Promise<number> {
    const startedMs = performance.now();
    const account = await this.#openAccount();
    this.#retireCurrent();
    this.#current = account;
    account.tokenSignal?.addEventListener('abort', this.#wake);
    if (account.tokenSignal?.aborted === true) return 0;
    // Subtract the time spent connecting, which counts against the lease's TTL.
    return pickRenewalDelayMs(account.ttlSeconds * 1_000 - 2 * (performance.now() - startedMs));
  }

  async #openAccount(): Promise<Account<Pool>> {
    const tokenSignal = this.#client.getTokenSignal?.();
    const outcome = await this.#client.request('read', this.#path, {}, { idempotencyKey: this.#idempotencyKey });
    // If the request failed, keep the idempotency key for the retry, so that the server revokes any lease that a failed
    // attempt created.
    const { data, lease } = requireAppliedOutcome(outcome);
    this.#idempotencyKey = randomUUID();
    if (lease === undefined) throw new Error(`${this.#path} returned no lease; use a dynamic database role`);
    let pool: LeasedPool<Pool> | undefined;
    try {
      const credentials = { user: requireText(data, 'username'), password: requireText(data, 'password') };
      pool = new LeasedPool(this.#options.createPool, credentials, (error) => {
        reportError(this.#options, `keep a connection for ${this.#path}`, error);
        this.#checkLeaseAfter(error);
      });
      await pool.check();
      return { pool, leaseId: lease.id, ttlSeconds: lease.durationSeconds, tokenSignal };
    } catch (error) {
      await pool?.drain(0);
      await this.#revokeLease(lease.id);
      throw error;
    }
  }

  /** Schedules an early lease check if a query error suggests that the database account was revoked. */
  #checkLeaseAfter(error: unknown): void {
    if (mayIndicateRevokedDatabaseUser(error)) this.#renewal?.wake(leaseCheckDelayAfterAuthErrorMs);
  }

  #retireCurrent(): void {
    const account = this.#current;
    if (account === undefined) return;
    this.#current = undefined;
    account.tokenSignal?.removeEventListener('abort', this.#wake);
    const retirement = this.#retire(account)
      .catch((error: unknown) => reportError(this.#options, `close a pool for ${this.#path}`, error))
      .finally(() => this.#retirements.delete(retirement));
    this.#retirements.add(retirement);
  }

  async #retire({ pool, leaseId, ttlSeconds }: Account<Pool>): Promise<void> {
    // Wait at most one TTL for running queries. The lease is no longer renewed, so it has expired by then.
    if (!(await pool.drain(ttlSeconds * 1_000, this.#drainTimeout.signal)))
      reportError(this.#options, `drain a pool for ${this.#path}`, 'connections are still in use; revoking its lease');
    await this.#revokeLease(leaseId);
  }

  async #revokeLease(leaseId: string): Promise<void> {
    // Put the lease ID in the path, so that a policy can allow the service to revoke only the leases of its own role.
    const outcome = await this.#client.request('write', `sys/leases/revoke/${leaseId}`, { sync: true });
    if (outcome.kind !== 'applied')
      reportError(this.#options, `revoke a lease from ${this.#path}`, new RequestError(outcome));
  }
}
