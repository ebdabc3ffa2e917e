import { defaultRaftTimings, type RaftTimings } from '@lockstep/core/clocks/timings';
import { getDefaultMembershipChangeRules } from '@lockstep/core/members/plan-change';
import type { Consensus, MembersQueryOutcome } from '@lockstep/core/port';
import { listRegions } from '@lockstep/core/regions/regions';
import { Gauge, type Registry } from 'prom-client';
import { listRegionStatuses, type RegionStatus } from './region-status.ts';

type GaugeRow = readonly [name: string, help: string, read: (region: RegionStatus, nextPrimary?: string) => number];

const rows: readonly GaugeRow[] = [
  ['lockstep_region_primary', '1 if the region is the primary', ({ role }) => Number(role === 'primary')],
  ['lockstep_region_standby', '1 if the region is a standby', ({ role }) => Number(role === 'standby')],
  [
    'lockstep_region_switch_pending',
    '1 while a switch to the region is in progress',
    ({ name }, nextPrimary) => Number(name === nextPrimary),
  ],
  [
    'lockstep_region_lag_entries',
    'Committed entries that are not yet on a majority of the region',
    ({ lag }) => lag.entries,
  ],
  [
    'lockstep_region_lag_seconds',
    'Age of the oldest committed entry that is not yet on a majority of the region',
    ({ lag }) => lag.ms / 1_000,
  ],
  ['lockstep_region_members', 'Members of the region', ({ members }) => members.length],
  [
    'lockstep_region_reachable_members',
    'Members of the region that are in contact with the leader',
    ({ members }) => members.filter(({ isReachable }) => isReachable).length,
  ],
  [
    'lockstep_region_sealed_members',
    'Members of the region that report that they are sealed',
    ({ members }) => members.filter(({ isSealed }) => isSealed).length,
  ],
];

/** Registers the gauges with the label `region`. Only the leader reports them, and only if members have regions. */
export function registerRegionGauges(
  registry: Registry,
  consensus: Pick<Consensus, 'members' | 'status' | 'measureLag'>,
  raftTimings: RaftTimings = defaultRaftTimings,
): void {
  const { silentMsMax } = getDefaultMembershipChangeRules(raftTimings);
  for (const [name, help, read] of rows) {
    const gauge: Gauge = new Gauge({
      name,
      help,
      labelNames: ['region'],
      registers: [registry],
      collect: async () => {
        const { raft, membership } = consensus.status();
        if (raft.role !== 'leader' || listRegions(membership).length === 0) return gauge.reset();
        const outcome = await new Promise<MembersQueryOutcome>((resolve) => consensus.members(resolve));
        gauge.reset();
        if (outcome.kind !== 'members') return;
        for (const region of listRegionStatuses(consensus, outcome.view, silentMsMax))
          gauge.set({ region: region.name }, read(region, membership.memberList?.nextPrimaryRegion));
      },
    });
  }
}
