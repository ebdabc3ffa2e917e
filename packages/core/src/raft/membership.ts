import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { rosterAfter } from './roster.ts';
import type { Membership, MembershipChange, MembershipStep } from './types.ts';

export type MembershipOutcome =
  | { readonly kind: 'changed'; readonly membership: Membership }
  | { readonly kind: 'refused'; readonly rule: string };

/**
 * Computes the membership that results from applying `change` at `index`. The function is pure, so all nodes get the
 * same result.
 *
 * A single `auto` step applies directly, because the old and new majorities always overlap. Other changes enter a joint
 * configuration (Raft thesis §4.3), and a change without steps leaves it. A change that would break quorum overlap or
 * remove the last voter is rejected.
 */
export function changeMembership(
  membership: Membership,
  change: MembershipChange,
  index: LogIndex = LogIndex(0),
): MembershipOutcome {
  const outcome = changeVoters(membership, change);
  if (outcome.kind === 'refused') return outcome;
  const after = { members: membersOf(outcome.membership), index };
  const told = rosterAfter(membership.roster, change, after);
  if (told.kind === 'refused') return told;
  const { roster } = told;
  return roster === undefined ? outcome : { kind: 'changed', membership: { ...outcome.membership, roster } };
}

function changeVoters(membership: Membership, change: MembershipChange): MembershipOutcome {
  if (change.steps.length === 0) return leaveJoint(membership);
  if (change.transition === 'auto' && change.steps.length === 1) return changeAtOnce(membership, change.steps);
  return enterJoint(membership, change.steps, change.transition !== 'joint-explicit');
}

export function isJoint(membership: Membership): boolean {
  return membership.votersOutgoing.length > 0;
}

/** Returns the sorted IDs of all incoming voters, outgoing voters and learners. */
export function membersOf(membership: Membership): readonly NodeId[] {
  return sorted(new Set([...membership.voters, ...membership.votersOutgoing, ...membership.learners]));
}

/** Applies a change without joint consensus. Rejects it if more than one voter changes. */
export function changeAtOnce(membership: Membership, steps: readonly MembershipStep[]): MembershipOutcome {
  if (isJoint(membership)) return refused('a joint configuration must be left before another change');
  const changed = takeSteps(membership, steps);
  if (changed.voters.length === 0) return refused('a change must leave at least one voter');
  if (votersChanged(membership, changed) > 1)
    return refused('changing more than one voter requires a joint configuration');
  return { kind: 'changed', membership: changed };
}

export function enterJoint(
  membership: Membership,
  steps: readonly MembershipStep[],
  autoLeave: boolean,
): MembershipOutcome {
  if (isJoint(membership)) return refused('a joint configuration must be left before another change');
  if (membership.voters.length === 0) return refused('a configuration without voters cannot become joint');
  const changed = takeSteps({ ...membership, votersOutgoing: membership.voters }, steps);
  if (changed.voters.length === 0) return refused('a change must leave at least one voter');
  return { kind: 'changed', membership: { ...changed, autoLeave } };
}

export function leaveJoint(membership: Membership): MembershipOutcome {
  if (!isJoint(membership)) return refused('only a joint configuration can be left');
  const learners = sorted(new Set([...membership.learners, ...membership.learnersNext]));
  const { voters } = membership;
  return { kind: 'changed', membership: { voters, votersOutgoing: [], learners, learnersNext: [], autoLeave: false } };
}

function takeSteps(membership: Membership, steps: readonly MembershipStep[]): Membership {
  const voters = new Set(membership.voters);
  const learners = new Set(membership.learners);
  const learnersNext = new Set(membership.learnersNext);
  for (const { kind, node } of steps) {
    if (kind === 'update') continue;
    voters.delete(node);
    learners.delete(node);
    learnersNext.delete(node);
    if (kind === 'add-voter') voters.add(node);
    // A demoted outgoing voter becomes a learner only when the joint configuration ends.
    else if (kind === 'add-learner') (membership.votersOutgoing.includes(node) ? learnersNext : learners).add(node);
  }
  return {
    voters: sorted(voters),
    votersOutgoing: membership.votersOutgoing,
    learners: sorted(learners),
    learnersNext: sorted(learnersNext),
    autoLeave: membership.autoLeave,
  };
}

/** Returns the number of voters added or removed. */
function votersChanged(before: Membership, after: Membership): number {
  const added = after.voters.filter((node) => !before.voters.includes(node));
  const removed = before.voters.filter((node) => !after.voters.includes(node));
  return added.length + removed.length;
}

function sorted(nodes: ReadonlySet<NodeId>): readonly NodeId[] {
  return [...nodes].sort((a, b) => a - b);
}

function refused(rule: string): MembershipOutcome {
  return { kind: 'refused', rule };
}
