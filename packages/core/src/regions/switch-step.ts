import type { NodeId } from '@lockstep/contract/ids';
import type { AutopilotInput, AutopilotStep } from '../autopilot/step.ts';
import { getMembershipIndex, planMembershipChange, type RequestedMembershipChange } from '../members/plan-change.ts';
import type { MembershipStep } from '../raft/types.ts';
import { checkRegionReadiness, findLeadershipProblem } from './plan-switch.ts';
import { getMemberRegion, isStandbyMember } from './regions.ts';

/**
 * Returns the next step that moves the votes to the intended primary, if one is possible now. It depends only on the
 * membership and the members' health, so any leader can continue a switch:
 *
 * 1. Promote one member of the next primary. The old primary keeps a majority, unless it has a single voter.
 * 2. Transfer leadership to that member.
 * 3. Replace the other voters in one joint change, which also records the new primary.
 */
export function planSwitchStep(input: AutopilotInput): AutopilotStep | undefined {
  const { membership } = input.view;
  const next = membership.memberList?.nextPrimaryRegion;
  const stray = membership.voters.find(
    (node) => isStandbyMember(membership, node) && getMemberRegion(membership, node) !== next,
  );
  if (stray !== undefined) return planDemotion(input, stray, `node ${stray} is in a standby region`);
  return next === undefined ? undefined : planAdvance(input, next);
}

function planAdvance(input: AutopilotInput, next: string): AutopilotStep | undefined {
  const { view, watch, rules } = input;
  const changeRules = { ...input.changeRules, votersMin: rules.votersMin };
  const { ready, problems, blocker } = checkRegionReadiness({ ...input, changeRules }, next);
  const { voters } = view.membership;
  const promoted = voters.find((node) => isStandbyMember(view.membership, node));
  if (blocker !== undefined) {
    // While the switch waits, an unreachable voter would lower the primary's failure tolerance.
    const silent = watch.members.find(
      ({ node, lastContactAtMs }) => node === promoted && watch.atMs - lastContactAtMs > rules.lastContactMs,
    );
    return silent === undefined ? undefined : planDemotion(input, silent.node, blocker);
  }
  // A new leader does not know yet how far each member's log reaches.
  if (problems.length > 0 && watch.atMs - watch.sinceMs < changeRules.silentMsMax) return undefined;
  if (getMemberRegion(view.membership, view.leader) === next) return planSwap(input, next, ready);
  const reason = `region ${next} is becoming the primary`;
  const readyVoters = ready.filter((node) => voters.includes(node));
  if (readyVoters.length > 0) return planTransfer(input, readyVoters, reason);
  if (promoted !== undefined) return planDemotion(input, promoted, `node ${promoted} is not ready to lead`);
  const [node] = ready;
  if (node === undefined) return undefined;
  return planChange(input, { kind: 'promote', node, reason }, { steps: [{ kind: 'add-voter', node }], members: [] });
}

function planSwap(input: AutopilotInput, next: string, ready: readonly NodeId[]): AutopilotStep | undefined {
  const { membership, leader } = input.view;
  const joining = ready.filter((node) => !membership.voters.includes(node));
  const leaving = membership.voters.filter((node) => getMemberRegion(membership, node) !== next);
  const steps = [
    ...joining.map((node): MembershipStep => ({ kind: 'add-voter', node })),
    ...leaving.map((node): MembershipStep => ({ kind: 'add-learner', node })),
  ];
  return planChange(
    input,
    { kind: 'switch', node: leader, reason: `region ${next} becomes the primary` },
    {
      steps: steps.length > 0 ? steps : [{ kind: 'update', node: leader }],
      members: [],
      primary: { primaryRegion: next },
    },
  );
}

/** Demotes a voter of a standby region. The leader first returns leadership to the primary. */
function planDemotion(input: AutopilotInput, node: NodeId, reason: string): AutopilotStep | undefined {
  const { membership, leader } = input.view;
  if (node !== leader)
    return planChange(input, { kind: 'demote', node, reason }, { steps: [{ kind: 'add-learner', node }], members: [] });
  const successors = membership.voters.filter(
    (voter) => !isStandbyMember(membership, voter) && findLeadershipProblem(input, voter) === undefined,
  );
  return planTransfer(input, successors, reason);
}

function planTransfer(input: AutopilotInput, voters: readonly NodeId[], reason: string): AutopilotStep | undefined {
  const membershipIndex = getMembershipIndex(input.view.membership);
  // A member ignores a transfer until it has learned of its promotion, and writes would wait for the transfer's
  // timeout. Do not choose by lag, which changes between the approval of a step and its proposal.
  const node = voters.find((voter) => (input.getReport(voter)?.floor ?? 0) >= membershipIndex);
  return node === undefined ? undefined : { kind: 'transfer', node, reason, membershipIndex };
}

/** Returns the step if its change passes the safety checks, and the current voters can commit it. */
function planChange(
  { view, changeRules }: AutopilotInput,
  step: Pick<AutopilotStep, 'kind' | 'node' | 'reason'>,
  change: RequestedMembershipChange,
): AutopilotStep | undefined {
  const { refusals, before, membershipIndex } = planMembershipChange(view, change, changeRules);
  return refusals.length === 0 && before.reachable >= before.quorum ? { ...step, membershipIndex, change } : undefined;
}
