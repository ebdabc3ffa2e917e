import type { HealthState } from '../workload/options.ts';

/** Time for which a health command must pass before the service is healthy. */
const healthyAfterMs = 10_000;
/**
 * A service that fails after passing for less than this time must then pass for all of it.
 * That also limits its reports.
 */
const crashLoopPeriodMs = 60_000;

/**
 * Derives a service's state from the results of its health command. A program in a crash loop passes between its
 * crashes, so only a period of successes makes it healthy. Times are monotonic, in milliseconds.
 */
export class HealthHistory {
  state: HealthState = 'starting';
  /** Why the service is unhealthy. */
  error: string | undefined;
  readonly #startTimeoutMs: number;
  #passingSinceMs: number | undefined;
  /** The first failure after the last sufficient period of successes. */
  #failingSinceMs: number | undefined;
  /** When the program last failed soon after it had begun to pass. */
  #crashedMs = -Infinity;

  /** @param startTimeoutMs - Time for which the command may fail while the program starts or reloads. */
  constructor(startTimeoutMs: number) {
    this.#startTimeoutMs = startTimeoutMs;
  }

  /**
   * @param error - Undefined if the command has succeeded.
   * @param reloadedMs - When the reload command last ran. A reload may interrupt the program, and may repair it.
   * @param startedMs - When the command started. It may have tested the program at any time since then, so a period of
   *   successes lasts only from the end of the first to the start of the last.
   */
  record(error: string | undefined, nowMs: number, reloadedMs: number, startedMs: number = nowMs): void {
    if (error !== undefined) return this.#recordFailure(error, nowMs, reloadedMs);
    this.#passingSinceMs ??= nowMs;
    // A reload can replace the program, so the earlier successes say nothing about the new one.
    const sinceMs = this.state === 'healthy' ? this.#passingSinceMs : Math.max(this.#passingSinceMs, reloadedMs);
    if (startedMs - sinceMs < (this.#crashedMs > reloadedMs ? crashLoopPeriodMs : healthyAfterMs)) return;
    this.state = 'healthy';
    this.error = undefined;
    this.#failingSinceMs = undefined;
    this.#crashedMs = -Infinity;
  }

  #recordFailure(error: string, nowMs: number, reloadedMs: number): void {
    if ((this.#passingSinceMs ?? -Infinity) > Math.max(reloadedMs, nowMs - crashLoopPeriodMs)) this.#crashedMs = nowMs;
    this.#passingSinceMs = undefined;
    this.#failingSinceMs ??= nowMs;
    const hasCrashed = this.#crashedMs > reloadedMs;
    const startMs = this.state === 'starting' ? this.#failingSinceMs : Math.min(this.#failingSinceMs, reloadedMs);
    if (!hasCrashed && nowMs - startMs < this.#startTimeoutMs) return;
    this.state = 'unhealthy';
    this.error = hasCrashed
      ? `${error} soon after it had passed, so it must now pass for ${crashLoopPeriodMs / 1_000} seconds`
      : error;
  }
}
