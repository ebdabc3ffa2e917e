import { LockstepError } from '@lockstep/contract/errors';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { RoundRobinQueue } from '@lockstep/net/round-robin-queue';
import { createClientDisconnectedError } from '../../request/unauthenticated-queue.ts';

/** The client on whose behalf a request is sent to the Vault server being migrated from. */
export interface ForwardedRequestOrigin {
  /** True if the client has a local token, or a token that the source Vault recently accepted. */
  readonly isKnown: boolean;
  readonly address: string;
  readonly signal: AbortSignal;
}

interface Bounds {
  readonly inFlightMax: number;
  readonly waitingMax: number;
}

interface Waiter {
  readonly begin: () => void;
  readonly refuse: (reason: LockstepError) => void;
  isAborted: boolean;
}

/** Limits concurrent and queued tasks. Queued tasks are served round-robin by client network. */
class ConcurrencyLimiter {
  readonly #bounds: Bounds;
  readonly #waiting = new RoundRobinQueue<Waiter>();
  #inFlight = 0;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
  }

  async run<T>(client: ForwardedRequestOrigin, task: () => Promise<T>): Promise<T> {
    if (this.#inFlight >= this.#bounds.inFlightMax) await this.#waitForSlot(client);
    else this.#inFlight += 1;
    try {
      return await task();
    } finally {
      this.#releaseSlot();
    }
  }

  async #waitForSlot({ address, signal }: ForwardedRequestOrigin): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const waiter: Waiter = { begin: resolve, refuse: reject, isAborted: false };
    const onAbort = (): void => {
      waiter.isAborted = true;
      reject(createClientDisconnectedError());
    };
    signal.addEventListener('abort', onAbort, { once: true });
    this.#waiting.add(getNetworkPrefix({ remoteAddress: address }), waiter);
    if (this.#waiting.size > this.#bounds.waitingMax) this.#waiting.evict()?.refuse(this.#queueFullError());
    await promise.finally(() => signal.removeEventListener('abort', onAbort));
  }

  /** Hands the slot directly to the next waiter, so that a new request cannot overtake it. */
  #releaseSlot(): void {
    let next = this.#waiting.next();
    while (next?.isAborted === true) next = this.#waiting.next();
    if (next === undefined) this.#inFlight -= 1;
    else next.begin();
  }

  #queueFullError(): LockstepError {
    const { inFlightMax } = this.#bounds;
    return new LockstepError(
      'unavailable',
      `${inFlightMax} requests to the old Vault are already in flight; nothing was changed`,
    );
  }
}

/**
 * Limits requests to the Vault server being migrated from. Unauthenticated clients have separate limits, so they cannot
 * starve authenticated ones.
 */
export class ForwardingLimiter {
  readonly #authenticated: ConcurrencyLimiter;
  readonly #unauthenticated: ConcurrencyLimiter;

  constructor(bounds: { readonly known: Bounds; readonly unauthenticated: Bounds }) {
    this.#authenticated = new ConcurrencyLimiter(bounds.known);
    this.#unauthenticated = new ConcurrencyLimiter(bounds.unauthenticated);
  }

  async run<T>(client: ForwardedRequestOrigin, task: () => Promise<T>): Promise<T> {
    return await (client.isKnown ? this.#authenticated : this.#unauthenticated).run(client, task);
  }
}
