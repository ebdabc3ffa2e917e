import type { JsonObject } from '@lockstep/contract/json';
import { computeClusterHealth } from '@lockstep/core/autopilot/autopilot-state';
import { findUnhealthyReason } from '@lockstep/core/autopilot/member-health';
import type { NodeStatusReport } from '@lockstep/core/peers/node-report';
import {
  findMemberHealth,
  findMemberProblem,
  isMemberReachable,
  type LeaderClusterView,
} from '@lockstep/core/members/members-view';
import {
  type MembershipChangePlan,
  getMembershipIndex,
  getCurrentQuorum,
  type QuorumHealth,
  type MembershipChangeRules,
} from '@lockstep/core/members/plan-change';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { findMemberById } from '@lockstep/core/raft/member-list';
import { isStandbyMember } from '@lockstep/core/regions/regions';
import type { NodeId } from '@lockstep/contract/ids';

export interface MembersReplyOptions {
  readonly rules: MembershipChangeRules;
  /** Returns whether a member should be a voter, or undefined if no desired role is stored for it. */
  readonly isIntendedVoter: (node: NodeId) => boolean | undefined;
  /** The members' latest status reports to this node. */
  readonly reports: ReadonlyMap<NodeId, Pick<NodeStatusReport, 'spaceShortage'>>;
  /** The members that have proven the cluster's keys to this node. */
  readonly provenMembers: readonly { readonly node: NodeId }[];
}

/** Builds the response of `sys/cluster/members`: the members, their health and the quorum. */
export function buildMembersReply(view: LeaderClusterView, context: MembersReplyOptions): JsonObject {
  const { membership, leader, lastIndex } = view;
  const quorum = getCurrentQuorum(view, context.rules);
  // A voter that is reachable but cannot store the next entry does not help to survive a failure.
  const { failureTolerance } = computeClusterHealth(
    membership,
    listMemberIds(membership).map((node) => ({ node, isHealthy: describeProblem(view, node, context) === '' })),
  );
  return {
    membership_index: getMembershipIndex(membership),
    epoch: membership.memberList?.epoch ?? 0,
    leader_id: String(leader),
    last_index: lastIndex,
    commit_index: view.commit,
    is_joint: membership.votersOutgoing.length > 0,
    is_change_pending: view.isChangePending,
    quorum: buildQuorumReply({ ...quorum, failuresLeft: Math.min(quorum.reachable - quorum.quorum, failureTolerance) }),
    members: listMemberIds(membership).map((node) => buildMemberReply(view, node, context)),
    removed: (membership.memberList?.removed ?? []).map(({ node }) => String(node)),
  };
}

/** Returns why a member is unhealthy, or an empty string. Only the leader's view decides whether it is reachable. */
function describeProblem(view: LeaderClusterView, node: NodeId, { rules, reports }: MembersReplyOptions): string {
  const reason = findUnhealthyReason(node, {
    view,
    getReport: (member) => ({ ...reports.get(member), term: view.term }),
    rules: { lastContactMs: rules.silentMsMax, lagEntriesMax: rules.lagEntriesMax },
  });
  return reason ?? '';
}

function buildMemberReply(view: LeaderClusterView, node: NodeId, context: MembersReplyOptions): JsonObject {
  const { rules, isIntendedVoter: isMeantToVote } = context;
  const record = findMemberById(view.membership, node);
  const health = findMemberHealth(view, node);
  const silentMs = health?.silentMs;
  const lag = view.lastIndex - (health?.match ?? 0);
  // A sealed voter counts toward the failures left, but the operator must still see that it cannot lead.
  const leadProblem = findMemberProblem(view, node, 'lead', rules.silentMsMax);
  return {
    id: String(node),
    name: record?.name ?? '',
    region: record?.region ?? '',
    role: getMemberRole(view, node),
    is_intended_voter:
      view.membership.voters.includes(node) ||
      (isMeantToVote(node) === true && !isStandbyMember(view.membership, node)),
    is_leader: node === view.leader,
    peer_address: record?.peerAddress ?? '',
    api_address: record?.apiAddress ?? '',
    grpc_address: record?.grpcAddress ?? '',
    keys_proven: context.provenMembers.some((member) => member.node === node),
    match_index: health?.match ?? 0,
    entries_behind: lag,
    last_contact_ms: silentMs ?? null,
    is_reachable: isMemberReachable(view, node, rules.silentMsMax),
    is_caught_up: health?.isBehindLog === false && health.match > 0 && lag <= rules.lagEntriesMax,
    unhealthy_reason: describeProblem(view, node, context) || (leadProblem === undefined ? '' : `it ${leadProblem}`),
  };
}

export function getMemberRole({ membership }: Pick<LeaderClusterView, 'membership'>, node: NodeId): string {
  const { voters, votersOutgoing, learnersNext } = membership;
  if (voters.includes(node)) return votersOutgoing.length > 0 && !votersOutgoing.includes(node) ? 'incoming' : 'voter';
  if (!votersOutgoing.includes(node)) return 'learner';
  return learnersNext.includes(node) ? 'demoted' : 'outgoing';
}

/** Builds the response that describes a planned or completed membership change. */
export function buildMembershipChangeReply(plan: MembershipChangePlan): JsonObject {
  return {
    membership_index: plan.membershipIndex,
    allowed: plan.refusals.length === 0,
    refusals: plan.refusals.map(({ reason, text }) => ({ reason, text })),
    joint: plan.isJoint,
    transfers_leadership: plan.isLeaderLeaving,
    before: buildQuorumReply(plan.before),
    after: buildQuorumReply(plan.after),
  };
}

function buildQuorumReply(state: QuorumHealth): JsonObject {
  return {
    voters: state.voters.map(String),
    learners: state.learners.map(String),
    quorum: state.quorum,
    reachable: state.reachable,
    failures_tolerated: state.failuresTolerated,
    failures_left: state.failuresLeft,
  };
}
