import { LockstepError } from '@lockstep/contract/errors';
import { ownForeignCode } from '@lockstep/contract/foreign-code';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { idleConnectionMs, waitingForConnectionMax } from '../limits.ts';

/** A driver connection that `ConnectionPool` can manage. */
export interface Link {
  /** Returns false once the connection is broken. */
  readonly isSound: () => boolean;
  /** Closes the connection gracefully. */
  readonly leave: () => void;
  /** Closes the connection immediately. Pending queries may never settle. */
  readonly cut: () => void;
}

export interface PoolSize {
  readonly openMax: number;
  /** Maximum idle connections retained for reuse. */
  readonly idleMax: number;
  /** Maximum connection lifetime. 0 means unlimited. */
  readonly lifetimeSeconds: number;
}

interface Open<L> {
  readonly link: L;
  readonly sinceMs: number;
  /** Rejects if the driver throws inside a socket event handler. */
  readonly failed: Promise<never>;
  idle: NodeJS.Timeout | undefined;
}

/**
 * A pool of connections to one server with one login. Each operation has exclusive use of a connection, and waits for
 * one until its signal aborts. Discarding a connection frees its slot immediately, without waiting for the server or
 * driver.
 */
export class ConnectionPool<L extends Link> {
  readonly #connect: (signal: AbortSignal) => Promise<L>;
  readonly #size: PoolSize;
  readonly #idle: Open<L>[] = [];
  /** Waiters in FIFO order. Each receives a connection, or undefined if it may open a new one. */
  readonly #waiting = new Set<(given: Open<L> | undefined) => void>();
  #places = 0;
  #isClosed = false;

  constructor(connect: (signal: AbortSignal) => Promise<L>, size: PoolSize) {
    this.#connect = connect;
    this.#size = size;
  }

  /** Runs `work` on a pooled connection. On error, destroys the connection to discard its session state. */
  async use<T>(signal: AbortSignal, work: (link: L) => Promise<T>): Promise<T> {
    const open = await this.#take(signal);
    try {
      const result = await untilAborted(Promise.race([open.failed, work(open.link)]), signal);
      this.#giveBack(open);
      return result;
    } catch (error) {
      this.#giveUp(open);
      throw error;
    }
  }

  /** Closes idle connections now, and busy ones when their operations finish. */
  close(): void {
    this.#isClosed = true;
    for (const open of this.#idle.splice(0)) this.#end(open);
  }

  async #take(signal: AbortSignal): Promise<Open<L>> {
    signal.throwIfAborted();
    const idle = this.#soundIdle();
    if (idle !== undefined) return idle;
    if (this.#places < this.#size.openMax) this.#places++;
    else {
      const given = await this.#turn(signal);
      if (given !== undefined) return given;
    }
    try {
      return await this.#open(signal);
    } catch (error) {
      this.#freePlace();
      throw error;
    }
  }

  #soundIdle(): Open<L> | undefined {
    for (let open = this.#idle.pop(); open !== undefined; open = this.#idle.pop()) {
      clearTimeout(open.idle);
      if (this.#isGood(open)) return open;
      this.#end(open);
    }
    return undefined;
  }

  async #turn(signal: AbortSignal): Promise<Open<L> | undefined> {
    if (this.#waiting.size >= waitingForConnectionMax)
      throw new LockstepError('rate-limited', 'too many requests are waiting for this database');
    return await new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#waiting.delete(turn);
        reject(signal.reason);
      };
      const turn = (given: Open<L> | undefined): void => {
        this.#waiting.delete(turn);
        signal.removeEventListener('abort', leave);
        resolve(given);
      };
      signal.addEventListener('abort', leave, { once: true });
      this.#waiting.add(turn);
    });
  }

  async #open(signal: AbortSignal): Promise<Open<L>> {
    const failure = Promise.withResolvers<never>();
    failure.promise.catch(() => undefined);
    const connecting = ownForeignCode(failure.reject, () => this.#connect(signal));
    const link = await untilAborted(Promise.race([failure.promise, connecting]), signal, (late) => late.cut());
    return { link, sinceMs: performance.now(), failed: failure.promise, idle: undefined };
  }

  #isGood({ link, sinceMs }: Open<L>): boolean {
    const { lifetimeSeconds } = this.#size;
    return link.isSound() && (lifetimeSeconds === 0 || performance.now() - sinceMs < lifetimeSeconds * 1_000);
  }

  #giveBack(open: Open<L>): void {
    if (this.#isClosed || !this.#isGood(open)) return this.#end(open);
    const [next] = this.#waiting;
    if (next !== undefined) return next(open);
    if (this.#idle.length >= this.#size.idleMax) return this.#end(open);
    open.idle = setTimeout(() => {
      this.#idle.splice(this.#idle.indexOf(open), 1);
      this.#end(open);
    }, idleConnectionMs).unref();
    this.#idle.push(open);
  }

  #end(open: Open<L>): void {
    clearTimeout(open.idle);
    open.link.leave();
    this.#freePlace();
  }

  #giveUp(open: Open<L>): void {
    open.link.cut();
    this.#freePlace();
  }

  #freePlace(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#places--;
    else next(undefined);
  }
}
