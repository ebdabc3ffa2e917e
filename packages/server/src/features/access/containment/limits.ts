/**
 * Maximum blocks and retirements of a cluster, and of one top-level namespace. Half of the cluster's are reserved for
 * the root namespace. A restore's log entry must hold the blocks of all containments.
 * A retirement lasts 32 days, so a host group of the root namespace can replace over 6,000 hosts a day.
 */
export const containmentLimits = {
  blocks: { cluster: 20_000, tenant: 2_000 },
  retirements: { cluster: 500_000, tenant: 50_000 },
} as const;
/** Revocations or blocks per transaction. Applying one takes a few milliseconds. */
export const recordsPerBatchMax = 128;
/**
 * While only earlier revocations remain, the leader waits this many times as long as the last scan took. The factor
 * grows by one after each scan without a change, so a database that stays down costs 1% of the leader's time.
 */
export const rescanPauseFactor = { min: 4, max: 100 } as const;
