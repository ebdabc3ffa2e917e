import { LockstepError } from '@lockstep/contract/errors';
import { ownForeignCode } from '@lockstep/contract/foreign-code';
import { untilAborted } from '@lockstep/contract/until-aborted';
import { idleConnectionMs, waitingForConnectionMax } from '../limits.ts';

/** One connection of a driver's. */
export interface Link {
  /** Not so once it broke. */
  readonly isSound: () => boolean;
  /** Says farewell, and closes. */
  readonly leave: () => void;
  /** Closes at once. Whoever waits for an answer need not hear of it. */
  readonly cut: () => void;
}

export interface PoolSize {
  readonly openMax: number;
  /** Kept open for the next who needs one. */
  readonly idleMax: number;
  /** 0 is for ever. */
  readonly lifetimeSeconds: number;
}

interface Open<L> {
  readonly link: L;
  readonly sinceMs: number;
  /** Rejects where the driver threw in the middle of a socket's event. */
  readonly failed: Promise<never>;
  idle: NodeJS.Timeout | undefined;
}

/**
 * Connections to one server under one login. Each piece of work has one of its own, and waits for it no longer than its signal allows. A
 * place is free again as soon as its connection is given up: nothing here waits for a server's answer to that, or for a driver's word.
 */
export class ConnectionPool<L extends Link> {
  readonly #connect: (signal: AbortSignal) => Promise<L>;
  readonly #size: PoolSize;
  readonly #idle: Open<L>[] = [];
  /** In the order that they came in. Each gets a connection, or the place of one. */
  readonly #waiting = new Set<(given: Open<L> | undefined) => void>();
  #places = 0;
  #isClosed = false;

  constructor(connect: (signal: AbortSignal) => Promise<L>, size: PoolSize) {
    this.#connect = connect;
    this.#size = size;
  }

  /** After an error the connection is closed, with whatever was left behind in its session. */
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

  /** What is under way may finish. */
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
      throw new LockstepError('rate-limited', 'too many requests wait for this database');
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
