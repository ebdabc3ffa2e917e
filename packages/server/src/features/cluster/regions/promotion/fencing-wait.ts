import type { Consensus } from '@lockstep/core/port';
import { listRegionMembers, listStandbyRegions } from '@lockstep/core/regions/regions';
import { isMajority } from './plan-promotion.ts';

/** Maximum time for which a restarted leader postpones scheduled jobs while it has not heard from a standby region. */
export const fencingWaitMsMax = 30_000;

/**
 * Returns a function that tells a leader whether it may start scheduled jobs.
 *
 * A standby region may have been promoted while this node was down. The old voters can then elect a leader before the
 * new primary fences them, and that leader would drop database users whose leases were renewed since. So each process
 * first waits to hear from a majority of each standby region, which a promoted one never provides. The wait is bounded,
 * because an absent standby must not stop expiry.
 */
export function createFencingWait(consensus: Pick<Consensus, 'status'>, nowMs: () => number): () => boolean {
  let deadlineMs: number | undefined;
  return () => {
    deadlineMs ??= nowMs() + fencingWaitMsMax;
    if (nowMs() >= deadlineMs) return true;
    const { membership, reports } = consensus.status();
    const isHeard = listStandbyRegions(membership)
      .map((region) => listRegionMembers(membership, region))
      .every((members) => isMajority(members.filter(({ node }) => reports.has(node)).length, members.length));
    if (isHeard) deadlineMs = 0;
    return isHeard;
  };
}
