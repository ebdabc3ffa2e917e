import type { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';

/** A benchmark with its command-line options and its entry point. */
export interface Benchmark {
  readonly usage: string;
  readonly options: readonly string[];
  /** Options without a value. */
  readonly flags?: readonly string[];
  /** Values allowed as the positional argument after the benchmark name, such as `bao` in `against bao`. */
  readonly positionals?: readonly string[];
  readonly run: (args: BenchmarkArgs, report: (line: string) => void) => Promise<object>;
}
