import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { RejectionByPeer } from '../peers/peers.ts';
import { listMemberIds } from '../raft/membership.ts';
import { isRemovedMember } from '../raft/member-list.ts';
import { removedMemberRecordsMax } from '../raft/limits.ts';
import type { Membership, MemberList } from '../raft/types.ts';

/**
 * A node's status in its cluster.
 * - `removed`: no longer campaigns, but still responds to members that are unaware of the removal.
 * - `excluded`: excluded by a forced recovery.
 * - `disk-mismatch`: its disk differs from the one recorded for its node id.
 */
export type MembershipStatus = 'joining' | 'member' | 'removed' | 'excluded' | 'disk-mismatch';

/** Returns a node's status according to the given membership. */
export function getMembershipStatus(membership: Membership, node: NodeId): MembershipStatus {
  const isMember = listMemberIds(membership).includes(node);
  // A node that a forced recovery excluded appears in both the member list and the removed list.
  if (isRemovedMember(membership.memberList, node)) return isMember ? 'excluded' : 'removed';
  return isMember ? 'member' : 'joining';
}

/**
 * Converts a peer's reason for rejecting this node into a membership status.
 *
 * `epoch` counts forced recoveries. If the peer's epoch is higher, a recovery has excluded this node. If it is lower,
 * the peer is out of date and the result is undefined.
 */
export function inferOwnStatusFromPeerRejection(
  refusal: RejectionByPeer,
  memberList: MemberList | undefined,
): MembershipStatus | undefined {
  if (refusal.kind === 'other-disk') return 'disk-mismatch';
  const epoch = memberList?.epoch ?? 0;
  if (refusal.epoch < epoch) return undefined;
  return refusal.epoch === epoch ? 'removed' : 'excluded';
}

/**
 * Returns true if the node must not vote or acknowledge entries. This applies if a forced recovery excluded the node or
 * its disk was replaced.
 */
export function isBarredFromVoting(membershipStatus: MembershipStatus): boolean {
  return membershipStatus === 'excluded' || membershipStatus === 'disk-mismatch';
}

/**
 * Returns a copy of the membership that marks `node` as excluded by a forced recovery. The caller persists the copy.
 */
export function markExcludedByForcedRecovery(membership: Membership, node: NodeId, epoch: number): Membership {
  const { index, members, removed } = membership.memberList ?? { index: LogIndex(0), members: [], removed: [] };
  const pin = members.find((member) => member.node === node)?.pin ?? '';
  const rest = removed.filter((tombstone) => tombstone.node !== node);
  const memberList = {
    ...membership.memberList,
    index,
    epoch,
    members,
    removed: [{ node, pin }, ...rest].slice(0, removedMemberRecordsMax),
  };
  return { ...membership, memberList };
}
