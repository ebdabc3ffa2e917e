export interface MedianInterval {
  readonly median: number;
  readonly from: number;
  readonly to: number;
}

/** Fewest samples whose range contains the true median with a probability of 95%. */
export const samplesMin = 6;
/** Most samples for which 2 to the power of minus their number is a normal double. */
export const samplesMax = 1_000;

/**
 * Returns the median of independent samples, with a confidence interval of at least 95%. The bounds are order
 * statistics, so they assume no distribution (Le Boudec, "Performance Evaluation of Computer and Communication
 * Systems", theorem 2.1).
 *
 * @throws {RangeError} Unless there are `samplesMin` to `samplesMax` samples.
 */
export function estimateMedian(samples: readonly number[]): MedianInterval {
  const count = samples.length;
  if (count < samplesMin || count > samplesMax) throw new RangeError(`cannot estimate a median from ${count} samples`);
  const sorted = samples.toSorted((a, b) => a - b);
  const at = (index: number): number => sorted.at(index) ?? Number.NaN;
  // The number of samples below the true median has a binomial distribution.
  let rank = 0;
  for (let probability = 2 ** -count, tail = probability; tail <= 0.025; tail += probability) {
    probability *= (count - rank) / (rank + 1);
    rank += 1;
  }
  return { median: (at((count - 1) >> 1) + at(count >> 1)) / 2, from: at(rank - 1), to: at(-rank) };
}
