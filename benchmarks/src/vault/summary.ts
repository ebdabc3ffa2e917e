import { roundToHundredths } from '@lockstep/test/support/histogram';
import type { LoadResult } from '../load.ts';

export interface LoadSummary {
  readonly requests: number;
  readonly refused: number;
  readonly unknown: number;
  readonly rate_per_second: number;
  readonly p50_ms: number;
  readonly p90_ms: number;
  readonly p99_ms: number;
  readonly p99_9_ms: number;
  readonly longest_gap_ms: number;
  readonly unsent?: number;
}

export function summarizeLoadResult(result: LoadResult): LoadSummary {
  const { latencies, counts, elapsedMs, longestGapMs, unsent } = result;
  return {
    requests: counts.applied,
    refused: counts.refused,
    unknown: counts.unknown,
    ...(unsent === 0 ? {} : { unsent }),
    rate_per_second: Math.round((counts.applied * 1000) / elapsedMs),
    p50_ms: roundToHundredths(latencies.quantile(0.5)),
    p90_ms: roundToHundredths(latencies.quantile(0.9)),
    p99_ms: roundToHundredths(latencies.quantile(0.99)),
    p99_9_ms: roundToHundredths(latencies.quantile(0.999)),
    longest_gap_ms: roundToHundredths(longestGapMs),
  };
}
