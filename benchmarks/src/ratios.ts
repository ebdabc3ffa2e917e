/**
 * Scaling target: the highest allowed ratio of the leader's CPU time per commit with seven nodes to that with three.
 */
const ratioMax = 1.5;

/** Returns the ratio of two clusters' measurements for each round in which both have a value. */
export function computeClusterRatioPerRound<T>(
  numerators: readonly T[] = [],
  denominators: readonly T[] = [],
  figure: (round: T) => number,
): readonly number[] {
  return numerators.flatMap((one, at) => {
    const other = denominators[at];
    const ratio = other === undefined ? Number.NaN : figure(one) / figure(other);
    return Number.isFinite(ratio) ? [ratio] : [];
  });
}

export interface ThroughputRatioSummary {
  readonly figure: string;
  readonly measured: number;
  readonly rounds: number;
  readonly rounds_from: number;
  readonly rounds_to: number;
}

/** Returns the median, minimum and maximum ratio. The range shows the noise of a shared machine. */
export function summarizeRatios(figure: string, ratios: readonly number[]): ThroughputRatioSummary {
  const sorted = ratios.toSorted((a, b) => a - b);
  const median = sorted[Math.floor((sorted.length - 1) / 2)];
  return {
    figure,
    measured: twoDecimals(median),
    rounds: ratios.length,
    rounds_from: twoDecimals(sorted[0]),
    rounds_to: twoDecimals(sorted.at(-1)),
  };
}

/** Summarizes the ratios and reports whether the median is within `ratioMax`. */
export function compareRatioToTarget(
  figure: string,
  ratios: readonly number[],
): ThroughputRatioSummary & { readonly most: number; readonly is_met: boolean } {
  const ratio = summarizeRatios(figure, ratios);
  return { ...ratio, most: ratioMax, is_met: ratio.measured <= ratioMax };
}

function twoDecimals(value: number = Number.NaN): number {
  return Math.round(value * 100) / 100;
}
