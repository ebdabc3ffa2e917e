import { getNetworkPrefix } from './bounded-connections.ts';
import { RoundRobinQueue } from './round-robin-queue.ts';

export interface ConcurrencyLimits {
  readonly inFlightMax: number;
  readonly queuedMax: number;
  /** Maximum time in the queue. By default, a task waits until its client's signal is aborted. */
  readonly queueTimeoutMs?: number;
}

/** The client on whose behalf a task runs. */
export interface LimitedClient {
  /** The client's IP address. Clients without one share a place in the round-robin order. */
  readonly address: string | undefined;
  readonly signal: AbortSignal;
}

/** `overloaded` means that the queue was full, or that no slot was free within `queueTimeoutMs`. */
export type RefusalReason = 'overloaded' | 'aborted';

interface QueuedTask {
  readonly start: () => void;
  readonly refuse: () => void;
}

/**
 * Limits the tasks that run at the same time, and queues further ones. Client networks are served round-robin, so that
 * a flood from one network cannot starve the others.
 */
export class ConcurrencyLimiter {
  readonly #limits: ConcurrencyLimits;
  readonly #createError: (reason: RefusalReason) => Error;
  readonly #queued = new RoundRobinQueue<QueuedTask>();
  #inFlight = 0;

  constructor(limits: ConcurrencyLimits, createError: (reason: RefusalReason) => Error) {
    this.#limits = limits;
    this.#createError = createError;
  }

  /**
   * Runs `task` when a slot is free. A full queue refuses the newest task of the network that has the most.
   *
   * @throws The result of `createError` if the task is refused. The task has then not started.
   */
  async run<T>(client: LimitedClient, task: () => Promise<T>): Promise<T> {
    if (this.#inFlight < this.#limits.inFlightMax) this.#inFlight += 1;
    else await this.#waitForSlot(client);
    try {
      return await task();
    } finally {
      // Hand the slot directly to the next task, so that a new one cannot overtake it.
      const next = this.#queued.next();
      if (next === undefined) this.#inFlight -= 1;
      else next.start();
    }
  }

  async #waitForSlot({ address, signal }: LimitedClient): Promise<void> {
    const { queuedMax, queueTimeoutMs } = this.#limits;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const network = getNetworkPrefix({ remoteAddress: address });
    const refuse = (): void => {
      this.#queued.delete(network, queued);
      reject(this.#createError(signal.aborted ? 'aborted' : 'overloaded'));
    };
    const queued: QueuedTask = { start: resolve, refuse };
    this.#queued.add(network, queued);
    if (signal.aborted) refuse();
    if (this.#queued.size > queuedMax) this.#queued.evict()?.refuse();
    const timer = queueTimeoutMs === undefined ? undefined : setTimeout(refuse, queueTimeoutMs);
    signal.addEventListener('abort', refuse);
    try {
      await promise;
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', refuse);
    }
  }
}
