import type { BenchPhaseResult } from './phase.ts';

/** Combines several rounds by taking the median of each field independently. */
export function computeMedianResult(rounds: readonly BenchPhaseResult[]): BenchPhaseResult {
  const median = (field: (result: BenchPhaseResult) => number): number => {
    const sorted = rounds.map(field).toSorted((a, b) => a - b);
    return sorted[Math.floor((sorted.length - 1) / 2)] ?? Number.NaN;
  };
  return {
    per_second: median((result) => result.per_second),
    p50_ms: median((result) => result.p50_ms),
    p99_ms: median((result) => result.p99_ms),
    refused: median((result) => result.refused),
    unknown: median((result) => result.unknown),
    cpu_microseconds: {
      leader: median((result) => result.cpu_microseconds.leader),
      follower: median((result) => result.cpu_microseconds.follower),
    },
    per_entry: median((result) => result.per_entry),
    per_leader_sync: median((result) => result.per_leader_sync),
    other_busy_cores: median((result) => result.other_busy_cores),
    fdatasync_per_second: median((result) => result.fdatasync_per_second),
    fdatasync_p50_ms: median((result) => result.fdatasync_p50_ms),
    fdatasync_p99_ms: median((result) => result.fdatasync_p99_ms),
  };
}
