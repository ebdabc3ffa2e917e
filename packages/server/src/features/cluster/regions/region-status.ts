import { isMemberReachable, type LeaderClusterView, type ReplicationLag } from '@lockstep/core/members/members-view';
import type { Consensus } from '@lockstep/core/port';
import type { Member } from '@lockstep/core/raft/types';
import { listRegionMembers, listRegions, listStandbyRegions } from '@lockstep/core/regions/regions';

export interface RegionStatus {
  readonly name: string;
  /** `voting` if the cluster names no primary. */
  readonly role: 'primary' | 'standby' | 'voting';
  readonly members: readonly RegionMemberStatus[];
  /**
   * The smallest lag that a majority of the members does not exceed. A forced promotion loses at most these entries.
   */
  readonly lag: ReplicationLag;
}

export interface RegionMemberStatus {
  readonly member: Member;
  readonly isReachable: boolean;
  /** Undefined if the member has sent no recent report. */
  readonly isSealed: boolean | undefined;
  readonly lag: ReplicationLag;
}

/**
 * Returns the status of each region, in alphabetical order.
 *
 * @param silentMsMax - Time without contact with the leader after which a member is unreachable.
 */
export function listRegionStatuses(
  consensus: Pick<Consensus, 'status' | 'measureLag'>,
  view: LeaderClusterView,
  silentMsMax: number,
): readonly RegionStatus[] {
  const { membership } = view;
  const { reports } = consensus.status();
  const otherRole = membership.memberList?.primaryRegion === undefined ? 'voting' : 'primary';
  return listRegions(membership).map((name) => {
    const members = listRegionMembers(membership, name).map((member) => ({
      member,
      isReachable: isMemberReachable(view, member.node, silentMsMax),
      isSealed: reports.get(member.node)?.problems.includes('sealed'),
      lag: consensus.measureLag(view, member.node),
    }));
    const lags = members.map(({ lag }) => lag).toSorted((a, b) => a.entries - b.entries);
    const lag = lags[Math.floor(lags.length / 2)] ?? { entries: 0, ms: 0 };
    return { name, role: listStandbyRegions(membership).includes(name) ? 'standby' : otherRole, members, lag };
  });
}
