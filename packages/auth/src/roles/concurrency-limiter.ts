import { LockstepError } from '@lockstep/contract/errors';

/** Limits the number of logins that wait for an external system, so that a slow system cannot starve other requests. */
export class ConcurrencyLimiter {
  readonly #countMax: number;
  readonly #system: string;
  #count = 0;

  /** @param system - Name of the external system, for the error message. */
  constructor(countMax: number, system: string) {
    this.#countMax = countMax;
    this.#system = system;
  }

  /** Runs `work`, or throws `unavailable` if the limit is reached. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#count >= this.#countMax)
      throw new LockstepError('unavailable', `too many logins are waiting for ${this.#system}`);
    this.#count += 1;
    try {
      return await work();
    } finally {
      this.#count -= 1;
    }
  }
}
