import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { FencingRefusal } from '../peers/peers.ts';
import { listMemberIds } from '../raft/membership.ts';
import { isRemovedMember } from '../raft/roster.ts';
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
  // A node is listed as both a member and removed only if a forced recovery excluded it.
  if (isRemovedMember(membership.roster, node)) return isMember ? 'excluded' : 'removed';
  return isMember ? 'member' : 'joining';
}

/**
 * Returns this node's status after a peer refused its connection. The epoch counts forced recoveries: a refusal from a
 * later epoch means that a recovery excluded this node, and one from an earlier epoch is stale and yields undefined.
 */
export function getStatusAfterRefusal(
  refusal: FencingRefusal,
  roster: MemberList | undefined,
): MembershipStatus | undefined {
  if (refusal.kind === 'other-disk') return 'disk-mismatch';
  const epoch = roster?.epoch ?? 0;
  if (refusal.epoch < epoch) return undefined;
  return refusal.epoch === epoch ? 'removed' : 'excluded';
}

/**
 * Returns whether the status forbids voting and acknowledging, because the node has an obsolete membership or a
 * replaced disk.
 */
export function isBarredFromVoting(membershipStatus: MembershipStatus): boolean {
  return membershipStatus === 'excluded' || membershipStatus === 'disk-mismatch';
}

/** Returns a membership that records the node's exclusion by a forced recovery, so that it survives a restart. */
export function markExcludedByForcedRecovery(membership: Membership, node: NodeId, epoch: number): Membership {
  const { index, members, removed } = membership.roster ?? { index: LogIndex(0), members: [], removed: [] };
  const pin = members.find((member) => member.node === node)?.pin ?? '';
  const rest = removed.filter((tombstone) => tombstone.node !== node);
  const roster = { index, epoch, members, removed: [{ node, pin }, ...rest].slice(0, removedMemberRecordsMax) };
  return { ...membership, roster };
}
