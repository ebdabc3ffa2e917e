import type { JsonObject } from '@lockstep/contract/json';
import { findMemberHealth, type LeaderClusterView } from '@lockstep/core/members/members-view';
import {
  type MembershipChangePlan,
  getMembershipIndex,
  getCurrentQuorum,
  type QuorumHealth,
  type MembershipChangeRules,
} from '@lockstep/core/members/plan-change';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { findMemberById } from '@lockstep/core/raft/member-list';
import type { NodeId } from '@lockstep/contract/ids';

export interface MembersReplyOptions {
  readonly rules: MembershipChangeRules;
  /** Returns whether a member should be a voter, or undefined if no desired role is stored for it. */
  readonly isIntendedVoter: (node: NodeId) => boolean | undefined;
}

/** Builds the response of `sys/cluster/members`: the members, their health and the quorum. */
export function buildMembersReply(view: LeaderClusterView, context: MembersReplyOptions): JsonObject {
  const { membership, leader, lastIndex } = view;
  return {
    membership_index: getMembershipIndex(membership),
    epoch: membership.memberList?.epoch ?? 0,
    leader_id: String(leader),
    last_index: lastIndex,
    commit_index: view.commit,
    is_joint: membership.votersOutgoing.length > 0,
    is_change_pending: view.isChangePending,
    quorum: buildQuorumReply(getCurrentQuorum(view, context.rules)),
    members: listMemberIds(membership).map((node) => buildMemberReply(view, node, context)),
    removed: (membership.memberList?.removed ?? []).map(({ node }) => String(node)),
  };
}

function buildMemberReply(
  view: LeaderClusterView,
  node: NodeId,
  { rules, isIntendedVoter: isMeantToVote }: MembersReplyOptions,
): JsonObject {
  const record = findMemberById(view.membership, node);
  const health = findMemberHealth(view, node);
  const silentMs = health?.silentMs;
  const lag = view.lastIndex - (health?.match ?? 0);
  return {
    id: String(node),
    name: record?.name ?? '',
    role: getMemberRole(view, node),
    is_intended_voter: view.membership.voters.includes(node) || isMeantToVote(node) === true,
    is_leader: node === view.leader,
    peer_address: record?.peerAddress ?? '',
    api_address: record?.apiAddress ?? '',
    grpc_address: record?.grpcAddress ?? '',
    match_index: health?.match ?? 0,
    entries_behind: lag,
    last_contact_ms: silentMs ?? null,
    is_reachable: silentMs !== undefined && silentMs <= rules.silentMsMax,
    is_caught_up: health?.isBehindLog === false && lag <= rules.lagEntriesMax,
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
