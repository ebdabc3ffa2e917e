import type { NodeId } from '@lockstep/contract/ids';
import { getMembershipIndex, planMembershipChange } from '../members/plan-change.ts';
import { isJointConfiguration } from '../raft/membership.ts';
import type { MembershipStep } from '../raft/types.ts';
import { getIntendedPrimary, getMemberRegion, isStandbyMember } from '../regions/regions.ts';
import { planSwitchStep } from '../regions/switch-step.ts';
import type { MemberHealthRecord } from './health-history.ts';
import type { AutopilotStep, AutopilotInput } from './step.ts';

/**
 * Returns the next membership change, if any. This is a pure function.
 *
 * Uses the order of hashicorp/raft-autopilot: promote stable learners, remove dead learners, then remove dead voters,
 * oldest last contact first. It never removes the leader, waits for pending changes, and requires a healthy quorum
 * before and after the change. A region switch comes first. Members of a standby region are never removed.
 */
export function planNextAutopilotStep(input: AutopilotInput): AutopilotStep | undefined {
  const { view } = input;
  if (!view.isReady || view.isChangePending || isJointConfiguration(view.membership)) return undefined;
  const switchStep = planSwitchStep(input);
  if (switchStep !== undefined) return switchStep;
  if (!hasHealthyQuorum(input, view.membership.voters)) return undefined;
  return planPromotion(input) ?? planRemoval(input);
}

function planPromotion(input: AutopilotInput): AutopilotStep | undefined {
  const { view, watch, rules } = input;
  const { voters, learners } = view.membership;
  const ready = watch.members
    .flatMap(({ node, healthyMs }) => (healthyMs === undefined ? [] : [{ node, stableMs: watch.atMs - healthyMs }]))
    .filter(({ node, stableMs }) => stableMs >= rules.stableMs && learners.includes(node) && isMeantToVote(input, node))
    .toSorted((a, b) => b.stableMs - a.stableMs || a.node - b.node)
    .find(({ node }) => isAllowed(input, { kind: 'add-voter', node }, 1) && hasHealthyQuorum(input, [...voters, node]));
  if (ready === undefined) return undefined;
  const { node, stableMs } = ready;
  const reason = `node ${node} has been healthy for ${Math.round(stableMs)} ms and is eligible for promotion`;
  return { kind: 'promote', node, membershipIndex: getMembershipIndex(view.membership), reason };
}

function isMeantToVote({ view: { membership }, mayVote }: AutopilotInput, node: NodeId): boolean {
  const region = getMemberRegion(membership, node);
  const primary = membership.memberList?.primaryRegion ?? getIntendedPrimary(membership);
  // An initial member has no stored role, and a switch may have demoted it.
  return (primary === undefined || region === primary) && mayVote(node, region !== undefined);
}

function planRemoval(input: AutopilotInput): AutopilotStep | undefined {
  const { view, watch, rules } = input;
  if (!rules.removesDead) return undefined;
  const { voters } = view.membership;
  const isVoter = (node: NodeId): boolean => voters.includes(node);
  const dead = watch.members
    .map((member) => ({ ...member, silentMs: watch.atMs - member.lastContactAtMs }))
    .filter(
      ({ node, silentMs }) =>
        node !== view.leader && silentMs > rules.deadMs && !isStandbyMember(view.membership, node),
    )
    .toSorted(
      (a, b) =>
        Number(isVoter(a.node)) - Number(isVoter(b.node)) || a.lastContactAtMs - b.lastContactAtMs || a.node - b.node,
    )
    .find((member) => mayRemove(input, member));
  if (dead === undefined) return undefined;
  const { node, silentMs } = dead;
  const reason = `node ${node} has been unreachable for ${Math.round(silentMs)} ms; the limit is ${rules.deadMs} ms`;
  return { kind: 'remove', node, membershipIndex: getMembershipIndex(view.membership), reason };
}

function mayRemove(input: AutopilotInput, { node, unhealthyReason }: MemberHealthRecord): boolean {
  const { voters } = input.view.membership;
  const remaining = voters.filter((voter) => voter !== node);
  if (unhealthyReason === undefined || !isAllowed(input, { kind: 'remove', node }, input.rules.votersMin)) return false;
  return (
    remaining.length === voters.length ||
    (remaining.length >= input.rules.votersMin && hasHealthyQuorum(input, remaining))
  );
}

/** Returns whether the change passes the same safety checks as an operator's membership change. */
function isAllowed({ view, changeRules }: AutopilotInput, step: MembershipStep, votersMin: number): boolean {
  const rules = { ...changeRules, ifMembershipIndex: undefined, votersMin };
  return planMembershipChange(view, { steps: [step], members: [] }, rules).refusals.length === 0;
}

function hasHealthyQuorum({ watch }: AutopilotInput, voters: readonly NodeId[]): boolean {
  const healthy = watch.members.filter(
    ({ node, unhealthyReason }) => unhealthyReason === undefined && voters.includes(node),
  );
  return healthy.length > Math.floor(voters.length / 2);
}
