import { overloadIntervalMs, queueDelayTargetMs } from './limits.ts';

/** Most time that one gap in a queue's progress adds to the interval, so that a pause does not count as overload. */
const progressGapMsMax = 200;
/** Length up to which a queue does not start shedding. A slow machine then still serves a few hundred clients. */
const toleratedQueueLength = 256;
/** A queue that has shrunk below this fraction of its peak within an interval is draining. */
const drainingQueueRatio = 0.9;

/**
 * Tells a standing queue from a burst, as CoDel does (RFC 8289, section 3): a queue is overloaded once its delay has
 * stayed above a target for a whole interval. Its owner then sheds everything that has waited longer than the target,
 * as in Ben Maurer, "Fail at Scale", ACM Queue 13(8), because clients do not slow down after a single drop as TCP does.
 *
 * Unlike in CoDel, the interval counts only time in which the queue makes progress, and a queue that is draining gets
 * another interval. So the backlog of a pause, such as an election, is served and not shed. The peak must also
 * fall from one interval to the next, because a standing queue shrinks briefly whenever a batch completes.
 */
export class OverloadDetector {
  #interval: { elapsedMs: number; peakLength: number } | undefined;
  /** The peak of the previous interval, unless the queue has since recovered or paused. */
  #previousPeakLength = Number.POSITIVE_INFINITY;
  #observedMs = 0;
  #overloadedUntilMs = Number.NEGATIVE_INFINITY;

  isOverloaded(nowMs: number): boolean {
    return nowMs < this.#overloadedUntilMs;
  }

  /**
   * Ends an overload. Call it on evidence of spare capacity, because periodic bursts could otherwise prolong it
   * forever.
   */
  reset(): void {
    this.#previousPeakLength = Number.POSITIVE_INFINITY;
    this.#interval = undefined;
    this.#overloadedUntilMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Reports whether the queue is overloaded, and if so extends that state.
   * Call it to shed an item before it has waited.
   */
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
    const isTolerated = delayMs <= queueDelayTargetMs || length <= toleratedQueueLength;
    if (isTolerated || nowMs - this.#observedMs > overloadIntervalMs)
      this.#previousPeakLength = Number.POSITIVE_INFINITY;
    this.#observedMs = nowMs;
    if (delayMs > queueDelayTargetMs && this.prolong(nowMs)) return;
    if (isTolerated) this.#interval = undefined;
    else if (this.#interval === undefined) this.#interval = { elapsedMs: 0, peakLength: length };
    else {
      this.#interval.elapsedMs += gapMs;
      this.#interval.peakLength = Math.max(this.#interval.peakLength, length);
      if (this.#interval.elapsedMs < overloadIntervalMs) return;
      const { peakLength } = this.#interval;
      if (length >= peakLength * drainingQueueRatio || peakLength >= this.#previousPeakLength * drainingQueueRatio)
        this.#overloadedUntilMs = nowMs + overloadIntervalMs;
      this.#previousPeakLength = peakLength;
      this.#interval = undefined;
    }
  }
}
