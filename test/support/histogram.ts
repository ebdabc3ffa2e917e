/** Each bucket is this much wider than the previous one, so a quantile is off by at most 1%. */
const growth = 1.02;
const logOfGrowth = Math.log(growth);
const minMs = 0.001;

/** Latency histogram in milliseconds. Logarithmic buckets keep it small and allow merging across processes. */
export class Histogram {
  /** Sample count per bucket, as a plain array so that it can be sent as JSON. */
  readonly counts: number[] = [];
  count = 0;

  add(ms: number): void {
    this.#addTo(Math.max(0, Math.round(Math.log(Math.max(ms, minMs) / minMs) / logOfGrowth)), 1);
  }

  addAll(counts: readonly (number | null)[]): void {
    for (const [bucket, count] of counts.entries()) if (count !== null && count > 0) this.#addTo(bucket, count);
  }

  /** Returns the duration at the given quantile (0 to 1), or NaN if the histogram is empty. */
  quantile(fraction: number): number {
    let left = Math.max(1, Math.ceil(this.count * fraction));
    for (const [bucket, count = 0] of this.counts.entries()) {
      left -= count;
      if (left <= 0) return minMs * growth ** bucket;
    }
    return Number.NaN;
  }

  #addTo(bucket: number, count: number): void {
    while (this.counts.length <= bucket) this.counts.push(0);
    this.counts[bucket] = (this.counts[bucket] ?? 0) + count;
    this.count += count;
  }
}

/** Rounds to two decimals. Finer timings are noise on a shared machine. */
export function roundToHundredths(ms: number): number {
  return Math.round(ms * 100) / 100;
}
