import type { PeerAddress } from '@lockstep/core/peers/peers';

/** A command from the benchmark to a node process. */
export type BenchCommand =
  | { readonly kind: 'start'; readonly members: readonly PeerAddress[] }
  | { readonly kind: 'address' }
  | { readonly kind: 'campaign' }
  | { readonly kind: 'load'; readonly load: RaftLoadOptions }
  /** Stops the load and returns its statistics. */
  | { readonly kind: 'end-load' }
  | { readonly kind: 'usage' }
  /** Fills the Raft log with `count` unbatched entries, as fast as the leader accepts them. */
  | { readonly kind: 'control-entries'; readonly count: number; readonly bytes: number }
  | { readonly kind: 'stop' };

/** A closed loop with fixed concurrency, or an open loop with a fixed request rate. */
export type LoadPacing = { readonly inFlight: number } | { readonly perSecond: number };

export interface RaftLoadOptions {
  readonly what: 'writes' | 'reads';
  readonly pace: LoadPacing;
  readonly bytes: number;
  /** Initial period that is excluded from the statistics. */
  readonly warmUpMs: number;
}

/** Statistics of a load after warm-up. */
export interface RaftLoadStats {
  readonly done: number;
  readonly refused: number;
  readonly unknown: number;
  /** Duration of the measurement. */
  readonly measuredMs: number;
  readonly histogram: readonly number[];
  /** Long intervals without an acknowledged operation, in milliseconds on the system's monotonic clock. */
  readonly gaps: readonly (readonly [fromMs: number, toMs: number])[];
}

/** A process's counters since it started. */
export interface BenchNodeStats {
  /** Sample time on the system's monotonic clock. */
  readonly atMs: number;
  readonly cpuMicros: number;
  readonly rssBytes: number;
  readonly heapBytes: number;
  readonly externalBytes: number;
  /** Transactions applied. */
  readonly transactions: number;
  readonly digest: number;
  readonly appliedIndex: number;
  readonly role: string;
  readonly leader: number;
  readonly term: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly writes: number;
  readonly syncs: number;
  readonly turns: number;
  readonly lateTicks: number;
  readonly electionsStarted: number;
  readonly diskStalls: number;
  /** Number of times the node lost leadership shortly after a disk stall. */
  readonly stallsThatCostLeadership: number;
  readonly snapshotsTaken: number;
  readonly snapshotsInstalled: number;
  readonly compactions: number;
}

/** Returns the system's monotonic time, which is comparable across processes. */
export function monotonicNowMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}
