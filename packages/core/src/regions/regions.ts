import type { NodeId } from '@lockstep/contract/ids';
import { findMemberById } from '../raft/member-list.ts';
import type { Member, Membership } from '../raft/types.ts';

/*
 * Queries on the regions of a membership. The regions and the primary are part of the member list, so sealed nodes know
 * them and a snapshot restore does not change them. See docs/design/consensus.md.
 */

/** A region's name: at most 63 letters, digits, dots, dashes and underscores. */
export const regionNamePattern: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/;

/** Returns a member's recorded region, or undefined if it has none. */
export function getMemberRegion(membership: Membership, node: NodeId): string | undefined {
  return findMemberById(membership, node)?.region;
}

/** Returns the names of the regions that have members, in alphabetical order. */
export function listRegions({ memberList }: Membership): readonly string[] {
  return [...new Set((memberList?.members ?? []).flatMap(({ region }) => region ?? []))].sort();
}

export function listRegionMembers({ memberList }: Membership, region: string): readonly Member[] {
  return (memberList?.members ?? []).filter((member) => member.region === region);
}

/** Returns the regions other than the primary. A cluster that names no primary has no standby. */
export function listStandbyRegions(membership: Membership): readonly string[] {
  const primary = membership.memberList?.primaryRegion;
  return primary === undefined ? [] : listRegions(membership).filter((region) => region !== primary);
}

export function isStandbyMember(membership: Membership, node: NodeId): boolean {
  const region = getMemberRegion(membership, node);
  return region !== undefined && listStandbyRegions(membership).includes(region);
}

/** Returns the region that is the primary once the current switch, if any, has ended. */
export function getIntendedPrimary({ memberList }: Membership): string | undefined {
  return memberList?.nextPrimaryRegion ?? memberList?.primaryRegion;
}

/** Returns whether a switch is in progress, or a cancelled one has left a voter outside the primary region. */
export function isSwitchingRegions(membership: Membership): boolean {
  const { primaryRegion, nextPrimaryRegion } = membership.memberList ?? {};
  if (nextPrimaryRegion !== undefined) return true;
  if (primaryRegion === undefined) return false;
  return [...membership.voters, ...membership.votersOutgoing].some((node) => isStandbyMember(membership, node));
}
