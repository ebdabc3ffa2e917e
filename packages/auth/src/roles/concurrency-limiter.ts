import { LockstepError } from '@lockstep/contract/errors';

export interface ConcurrencyLimits {
  readonly inFlightMax: number;
  readonly queuedMax: number;
}

/** Limits the logins that call an external system at the same time. Further logins wait in order of arrival. */
export class ConcurrencyLimiter {
  readonly #limits: ConcurrencyLimits;
  readonly #system: string;
  /** One callback per queued login, which gives that login a slot. */
  readonly #queued = new Set<() => void>();
  #inFlight = 0;

  /** @param system - Name of the external system, for error messages. */
  constructor(limits: ConcurrencyLimits, system: string) {
    this.#limits = limits;
    this.#system = system;
  }

  /**
   * Runs `work` when a slot is free.
   *
   * @throws {LockstepError} `unavailable` if the queue is full, or if `signal` aborts before a slot is free.
   */
  async run<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    if (this.#inFlight < this.#limits.inFlightMax) this.#inFlight += 1;
    else await this.#waitForSlot(signal);
    try {
      return await work();
    } finally {
      // Hand the slot directly to the next login, so that a new one cannot overtake it.
      const [next] = this.#queued;
      if (next === undefined) this.#inFlight -= 1;
      else next();
    }
  }

  #waitForSlot(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const start = (): void => {
        this.#queued.delete(start);
        signal.removeEventListener('abort', refuse);
        resolve();
      };
      const refuse = (): void => {
        this.#queued.delete(start);
        reject(new LockstepError('unavailable', `too many logins are waiting for ${this.#system}`));
      };
      if (signal.aborted || this.#queued.size >= this.#limits.queuedMax) return refuse();
      this.#queued.add(start);
      signal.addEventListener('abort', refuse, { once: true });
    });
  }
}
