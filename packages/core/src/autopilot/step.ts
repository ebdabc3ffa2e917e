import type { LogIndex, NodeId } from '@lockstep/contract/ids';
import type { MemberStatusReport } from '../members/member-reports.ts';
import type { LeaderClusterView } from '../members/members-view.ts';
import type { MembershipChangeRules, RequestedMembershipChange } from '../members/plan-change.ts';
import type { AutopilotRules } from './rules.ts';
import type { HealthHistory } from './health-history.ts';

/** A planned membership change or leadership transfer. It is valid only for the membership at `membershipIndex`. */
export interface AutopilotStep {
  /** `switch` replaces the voters with those of the leader's region, which becomes the primary. */
  readonly kind: 'promote' | 'remove' | 'demote' | 'transfer' | 'switch';
  readonly node: NodeId;
  readonly membershipIndex: LogIndex;
  /** Lower-case explanation of why the step is needed. */
  readonly reason: string;
  /** The change to propose, if the step is part of a region switch and is not a transfer. */
  readonly change?: RequestedMembershipChange;
}

export interface AutopilotInput {
  readonly view: LeaderClusterView;
  readonly watch: HealthHistory;
  readonly rules: AutopilotRules;
  /** Safety rules that apply to every membership change. */
  readonly changeRules: MembershipChangeRules;
  /** Returns whether a member may vote. `byDefault` is the result if no operator has chosen its role. */
  readonly mayVote: (node: NodeId, byDefault: boolean) => boolean;
  readonly getReport: (node: NodeId) => MemberStatusReport | undefined;
}
