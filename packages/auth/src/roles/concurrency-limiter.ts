import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { RoundRobinQueue } from '@lockstep/net/round-robin-queue';

export interface ConcurrencyLimits {
  readonly inFlightMax: number;
  readonly queuedMax: number;
  /** Maximum time in the queue. It must leave enough of the request's 30 seconds for the calls to the system. */
  readonly queueTimeoutMs: number;
}

interface QueuedLogin {
  readonly start: () => void;
  readonly refuse: () => void;
}

/**
 * Limits the logins that call an external system at the same time. Further logins are queued. Client networks take
 * turns, so that a flood of invalid logins cannot starve the logins and renewals of other networks.
 */
export class ConcurrencyLimiter {
  readonly #limits: ConcurrencyLimits;
  readonly #system: string;
  readonly #queued = new RoundRobinQueue<QueuedLogin>();
  #inFlight = 0;

  /** @param system - Name of the external system, for error messages. */
  constructor(limits: ConcurrencyLimits, system: string) {
    this.#limits = limits;
    this.#system = system;
  }

  /**
   * Runs `work` when a slot is free. A full queue refuses the newest login of the network that has the most.
   *
   * @throws {LockstepError} `unavailable` if the login is refused, the call is aborted while it is queued, or no slot is
   * free within `queueTimeoutMs`.
   */
  async run<T>(call: Pick<Call, 'signal' | 'from'>, work: () => Promise<T>): Promise<T> {
    if (this.#inFlight < this.#limits.inFlightMax) this.#inFlight += 1;
    else await this.#waitForSlot(call);
    try {
      return await work();
    } finally {
      // Hand the slot directly to the next login, so that a new one cannot overtake it.
      const next = this.#queued.next();
      if (next === undefined) this.#inFlight -= 1;
      else next.start();
    }
  }

  async #waitForSlot({ signal, from }: Pick<Call, 'signal' | 'from'>): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const network = getNetworkPrefix({ remoteAddress: from?.address });
    const refuse = (): void => {
      this.#queued.delete(network, login);
      reject(new LockstepError('unavailable', `too many logins are waiting for ${this.#system}`));
    };
    const login: QueuedLogin = { start: resolve, refuse };
    this.#queued.add(network, login);
    if (signal.aborted) refuse();
    if (this.#queued.size > this.#limits.queuedMax) this.#queued.evict()?.refuse();
    const timer = setTimeout(refuse, this.#limits.queueTimeoutMs);
    signal.addEventListener('abort', refuse);
    try {
      await promise;
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', refuse);
    }
  }
}
