import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import type { Target } from './target.ts';

/** A target whose processes the benchmark has started. */
export interface RunningTarget extends Target {
  /** Ends the leader's process at once; resolves with its name. */
  readonly killLeader: () => Promise<string>;
  readonly stop: () => Promise<void>;
  /** There for Lockstep, whose nodes tell what a load cost. */
  readonly cluster?: DevCluster;
}

/** Ports of the first of two clusters that run side by side, and of the second. */
export const basePorts: { readonly first: number; readonly second: number } = { first: 18_200, second: 18_300 };
