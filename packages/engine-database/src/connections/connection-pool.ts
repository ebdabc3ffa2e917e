import { LockstepError } from '@lockstep/contract/errors';
import { withDatabaseDriverErrorHandler } from '@lockstep/contract/driver-errors';
import { untilAborted } from '@lockstep/contract/until-aborted';

/** Time after which an idle connection is closed. */
const idleConnectionTimeoutMs = 60_000;
/** Maximum requests waiting for a connection, per node and database. Further requests are rejected immediately. */
export const requestsWaitingForConnectionMax = 1_000;

/** A driver connection that `ConnectionPool` can manage. */
export interface PooledConnection {
  /** Returns false once the connection is broken. */
  readonly isHealthy: () => boolean;
  /** Closes the connection gracefully. */
  readonly close: () => void;
  /** Closes the connection immediately. Pending queries may never settle. */
  readonly destroy: () => void;
}

export interface ConnectionPoolLimits {
  readonly openMax: number;
  /** Maximum idle connections retained for reuse. */
  readonly idleMax: number;
  /** Maximum connection lifetime. 0 means unlimited. */
  readonly lifetimeSeconds: number;
}

/** Checks an idle connection before reuse. Rejects if its server has failed or is no longer the primary. */
type ConnectionValidator<L> = (connection: L, signal: AbortSignal) => Promise<void>;

interface PoolEntry<L> {
  readonly connection: L;
  readonly sinceMs: number;
  /**
   * Aborts if the driver throws inside a socket event handler. A promise would retain every operation that has raced
   * it.
   */
  readonly failed: AbortSignal;
  idleTimer: NodeJS.Timeout | undefined;
}

/**
 * A pool of connections to one server with one login. Each operation has exclusive use of a connection, and waits for
 * one until its signal aborts. Discarding a connection frees its slot immediately, without waiting for the server or
 * driver.
 */
export class ConnectionPool<L extends PooledConnection> {
  readonly #connect: (signal: AbortSignal) => Promise<L>;
  readonly #size: ConnectionPoolLimits;
  readonly #validate: ConnectionValidator<L> | undefined;
  readonly #idle: PoolEntry<L>[] = [];
  /** Callers waiting for a connection, in FIFO order. A caller that receives undefined may open a new connection. */
  readonly #waiting = new Set<(handedOver: PoolEntry<L> | undefined) => void>();
  #usedSlots = 0;
  #isClosed = false;

  constructor(
    connect: (signal: AbortSignal) => Promise<L>,
    size: ConnectionPoolLimits,
    validate?: ConnectionValidator<L>,
  ) {
    this.#validate = validate;
    this.#connect = connect;
    this.#size = size;
  }

  /** Runs `work` on a pooled connection. On error, destroys the connection to discard its session state. */
  async use<T>(signal: AbortSignal, work: (connection: L) => Promise<T>): Promise<T> {
    const entry = await this.#acquire(signal);
    try {
      const result = await untilAborted(untilAborted(work(entry.connection), entry.failed), signal);
      this.#release(entry);
      return result;
    } catch (error) {
      this.#destroy(entry);
      throw error;
    }
  }

  /** Closes idle connections now, and busy ones when their operations finish. */
  close(): void {
    this.#isClosed = true;
    for (const entry of this.#idle.splice(0)) this.#retire(entry);
  }

  async #acquire(signal: AbortSignal): Promise<PoolEntry<L>> {
    signal.throwIfAborted();
    const idle = this.#takeHealthyIdle();
    if (idle !== undefined && (this.#validate === undefined || (await this.#revalidate(idle, signal)))) return idle;
    signal.throwIfAborted();
    if (this.#usedSlots < this.#size.openMax) this.#usedSlots++;
    else {
      const handedOver = await this.#waitForSlot(signal);
      if (handedOver !== undefined) return handedOver;
    }
    try {
      return await this.#open(signal);
    } catch (error) {
      this.#freeSlot();
      throw error;
    }
  }

  /**
   * Returns whether the connection is usable. If it is not, also discards the idle connections, which use the same
   * server.
   */
  async #revalidate(entry: PoolEntry<L>, signal: AbortSignal): Promise<boolean> {
    try {
      await this.#validate?.(entry.connection, signal);
      return true;
    } catch {
      for (const stale of [entry, ...this.#idle.splice(0)]) this.#destroy(stale);
      return false;
    }
  }

  #takeHealthyIdle(): PoolEntry<L> | undefined {
    for (let entry = this.#idle.pop(); entry !== undefined; entry = this.#idle.pop()) {
      clearTimeout(entry.idleTimer);
      if (this.#isReusable(entry)) return entry;
      this.#retire(entry);
    }
    return undefined;
  }

  async #waitForSlot(signal: AbortSignal): Promise<PoolEntry<L> | undefined> {
    if (this.#waiting.size >= requestsWaitingForConnectionMax)
      throw new LockstepError('rate-limited', 'too many requests are waiting for this database');
    return await new Promise((resolve, reject) => {
      const onAbort = (): void => {
        this.#waiting.delete(waiter);
        reject(signal.reason);
      };
      const waiter = (handedOver: PoolEntry<L> | undefined): void => {
        this.#waiting.delete(waiter);
        signal.removeEventListener('abort', onAbort);
        resolve(handedOver);
      };
      signal.addEventListener('abort', onAbort, { once: true });
      this.#waiting.add(waiter);
    });
  }

  async #open(signal: AbortSignal): Promise<PoolEntry<L>> {
    const failure = new AbortController();
    const connecting = withDatabaseDriverErrorHandler(
      (error) => failure.abort(error),
      () => this.#connect(signal),
    );
    const connection = await untilAborted(untilAborted(connecting, failure.signal), signal, (late) => late.destroy());
    return { connection, sinceMs: performance.now(), failed: failure.signal, idleTimer: undefined };
  }

  #isReusable({ connection, sinceMs }: PoolEntry<L>): boolean {
    const { lifetimeSeconds } = this.#size;
    return connection.isHealthy() && (lifetimeSeconds === 0 || performance.now() - sinceMs < lifetimeSeconds * 1_000);
  }

  #release(entry: PoolEntry<L>): void {
    if (this.#isClosed || !this.#isReusable(entry)) return this.#retire(entry);
    const [next] = this.#waiting;
    if (next !== undefined) return next(entry);
    if (this.#idle.length >= this.#size.idleMax) return this.#retire(entry);
    entry.idleTimer = setTimeout(() => {
      this.#idle.splice(this.#idle.indexOf(entry), 1);
      this.#retire(entry);
    }, idleConnectionTimeoutMs).unref();
    this.#idle.push(entry);
  }

  #retire(entry: PoolEntry<L>): void {
    clearTimeout(entry.idleTimer);
    entry.connection.close();
    this.#freeSlot();
  }

  #destroy(entry: PoolEntry<L>): void {
    clearTimeout(entry.idleTimer);
    entry.connection.destroy();
    this.#freeSlot();
  }

  #freeSlot(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#usedSlots--;
    else next(undefined);
  }
}
