import type { NamespaceRate } from '../../../request/scope.ts';

/** Size of a timer's facts that counts as one more request toward its namespace's rate quota. */
export const timerBytesPerRequest = 4_096;
/** Period whose share of the rate quota a namespace's timers may use at once. */
const timerBurstMs = 10_000;
/** Longest delay of a timer by a rate quota. It bounds the age of a tenant's CRLs and trust bundles. */
export const timerDelayMsMax = 3_600_000;

/** The earliest time of a timer's next run, and the quota that determines it. */
export interface TimerDelay {
  readonly untilMs: number;
  readonly cause: string;
}

/**
 * Limits the recurring timers of each namespace to its rate quota, by virtual scheduling (GCRA, ITU-T I.371). A run is
 * charged afterwards, and delays only the next run of the same timer.
 * So no job waits in a queue, and the delays survive a change of leader.
 */
export class TimerQuotas {
  /**
   * By namespace, the time at which its quota covers all charges so far. The least recently charged namespace is first.
   */
  readonly #coveredMs = new Map<string, number>();

  /**
   * Charges a run that wrote `bytes` of facts to each of `quotas`.
   * Returns the longest delay, or undefined if there is none.
   */
  charge(quotas: readonly NamespaceRate[], bytes: number, nowMs: number): TimerDelay | undefined {
    for (const [id, coveredMs] of this.#coveredMs) {
      if (coveredMs > nowMs) break;
      this.#coveredMs.delete(id);
    }
    let delay: TimerDelay | undefined;
    for (const { id, path, rate } of quotas) {
      const costMs = (1_000 * (1 + Math.floor(bytes / timerBytesPerRequest))) / rate;
      const coveredMs = Math.min(Math.max(this.#coveredMs.get(id) ?? 0, nowMs) + costMs, nowMs + timerDelayMsMax);
      this.#coveredMs.delete(id);
      this.#coveredMs.set(id, coveredMs);
      const untilMs = Math.ceil(coveredMs - timerBurstMs);
      if (untilMs > (delay?.untilMs ?? nowMs))
        delay = {
          untilMs,
          cause: `the scheduled jobs of namespace "${path}" have reached its quota max_requests_per_second (${rate})`,
        };
    }
    return delay;
  }
}
