import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { MembersView } from '../members/members-view.ts';
import { type ChangeRules, indexOf, planChange } from '../members/plan-change.ts';
import { isJoint } from '../raft/membership.ts';
import type { MembershipStep } from '../raft/types.ts';
import type { AutopilotRules } from './rules.ts';
import type { MembersWatch, WatchedMember } from './watch-members.ts';

/** A planned promotion or removal. It is valid only for the membership at `membershipIndex`. */
export interface AutopilotStep {
  readonly kind: 'promote' | 'remove';
  readonly node: NodeId;
  readonly membershipIndex: LogIndex;
  /** Lower-case explanation of the step. */
  readonly reason: string;
}

export interface AutopilotCase {
  readonly view: MembersView;
  readonly watch: MembersWatch;
  readonly rules: AutopilotRules;
  /** Safety rules that apply to every membership change. */
  readonly changeRules: ChangeRules;
  /** Returns whether a learner is eligible for promotion. */
  readonly mayVote: (node: NodeId) => boolean;
}

/**
 * Returns the next membership change, if any. This is a pure function.
 *
 * Uses the order of hashicorp/raft-autopilot: promote stable learners, remove dead learners, then remove dead voters,
 * oldest last contact first. It never removes the leader, waits for pending changes, and requires a healthy quorum
 * before and after the change.
 */
export function nextStep(of: AutopilotCase): AutopilotStep | undefined {
  const { view } = of;
  if (!view.isReady || view.isChangePending || isJoint(view.membership)) return undefined;
  if (!isQuorum(of, view.membership.voters)) return undefined;
  return nextPromotion(of) ?? nextRemoval(of);
}

function nextPromotion(of: AutopilotCase): AutopilotStep | undefined {
  const { view, watch, rules, mayVote } = of;
  const { voters, learners } = view.membership;
  const ready = watch.members
    .flatMap(({ node, healthyMs }) => (healthyMs === undefined ? [] : [{ node, stableMs: watch.atMs - healthyMs }]))
    .filter(({ node, stableMs }) => stableMs >= rules.stableMs && learners.includes(node) && mayVote(node))
    .toSorted((a, b) => b.stableMs - a.stableMs || a.node - b.node)
    .find(({ node }) => isAllowed(of, { kind: 'add-voter', node }, 1) && isQuorum(of, [...voters, node]));
  if (ready === undefined) return undefined;
  const { node, stableMs } = ready;
  const reason = `node ${node} has been healthy for ${Math.round(stableMs)} ms and is eligible for promotion`;
  return { kind: 'promote', node, membershipIndex: indexOf(view.membership), reason };
}

function nextRemoval(of: AutopilotCase): AutopilotStep | undefined {
  const { view, watch, rules } = of;
  if (!rules.removesDead) return undefined;
  const { voters } = view.membership;
  const votes = (node: NodeId): boolean => voters.includes(node);
  const gone = watch.members
    .map((member) => ({ ...member, silentMs: watch.atMs - member.heardMs }))
    .filter(({ node, silentMs }) => node !== view.leader && silentMs > rules.deadMs)
    .toSorted((a, b) => Number(votes(a.node)) - Number(votes(b.node)) || a.heardMs - b.heardMs || a.node - b.node)
    .find((member) => mayRemove(of, member));
  if (gone === undefined) return undefined;
  const { node, silentMs } = gone;
  const reason = `node ${node} has been unreachable for ${Math.round(silentMs)} ms; the limit is ${rules.deadMs} ms`;
  return { kind: 'remove', node, membershipIndex: indexOf(view.membership), reason };
}

function mayRemove(of: AutopilotCase, { node, ailment }: WatchedMember): boolean {
  const { voters } = of.view.membership;
  const left = voters.filter((voter) => voter !== node);
  if (ailment === undefined || !isAllowed(of, { kind: 'remove', node }, of.rules.votersMin)) return false;
  return left.length === voters.length || (left.length >= of.rules.votersMin && isQuorum(of, left));
}

/** Applies the same validation as for an operator's membership change. */
function isAllowed({ view, changeRules }: AutopilotCase, step: MembershipStep, votersMin: number): boolean {
  const rules = { ...changeRules, ifMembershipIndex: undefined, votersMin };
  return planChange(view, { steps: [step], members: [] }, rules).refusals.length === 0;
}

function isQuorum({ watch }: AutopilotCase, voters: readonly NodeId[]): boolean {
  const healthy = watch.members.filter(({ node, ailment }) => ailment === undefined && voters.includes(node));
  return healthy.length > Math.floor(voters.length / 2);
}
