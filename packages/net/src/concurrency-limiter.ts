import { LockstepError } from '@lockstep/contract/errors';
import { RoundRobinQueue } from './round-robin-queue.ts';

export interface ConcurrencyLimits {
  readonly inFlightMax: number;
  /** Omit it only if another limit bounds the number of callers. */
  readonly queuedMax?: number;
  /** Maximum time in the queue. By default, a task waits until its signal is aborted. */
  readonly queueTimeoutMs?: number;
}

interface TaskOptions {
  /** The task's owner, such as a client network. Tasks without a key share a place in the round-robin order. */
  readonly key?: unknown;
  /** Ends the wait in the queue. It has no effect on a task that finds a free slot. */
  readonly signal?: AbortSignal;
}

/** `overloaded` means that the queue was full, or that no slot was free within `queueTimeoutMs`. */
type RefusalReason = 'overloaded' | 'aborted';

/** Starts a queued task, or refuses it if a reason is given. */
type EndWait = (refusal: RefusalReason | undefined) => void;

/**
 * Limits the tasks that run at the same time, and queues further ones. Keys are served round-robin, so that the tasks
 * of one key cannot starve the others.
 */
export class ConcurrencyLimiter {
  readonly #limits: ConcurrencyLimits;
  readonly #createError: (reason: RefusalReason) => Error;
  readonly #queued = new RoundRobinQueue<EndWait>();
  #inFlight = 0;

  constructor(limits: ConcurrencyLimits, createError?: (reason: RefusalReason) => Error) {
    this.#limits = limits;
    this.#createError = createError ?? ((reason) => new LockstepError('unavailable', `task not started: ${reason}`));
  }

  get isIdle(): boolean {
    return this.#inFlight === 0;
  }

  get hasFreeSlot(): boolean {
    return this.#inFlight < this.#limits.inFlightMax;
  }

  get queuedCount(): number {
    return this.#queued.size;
  }

  /**
   * Runs `task` when a slot is free. A full queue refuses the newest task of the key that has the most.
   *
   * @throws The result of `createError` if the task is refused. The task has then not started.
   */
  async run<T>(task: () => Promise<T>, options: TaskOptions = {}): Promise<T> {
    const refusal = this.#takeFreeSlot() ? undefined : await this.#waitForSlot(options);
    if (refusal !== undefined) throw this.#createError(refusal);
    return await this.#runInSlot(task);
  }

  /** Like {@link run}, but returns undefined if the task is refused. */
  async tryRun<T>(task: () => Promise<T>, options: TaskOptions): Promise<T | undefined> {
    const refusal = this.#takeFreeSlot() ? undefined : await this.#waitForSlot(options);
    return refusal === undefined ? await this.#runInSlot(task) : undefined;
  }

  #takeFreeSlot(): boolean {
    if (!this.hasFreeSlot) return false;
    this.#inFlight += 1;
    return true;
  }

  async #runInSlot<T>(task: () => Promise<T>): Promise<T> {
    try {
      return await task();
    } finally {
      // Hand the slot directly to the next task, so that a new one cannot overtake it.
      const endWait = this.#queued.next();
      if (endWait === undefined) this.#inFlight -= 1;
      else endWait(undefined);
    }
  }

  async #waitForSlot({ key, signal }: TaskOptions): Promise<RefusalReason | undefined> {
    if (signal?.aborted === true) return 'aborted';
    const { queuedMax = Infinity, queueTimeoutMs } = this.#limits;
    const { promise, resolve } = Promise.withResolvers<RefusalReason | undefined>();
    const refuse = (): void => {
      this.#queued.delete(key, resolve);
      resolve(signal?.aborted === true ? 'aborted' : 'overloaded');
    };
    this.#queued.add(key, resolve);
    if (this.#queued.size > queuedMax) this.#queued.evict()?.('overloaded');
    const timer = queueTimeoutMs === undefined ? undefined : setTimeout(refuse, queueTimeoutMs);
    signal?.addEventListener('abort', refuse);
    const refusal = await promise;
    clearTimeout(timer);
    signal?.removeEventListener('abort', refuse);
    return refusal;
  }
}
