/** Number of lines whose median wait a node reports. One stalled request does not change it, and three slow ones do. */
const recentLatencySamples = 9;
/** Time without a line after which a node no longer reports that wait. */
export const recentLatencyAgeMsMax: number = 15 * 60_000;

/** Measures how long lines wait until the first device accepts them. A request waits for two lines. */
export class AuditWriteLatency {
  /** Ring buffer of the latest waits. */
  readonly #recentMs = new Float64Array(recentLatencySamples);
  #count = 0;
  #totalMs = 0;
  #lastAcceptedMs = Number.NEGATIVE_INFINITY;

  /** Number of accepted lines since the process started. */
  get count(): number {
    return this.#count;
  }

  /** Sum of the waits of those lines. */
  get totalSeconds(): number {
    return this.#totalMs / 1_000;
  }

  /** Records a line's wait. All times are in milliseconds on the monotonic clock. */
  record(submittedMs: number, acceptedMs: number): void {
    const waitMs = acceptedMs - submittedMs;
    this.#recentMs[this.#count % recentLatencySamples] = waitMs;
    this.#count++;
    this.#totalMs += waitMs;
    this.#lastAcceptedMs = acceptedMs;
  }

  /** Returns the median wait of the latest lines, or undefined if no line was accepted recently. */
  getRecentMs(nowMs: number): number | undefined {
    if (nowMs - this.#lastAcceptedMs > recentLatencyAgeMsMax) return undefined;
    return this.#recentMs.toSorted()[Math.floor(recentLatencySamples / 2)];
  }
}
