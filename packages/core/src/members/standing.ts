import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { StandingRefusal } from '../peers/peers.ts';
import { membersOf } from '../raft/membership.ts';
import { isRemoved } from '../raft/roster.ts';
import { tombstonesMax } from '../raft/limits.ts';
import type { Membership, Roster } from '../raft/types.ts';

/**
 * A node's status in its cluster.
 * - `removed`: no longer campaigns, but still responds to members that are unaware of the removal.
 * - `left-behind`: excluded by a forced recovery.
 * - `other-disk`: its disk differs from the one recorded for its node id.
 */
export type Standing = 'joining' | 'member' | 'removed' | 'left-behind' | 'other-disk';

/** Returns a node's status according to the given membership. */
export function standingIn(membership: Membership, node: NodeId): Standing {
  const isMember = membersOf(membership).includes(node);
  // Only `markExcludedByRecovery` lists a node as both a member and removed.
  if (isRemoved(membership.roster, node)) return isMember ? 'left-behind' : 'removed';
  return isMember ? 'member' : 'joining';
}

/**
 * Returns the status that a peer's refusal implies, or undefined if its epoch is stale. A later epoch means that a
 * forced recovery excluded this node.
 */
export function standingAfter(refusal: StandingRefusal, roster: Roster | undefined): Standing | undefined {
  if (refusal.kind === 'other-disk') return 'other-disk';
  const epoch = roster?.epoch ?? 0;
  if (refusal.epoch < epoch) return undefined;
  return refusal.epoch === epoch ? 'removed' : 'left-behind';
}

/**
 * Returns whether the status forbids voting and acknowledging, because the node has an obsolete membership or a
 * replaced disk.
 */
export function isSilenced(standing: Standing): boolean {
  return standing === 'left-behind' || standing === 'other-disk';
}

/** Returns a membership that records the node's exclusion by a forced recovery, so that it survives a restart. */
export function leftBehind(membership: Membership, node: NodeId, epoch: number): Membership {
  const { index, members, removed } = membership.roster ?? { index: LogIndex(0), members: [], removed: [] };
  const pin = members.find((member) => member.node === node)?.pin ?? '';
  const rest = removed.filter((tombstone) => tombstone.node !== node);
  const roster = { index, epoch, members, removed: [{ node, pin }, ...rest].slice(0, tombstonesMax) };
  return { ...membership, roster };
}
