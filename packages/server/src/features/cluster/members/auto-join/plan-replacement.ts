import type { NodeId } from '@lockstep/contract/ids';
import { getMemberName, type LeaderClusterView } from '@lockstep/core/members/members-view';
import { type MembershipChangeRules, planMembershipChange } from '@lockstep/core/members/plan-change';
import { isStandbyMember } from '@lockstep/core/regions/regions';
import type { AutopilotSnapshot } from '../autopilot-state.ts';

export interface ReplacementInput extends AutopilotSnapshot {
  readonly replaceAfterMs: number;
  readonly rules: MembershipChangeRules;
  /** Whether this node has a recent status report of the old member, which the leader may be unable to reach. */
  readonly hasRecentReport: boolean;
  readonly isIntendedVoter: (node: NodeId) => boolean;
}

/**
 * Returns why a new node cannot replace the member `old` now, or undefined if it can. The text has no elapsed time,
 * because the waiting node logs each new text.
 */
export function findReplacementBlocker(input: ReplacementInput, old: NodeId): string | undefined {
  const { view, condition, replaceAfterMs, rules } = input;
  if (condition.pauseReason !== '') return condition.pauseReason;
  // Autopilot counts only the silence that this leader has observed in its term, without a pause.
  const silentMs = condition.members.find(({ node }) => node === old)?.sinceContactMs ?? 0;
  if (silentMs < replaceAfterMs || input.hasRecentReport)
    return `the old member has not been silent for ${replaceAfterMs / 1000}s`;
  const joining = listJoiningLearners(view, input.isIntendedVoter);
  // Two learners that both lost their disks must not wait for each other.
  if (joining[0] !== undefined && !joining.includes(old))
    return `${getMemberName(view, joining[0])} must first become a voter or be removed`;
  const plan = planMembershipChange(view, { steps: [{ kind: 'remove', node: old }], members: [] }, rules);
  const healthy = condition.members.filter(
    ({ node, unhealthyReason }) => unhealthyReason === '' && plan.after.voters.includes(node),
  );
  return healthy.length < plan.before.quorum ? 'the other healthy voters are not a quorum' : plan.refusals[0]?.text;
}

function listJoiningLearners(
  { membership }: LeaderClusterView,
  isIntendedVoter: (node: NodeId) => boolean,
): readonly NodeId[] {
  return membership.learners.filter((node) => isIntendedVoter(node) && !isStandbyMember(membership, node));
}
