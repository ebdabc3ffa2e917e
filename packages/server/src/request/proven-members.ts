// A join token alone gets its holder a membership, and a certificate for any address. A node therefore directs clients
// only to the members that have proven the cluster's keys to it. See "Joining the cluster" in SECURITY.md.
import type { HostInvitation } from '@lockstep/reports/service-reports';
import type { ConsensusNode } from '@lockstep/core/node-options';
import type { Member } from '@lockstep/core/raft/types';

/** Maximum addresses in an invitation, which a user copies. */
const invitationMembersMax = 16;

type MemberSource = Pick<ConsensusNode, 'status' | 'problems'>;

/** Returns this node, and the members that have proven the cluster's keys since it started. */
export function listProvenMembers(consensus: MemberSource): readonly Member[] {
  return consensus.status().members.filter(({ node }) => consensus.problems.hasEverProvenKeys(node));
}

/** Returns the leader, or undefined if there is none or it has not proven the cluster's keys. */
export function findProvenLeader(consensus: MemberSource): Member | undefined {
  const { leader } = consensus.status().raft;
  return listProvenMembers(consensus).find(({ node }) => node === leader);
}

/** Returns the addresses for the invitation of a host or user. Those of the primary region come first. */
export function listInvitationMembers(consensus: MemberSource): HostInvitation['members'] {
  const { memberList } = consensus.status().membership;
  const isStandby = (region: string): number => Number(region !== (memberList?.primaryRegion ?? region));
  return listProvenMembers(consensus)
    .filter(({ apiAddress }) => apiAddress !== '')
    .map(({ apiAddress: address, region = '' }) => ({ address, region }))
    .sort((a, b) => isStandby(a.region) - isStandby(b.region))
    .slice(0, invitationMembersMax);
}
