import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { getErrorMessage } from '@lockstep/contract/errors';
import { timerDelayMsMax } from './limits.ts';

/** Time limit for the first query with new credentials. pg has no connection timeout by default. */
const poolTestQueryTimeoutMs = 10_000;
/**
 * Delays between attempts of the first query with new credentials. A new account takes a moment to reach a read
 * replica.
 */
const poolTestQueryRetryDelaysMs: readonly number[] = [100, 400, 1_500];

/** The methods that a `Pool` of `pg` and a `Pool` of `mysql2/promise` have in common. */
export interface DatabasePool {
  query(sql: string): Promise<unknown>;
  end(): Promise<void>;
}

/** A database account, with the option names of both `pg` and `mysql2`. */
export interface DatabaseCredentials {
  readonly user: string;
  readonly password: string;
}

/**
 * A connection pool for one database account. It tracks the work in flight so that `drain` can wait for it, because
 * `pg` and `mysql2` fail or abandon queued queries when a pool is closed.
 */
export class LeasedPool<Pool extends DatabasePool> {
  readonly #pool: Pool;
  readonly #password: string;
  readonly #inFlight = new Set<Promise<unknown>>();
  #isEnded = false;

  /** @param onIdleError - Receives the failures of idle connections, without the password. */
  constructor(
    createPool: (credentials: DatabaseCredentials) => Pool,
    credentials: DatabaseCredentials,
    onIdleError: (error: Error) => void,
  ) {
    this.#password = credentials.password;
    try {
      this.#pool = createPool(credentials);
    } catch (error) {
      throw this.#redact(error);
    }
    if (!(this.#pool instanceof EventEmitter)) return;
    // Listen for errors on both the pool and each connection, because an `error` event without a listener ends the
    // process. pg reports an idle connection's errors on the pool, and a checked-out connection's errors on the
    // connection itself.
    this.#pool.on('connect', (connection: EventEmitter) => connection.on('error', () => undefined));
    this.#pool.on('error', (error) => {
      if (!this.#isEnded) onIdleError(this.#redact(error));
    });
  }

  /** Resolves when the account can run a query. */
  async check(): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      try {
        if (await finishesWithin(poolTestQueryTimeoutMs, this.#pool.query('SELECT 1'))) return;
        break;
      } catch (error) {
        const delayMs = poolTestQueryRetryDelaysMs[attempt];
        if (delayMs === undefined) throw this.#redact(error);
        await sleep(delayMs);
      }
    }
    throw new Error(`the database did not respond within ${poolTestQueryTimeoutMs / 1_000} s`);
  }

  async use<Result>(work: (pool: Pool) => Result | Promise<Result>): Promise<Result> {
    const running = Promise.resolve(this.#pool).then(work);
    this.#inFlight.add(running);
    try {
      return await running;
    } finally {
      this.#inFlight.delete(running);
    }
  }

  /** Waits for the work in flight, then closes the connections. Returns false on timeout or abort. */
  async drain(timeoutMs: number, signal?: AbortSignal): Promise<boolean> {
    const deadline = performance.now() + timeoutMs;
    const isDrained = await finishesWithin(timeoutMs, Promise.allSettled(this.#inFlight), signal);
    this.#isEnded = true;
    // Ignore errors: `end` fails only for broken connections, and revoking the lease closes any that remain.
    const ended = this.#pool.end().catch(() => undefined);
    return isDrained && (await finishesWithin(deadline - performance.now(), ended, signal));
  }

  /** Copies only a driver error's message and code. Other properties can hold the connection settings. */
  #redact(error: unknown): Error {
    const code = getDriverCode(error);
    const message = getErrorMessage(error) || code;
    const forms = [this.#password, encodeURIComponent(this.#password)];
    return Object.assign(new Error(forms.reduce((text, form) => text.replaceAll(form, '[secret]'), message)), { code });
  }
}

/** Error codes that PostgreSQL (SQLSTATE), MySQL and MariaDB return after an account has been revoked. */
const revokedAccountCodes: ReadonlySet<string> = new Set([
  '28000', // invalid_authorization_specification
  '28P01', // invalid_password
  '57P01', // admin_shutdown
  'ER_ACCESS_DENIED_ERROR',
  'ER_ACCESS_DENIED_NO_PASSWORD_ERROR',
  'ER_ACCOUNT_HAS_BEEN_LOCKED',
  'PROTOCOL_CONNECTION_LOST',
]);

/** Returns true if a driver's error may mean that the account was revoked. */
export function mayIndicateRevokedDatabaseUser(error: unknown): boolean {
  // Check the cause too, because ORMs wrap the driver's error.
  return [error, error instanceof Error ? error.cause : undefined].some((one) =>
    revokedAccountCodes.has(getDriverCode(one)),
  );
}

function getDriverCode(error: unknown): string {
  return typeof error === 'object' && error !== null && 'code' in error ? String(error.code) : '';
}

/** Returns true when `work` resolves, or false after the timeout or when `signal` aborts. */
function finishesWithin(timeoutMs: number, work: Promise<unknown>, signal?: AbortSignal): Promise<boolean> {
  let giveUp = (): void => undefined;
  const timeout = new Promise<boolean>((resolve) => {
    giveUp = () => resolve(false);
  });
  const timer = setTimeout(giveUp, Math.max(0, Math.min(timeoutMs, timerDelayMsMax)));
  signal?.addEventListener('abort', giveUp);
  if (signal?.aborted === true) giveUp();
  return Promise.race([work.then(() => true), timeout]).finally(() => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', giveUp);
  });
}
