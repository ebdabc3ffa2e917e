import type { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';

/** A benchmark with its command-line options and its entry point. */
export interface Benchmark {
  readonly usage: string;
  readonly options: readonly string[];
  /** Options without a value. */
  readonly flags?: readonly string[];
  /** Values allowed as the positional argument after the benchmark name, such as `bao` in `against bao`. */
  readonly positionals?: readonly string[];
  /**
   * Returns the result, which `--json` saves. If the benchmark never calls `print`, the result is also printed as JSON.
   *
   * @param report - Writes a line about the progress to standard error.
   * @param print - Writes a line of the result to standard output.
   */
  readonly run: (args: BenchmarkArgs, report: WriteLine, print: WriteLine) => Promise<object>;
}

export type WriteLine = (line: string) => void;

/** A failure whose message is enough for the user, so that no stack trace is printed. */
export class BenchmarkError extends Error {}
