/** Fraction by which a replication lag in seconds may be overstated, because old commit times are merged. */
export const commitTimelineErrorRatio: number = 1 / 16;
/** Number of commit times that are recorded between two merges. */
const commitTimelineSamplesBetweenMerges = 256;

/** The entries after the previous span, up to `index`, were committed between the two times. */
interface Span {
  readonly index: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Remembers when this node saw entries commit, so that a lag in entries can be converted to a time. Old samples are
 * merged, so the memory grows only with the logarithm of the uptime.
 * Entries from before the start count as committed at the first sample.
 */
export class CommitTimeline {
  #spans: Span[] = [];
  #unmergedCount = 0;

  record(commit: number, nowMs: number): void {
    if (commit <= (this.#spans.at(-1)?.index ?? 0)) return;
    this.#spans.push({ index: commit, fromMs: nowMs, toMs: nowMs });
    if (++this.#unmergedCount >= commitTimelineSamplesBetweenMerges) this.#merge(nowMs);
  }

  /** Returns the age of the oldest committed entry after `index`, or 0 if there is none. */
  getLagMs(index: number, nowMs: number): number {
    return nowMs - (this.#spans.find((span) => span.index > index)?.fromMs ?? nowMs);
  }

  get size(): number {
    return this.#spans.length;
  }

  #merge(nowMs: number): void {
    const merged: Span[] = [];
    for (const span of this.#spans) {
      const last = merged.at(-1);
      if (last !== undefined && span.toMs - last.fromMs <= (nowMs - span.toMs) * commitTimelineErrorRatio)
        merged[merged.length - 1] = { ...span, fromMs: last.fromMs };
      else merged.push(span);
    }
    this.#spans = merged;
    this.#unmergedCount = 0;
  }
}
