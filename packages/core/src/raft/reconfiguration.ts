import { LogIndex } from '@lockstep/contract/ids';
import { type Core, inflightsMax, noNode, votersOf } from './core.ts';
import { changeMembership, isJoint } from './membership.ts';
import { encodeMembershipChange } from './membership-codec.ts';
import { progressOf } from './progress.ts';
import { isVoter } from './quorum.ts';
import {
  abortTransfer,
  advanceCommit,
  appendOwn,
  hasCommittedInTerm,
  wantAppend,
  whyNoProposal,
} from './replication.ts';
import { becomeFollower } from './roles.ts';
import type { Membership, MembershipChange, Proposed } from './types.ts';

const leaveJoint: MembershipChange = { transition: 'auto', steps: [], context: new Uint8Array(0) };

/**
 * Appends a membership change. Drops it if it is invalid, an earlier change may be unapplied, or no entry has committed
 * in this term. The last rule prevents successive leaders from making conflicting changes (Ongaro, raft-dev, July
 * 2015).
 */
export function proposeMembership(core: Core, change: MembershipChange): Proposed {
  const reason = whyNoProposal(core);
  if (reason !== undefined) return { kind: 'dropped', reason };
  const isLeaving = change.steps.length === 0;
  if (isChangePending(core) || (isJoint(core.membership) && !isLeaving))
    return { kind: 'dropped', reason: 'membership-pending' };
  const place = LogIndex(core.log.lastIndex + 1);
  if (changeMembership(core.membership, change, place).kind === 'refused')
    return { kind: 'dropped', reason: 'membership-invalid' };
  const firstIndex = appendOwn(core, [encodeMembershipChange(change)], 'membership');
  core.pendingMembershipIndex = firstIndex;
  return { kind: 'appended', firstIndex, term: core.term };
}

/**
 * Proposes leaving a joint configuration if `autoLeave` is set and no change is pending, even if an earlier leader
 * entered it. Called repeatedly, so a proposal dropped during a leadership transfer is retried.
 */
export function leaveJointIfDue(core: Core): void {
  if (core.role !== 'leader' || !core.membership.autoLeave || isChangePending(core)) return;
  proposeMembership(core, leaveJoint);
}

/**
 * Applies a committed membership entry. An invalid change is a no-op on every node, so all nodes get the same result.
 */
export function applyMembership(core: Core, change: MembershipChange | undefined, index: LogIndex): Membership {
  if (index <= core.membershipIndex) return core.membership;
  if (index > core.log.handedOut) throw new Error(`membership entry ${index} was applied before it was handed out`);
  core.membershipIndex = index;
  const outcome = change === undefined ? undefined : changeMembership(core.membership, change, index);
  if (outcome?.kind === 'changed') {
    core.membership = outcome.membership;
    core.voters = votersOf(outcome.membership);
    if (core.role === 'leader') leadWith(core);
    // Abort the campaign, because its votes were requested from the old membership. The node can campaign again.
    else if (core.role !== 'follower') becomeFollower(core, core.term, noNode);
  }
  return core.membership;
}

/** Updates the leader's state after a membership change. */
function leadWith(core: Core): void {
  const known = core.progress;
  // Probe new members from the end of the log.
  const next = LogIndex(Math.max(core.log.lastIndex, 1));
  core.progress = progressOf(core.membership, { known, next, max: inflightsMax(core) });
  // Mark new members as active, so that the next quorum check does not fail before they can respond.
  for (const peer of core.progress.values()) if (!known.has(peer.node)) peer.isRecentlyActive = true;
  if (!isVoter(core.voters, core.id)) {
    // The leader was removed or demoted and no longer counts toward the quorum.
    if (core.stepDownOnRemoval) becomeFollower(core, core.term, noNode);
    return;
  }
  if (!isVoter(core.voters, core.transferee)) abortTransfer(core);
  core.lease?.drop();
  core.reads.confirm(core.voters, core.id);
  // A smaller quorum may allow more entries to commit.
  if (advanceCommit(core)) return;
  for (const peer of core.progress.values()) if (peer.node !== core.id) wantAppend(core, peer, 'if-entries');
}

/** Returns true if the leader's log may contain an unapplied membership change. */
export function isChangePending(core: Core): boolean {
  const isHandedOutOnly = core.membershipHandedOut > core.membershipIndex;
  const inEffectTo = isHandedOutOnly ? core.membershipIndex : Math.max(core.log.handedOut, core.membershipIndex);
  return core.pendingMembershipIndex > inEffectTo || !hasCommittedInTerm(core);
}
