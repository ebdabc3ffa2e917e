import { renewalTtlFractionMax, renewalTtlFractionMin } from '@lockstep/client/rotation/limits';
import { pickRenewalDelayMs } from '@lockstep/client/rotation/refresh-loop';

/** Gives certificates a common renewal time where their jitter allows it, so that one request can renew them all. */
export class RenewalSchedule {
  /** The planned renewals, in milliseconds since the Unix epoch. */
  #timesMs: readonly number[] = [];

  /** Returns when to renew a certificate that is valid for `lifetimeMs` from `nowMs`. */
  pickTimeMs(nowMs: number, lifetimeMs: number): number {
    const planned = this.#timesMs.find((timeMs) => {
      const fraction = (timeMs - nowMs) / lifetimeMs;
      return fraction >= renewalTtlFractionMin && fraction <= renewalTtlFractionMax;
    });
    if (planned !== undefined) return planned;
    const picked = nowMs + pickRenewalDelayMs(lifetimeMs);
    this.#timesMs = [...this.#timesMs.filter((timeMs) => timeMs > nowMs), picked];
    return picked;
  }
}
