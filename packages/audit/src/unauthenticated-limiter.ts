/** Burst size of the rate limit on audit lines for rejected unauthenticated requests. */
export const unauthenticatedAuditLineBurstMax = 500;
/** Rate limit on audit lines for rejected unauthenticated requests. It caps their volume at about 1 GiB per day. */
export const unauthenticatedAuditLinesPerSecond = 10;
/** Interval between summary lines for unauthenticated requests that were not logged individually. */
export const droppedAuditLineSummaryIntervalMs = 1_000;
/**
 * Maximum client addresses listed in one summary of unauthenticated requests. Further addresses are counted together.
 */
export const clientAddressesPerAuditSummaryMax = 20;

export interface UnauthenticatedAuditLimiterOptions {
  readonly nowMs: () => number;
  /** Writes one audit line. `members` is its JSON content, without the outer braces. */
  readonly record: (members: string) => Promise<void>;
  /** Schedules a callback and returns a function that cancels it. */
  readonly after: (ms: number, run: () => void) => () => void;
}

/**
 * Rate-limits audit lines for rejected unauthenticated requests. Requests over the limit are only counted, by client
 * address, in one summary line per second. Omitting their details is safe, because these requests neither read nor
 * change data.
 */
export class UnauthenticatedAuditLimiter {
  readonly #options: UnauthenticatedAuditLimiterOptions;
  #linesLeft = unauthenticatedAuditLineBurstMax;
  #refilledMs: number;
  #counts = new Map<string, number>();
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(options: UnauthenticatedAuditLimiterOptions) {
    this.#options = options;
    this.#refilledMs = options.nowMs();
  }

  /** Returns true if the request may be logged individually. Otherwise counts it toward the next summary. */
  tryAcquire(address: string): boolean {
    const nowMs = this.#options.nowMs();
    const gained = ((nowMs - this.#refilledMs) / 1000) * unauthenticatedAuditLinesPerSecond;
    this.#linesLeft = Math.min(unauthenticatedAuditLineBurstMax, this.#linesLeft + Math.max(0, gained));
    this.#refilledMs = nowMs;
    if (this.#linesLeft >= 1) {
      this.#linesLeft -= 1;
      return true;
    }
    this.#count(address, 1);
    return false;
  }

  /** Writes the summary line. On failure, the counts carry over to the next summary. */
  async flush(): Promise<void> {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const counts = this.#counts;
    if (counts.size === 0) return;
    this.#counts = new Map();
    const refused = [...counts.values()].reduce((sum, count) => sum + count, 0);
    const summary = { refused, by_remote_address: Object.fromEntries(counts) };
    const error = `${refused} more unauthenticated requests were rejected`;
    const members = `"auth":{},"request":{"operation":"unknown","path":""},"error":"${error}","unauthenticated":${JSON.stringify(summary)}`;
    try {
      await this.#options.record(members);
    } catch {
      // The summary could not be written, so carry its counts over to the next one. `AuditTrail` reports the error.
      for (const [address, count] of counts) this.#count(address, count);
    }
  }

  /** Writes the final summary and stops the timer. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.flush();
  }

  #count(address: string, increment: number): void {
    const isNew = !this.#counts.has(address);
    const key = isNew && this.#counts.size >= clientAddressesPerAuditSummaryMax ? 'others' : address;
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + increment);
    if (!this.#isClosed)
      this.#cancelTimer ??= this.#options.after(droppedAuditLineSummaryIntervalMs, () => void this.flush());
  }
}
