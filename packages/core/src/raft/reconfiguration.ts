import { LogIndex } from '@lockstep/contract/ids';
import { type RaftState, getInflightLimits, noNodeId, getVoters } from './core.ts';
import { changeMembership, isJointConfiguration } from './membership.ts';
import { encodeMembershipChange } from './membership-codec.ts';
import { buildProgressMap } from './progress.ts';
import { isVoter } from './quorum.ts';
import {
  abortLeadershipTransfer,
  advanceCommit,
  appendAsLeader,
  hasCommittedInTerm,
  scheduleAppend,
  getProposalDropReason,
} from './replication.ts';
import { becomeFollower } from './roles.ts';
import type { Membership, MembershipChange, ProposeResult } from './types.ts';

const leaveJoint: MembershipChange = { transition: 'auto', steps: [], context: new Uint8Array(0) };

/**
 * Appends a membership change. Drops it if it is invalid, an earlier change may be unapplied, or no entry has committed
 * in this term. The last rule prevents successive leaders from making conflicting changes (Ongaro, raft-dev, July
 * 2015).
 */
export function proposeMembership(core: RaftState, change: MembershipChange): ProposeResult {
  const reason = getProposalDropReason(core);
  if (reason !== undefined) return { kind: 'dropped', reason };
  const isLeaving = change.steps.length === 0;
  if (isMembershipChangePending(core) || (isJointConfiguration(core.membership) && !isLeaving))
    return { kind: 'dropped', reason: 'membership-pending' };
  const nextIndex = LogIndex(core.log.lastIndex + 1);
  if (changeMembership(core.membership, change, nextIndex).kind === 'refused')
    return { kind: 'dropped', reason: 'membership-invalid' };
  const firstIndex = appendAsLeader(core, [encodeMembershipChange(change)], 'membership');
  core.pendingMembershipIndex = firstIndex;
  return { kind: 'appended', firstIndex, term: core.term };
}

/**
 * Proposes leaving the joint configuration if `autoLeave` is set and no change is pending. If the proposal is dropped,
 * a later call retries it.
 */
export function maybeLeaveJointConfig(core: RaftState): void {
  if (core.role !== 'leader' || !core.membership.autoLeave || isMembershipChangePending(core)) return;
  proposeMembership(core, leaveJoint);
}

/**
 * Applies a committed membership entry. An invalid change is a no-op on every node, so all nodes get the same result.
 */
export function applyMembership(core: RaftState, change: MembershipChange | undefined, index: LogIndex): Membership {
  if (index <= core.membershipIndex) return core.membership;
  if (index > core.log.handedOut) throw new Error(`membership entry ${index} was applied before it was handed out`);
  core.membershipIndex = index;
  const outcome = change === undefined ? undefined : changeMembership(core.membership, change, index);
  if (outcome?.kind === 'changed') {
    core.membership = outcome.membership;
    core.voters = getVoters(outcome.membership);
    if (core.role === 'leader') updateLeaderMembership(core);
    // Abort the campaign, because its votes were requested from the old membership. The node can campaign again.
    else if (core.role !== 'follower') becomeFollower(core, core.term, noNodeId);
  }
  return core.membership;
}

/** Updates the leader's state after a membership change. */
function updateLeaderMembership(core: RaftState): void {
  const known = core.progress;
  // For new members, start the search for a matching entry at the end of the log.
  const next = LogIndex(Math.max(core.log.lastIndex, 1));
  core.progress = buildProgressMap(core.membership, { known, next, max: getInflightLimits(core) });
  // Mark new members as active, so that the next quorum check does not fail before they can respond.
  for (const peer of core.progress.values()) if (!known.has(peer.node)) peer.isRecentlyActive = true;
  if (!isVoter(core.voters, core.id)) {
    // The leader was removed or demoted, so it no longer counts toward the quorum and should step down.
    if (core.stepDownOnRemoval) becomeFollower(core, core.term, noNodeId);
    return;
  }
  if (!isVoter(core.voters, core.transferee)) abortLeadershipTransfer(core);
  core.reads.confirm(core.voters, core.id);
  // A smaller quorum may allow more entries to commit.
  if (advanceCommit(core)) return;
  for (const peer of core.progress.values()) if (peer.node !== core.id) scheduleAppend(core, peer, 'if-entries');
}

/** Returns true if the leader's log may contain an unapplied membership change. */
export function isMembershipChangePending(core: RaftState): boolean {
  const hasUnappliedChange = core.membershipHandedOut > core.membershipIndex;
  const appliedThrough = hasUnappliedChange ? core.membershipIndex : Math.max(core.log.handedOut, core.membershipIndex);
  return core.pendingMembershipIndex > appliedThrough || !hasCommittedInTerm(core);
}
