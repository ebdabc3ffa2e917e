import type { TestCluster } from '../cluster/test-cluster.ts';
import type { BenchmarkTarget } from './target.ts';

/** A Lockstep or OpenBao cluster that the benchmark has started and can stop. */
export interface RunningBenchmarkCluster extends BenchmarkTarget {
  /** Kills the leader's process and returns its name. */
  readonly killLeader: () => Promise<string>;
  readonly stop: () => Promise<void>;
  /** The underlying cluster, for reading resource usage. Set only for Lockstep. */
  readonly cluster?: TestCluster;
}
