import { LockstepError } from '@lockstep/contract/errors';
import { networkOf } from '@lockstep/net/bounded-connections';
import { FairQueue } from '../../request/fair-queue.ts';
import { callerGone } from '../../request/strangers-turns.ts';

/** The client on whose behalf a request is sent to the old Vault. */
export interface Asking {
  /** True if the client has a local token, or a token that was recently valid at the old Vault. */
  readonly isKnown: boolean;
  readonly address: string;
  readonly signal: AbortSignal;
}

interface Bounds {
  readonly underWayMax: number;
  readonly waitingMax: number;
}

interface Waiting {
  readonly begin: () => void;
  readonly refuse: (why: LockstepError) => void;
  isOver: boolean;
}

/** Limits concurrent and queued tasks. Queued tasks are served round-robin by client network. */
class Line {
  readonly #bounds: Bounds;
  readonly #waiting = new FairQueue<Waiting>();
  #underWay = 0;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
  }

  async run<T>(asking: Asking, act: () => Promise<T>): Promise<T> {
    if (this.#underWay >= this.#bounds.underWayMax) await this.#turn(asking);
    else this.#underWay += 1;
    try {
      return await act();
    } finally {
      this.#leave();
    }
  }

  async #turn({ address, signal }: Asking): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const waiting: Waiting = { begin: resolve, refuse: reject, isOver: false };
    const leave = (): void => {
      waiting.isOver = true;
      reject(callerGone());
    };
    signal.addEventListener('abort', leave, { once: true });
    this.#waiting.add(networkOf({ remoteAddress: address }), waiting);
    if (this.#waiting.size > this.#bounds.waitingMax) this.#waiting.giveWay()?.refuse(this.#full());
    await promise.finally(() => signal.removeEventListener('abort', leave));
  }

  /** Hands the slot directly to the next waiter, so that a new request cannot overtake it. */
  #leave(): void {
    let next = this.#waiting.next();
    while (next?.isOver === true) next = this.#waiting.next();
    if (next === undefined) this.#underWay -= 1;
    else next.begin();
  }

  #full(): LockstepError {
    const { underWayMax } = this.#bounds;
    return new LockstepError(
      'unavailable',
      `${underWayMax} requests to the old Vault are already in flight; nothing was changed`,
    );
  }
}

/**
 * Limits requests to the old Vault. Unauthenticated clients have separate limits, so they cannot starve authenticated
 * ones.
 */
export class Lines {
  readonly #known: Line;
  readonly #strangers: Line;

  constructor(bounds: { readonly known: Bounds; readonly strangers: Bounds }) {
    this.#known = new Line(bounds.known);
    this.#strangers = new Line(bounds.strangers);
  }

  async run<T>(asking: Asking, act: () => Promise<T>): Promise<T> {
    return await (asking.isKnown ? this.#known : this.#strangers).run(asking, act);
  }
}
