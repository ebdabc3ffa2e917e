import {
  drainingQueueRatio,
  overloadIntervalMs,
  progressGapMsMax,
  queueDelayTargetMs,
  toleratedQueueLength,
} from './limits.ts';

/**
 * Tells a standing queue from a burst, as CoDel does (RFC 8289, section 3): a queue is overloaded once its delay has
 * stayed above a target for a whole interval. Its owner then sheds everything that has waited longer than the target,
 * as in Ben Maurer, "Fail at Scale", ACM Queue 13(8), because clients do not slow down after a single drop as TCP does.
 *
 * Unlike in CoDel, the interval counts only time in which the queue makes progress, and a queue that is draining gets
 * another interval. So the backlog of a pause, such as an election, is served and not shed.
 */
export class OverloadDetector {
  #interval: { elapsedMs: number; peakLength: number } | undefined;
  #observedMs = 0;
  #overloadedUntilMs = Number.NEGATIVE_INFINITY;

  isOverloaded(nowMs: number): boolean {
    return nowMs < this.#overloadedUntilMs;
  }

  /** Ends an overload. Call it on evidence of spare capacity, because periodic bursts could otherwise prolong it forever. */
  reset(): void {
    this.#interval = undefined;
    this.#overloadedUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Reports whether the queue is overloaded, and if so extends that state. Call it to shed an item before it has waited. */
  prolong(nowMs: number): boolean {
    if (!this.isOverloaded(nowMs)) return false;
    this.#overloadedUntilMs = nowMs + overloadIntervalMs;
    return true;
  }

  /**
   * Records the state of the queue. Call it whenever the queue has made progress.
   *
   * @param delayMs - How long the oldest item has waited, or 0 if there is none.
   */
  observe(nowMs: number, delayMs: number, length: number): void {
    const gapMs = Math.min(nowMs - this.#observedMs, progressGapMsMax);
    this.#observedMs = nowMs;
    if (delayMs > queueDelayTargetMs && this.prolong(nowMs)) return;
    if (delayMs <= queueDelayTargetMs || length <= toleratedQueueLength) this.#interval = undefined;
    else if (this.#interval === undefined) this.#interval = { elapsedMs: 0, peakLength: length };
    else {
      this.#interval.elapsedMs += gapMs;
      this.#interval.peakLength = Math.max(this.#interval.peakLength, length);
      if (this.#interval.elapsedMs < overloadIntervalMs) return;
      if (length >= this.#interval.peakLength * drainingQueueRatio)
        this.#overloadedUntilMs = nowMs + overloadIntervalMs;
      this.#interval = undefined;
    }
  }
}
