import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { changeMembership, isJointConfiguration, listMemberIds } from '../raft/membership.ts';
import { encodeMembers, type MemberListUpdate } from '../raft/member-list-codec.ts';
import { isRemovedMember } from '../raft/member-list.ts';
import type { Membership, MembershipChange, MembershipStep } from '../raft/types.ts';
import { getMemberRegion, isStandbyMember } from '../regions/regions.ts';
import type { RaftTimings } from '../clocks/timings.ts';
import {
  describeUnableMembers,
  findMemberHealth,
  findMemberProblem,
  getReplicationLag,
  isMemberReachable,
  type LeaderClusterView,
} from './members-view.ts';
import type { NodeAbility } from './node-problems.ts';

/** Maximum number of log entries by which a learner may trail the leader and still be promoted to voter. */
export const learnerLagForPromotionMax = 1_000;

/** Reason for refusing a membership change. A refused change has no effect. */
export type MembershipRefusalReason =
  /** The current membership index differs from `ifMembershipIndex`. */
  | 'membership-index-mismatch'
  | 'change-pending'
  | 'joint'
  /** The leader is new and has not yet committed an entry in its term. */
  | 'not-ready'
  | 'quorum-lost'
  /** No voter can take over from the leader. */
  | 'no-target'
  | 'not-caught-up'
  | 'voters-min'
  | 'last-voter'
  /** The node was removed: it must join under a new id. */
  | 'removed'
  | 'not-member'
  /** The node already has the requested role. */
  | 'no-change'
  /** The voters would not be in the primary region. */
  | 'wrong-region'
  | 'invalid';

export interface MembershipChangeRefusal {
  readonly reason: MembershipRefusalReason;
  /** Lower-case message that explains why the change was refused. */
  readonly text: string;
}

/** Safety constraints on a membership change. */
export interface MembershipChangeRules {
  /** Expected index of the current membership (compare-and-set). Undefined skips the check. */
  readonly ifMembershipIndex: LogIndex | undefined;
  /** Minimum number of voters after a removal or demotion. */
  readonly votersMin: number;
  /** Maximum number of entries by which a learner may trail the leader and still be promoted. */
  readonly lagEntriesMax: number;
  /** Time without contact after which a member is considered unreachable. */
  readonly silentMsMax: number;
}

/**
 * Quorum size and failure tolerance of a membership. For a joint configuration, they describe the voter set that
 * tolerates fewer failures.
 */
export interface QuorumHealth {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Number of voters in a majority. */
  readonly quorum: number;
  /** Number of reachable voters, including the leader. */
  readonly reachable: number;
  /** Number of failures tolerated when all voters are reachable. */
  readonly failuresTolerated: number;
  /** Number of additional failures tolerated now. Negative if no quorum can store writes. */
  readonly failuresLeft: number;
}

export interface MembershipChangePlan {
  readonly membershipIndex: LogIndex;
  readonly before: QuorumHealth;
  /** Quorum after the change. It is computed even if the change is refused. */
  readonly after: QuorumHealth;
  /** Whether the change needs joint consensus, which takes two log entries. */
  readonly isJoint: boolean;
  /** Whether the leader must transfer leadership first. */
  readonly isLeaderLeaving: boolean;
  /** Reasons to refuse the change. Empty if it is allowed. */
  readonly refusals: readonly MembershipChangeRefusal[];
}

/** Steps of a membership change, with the new or updated member records. */
export interface RequestedMembershipChange extends MemberListUpdate {
  readonly steps: readonly MembershipStep[];
}

export function buildMembershipChange({ steps, members, primary }: RequestedMembershipChange): MembershipChange {
  return { transition: 'auto', steps, context: encodeMembers(members, primary) };
}

/**
 * Computes a membership change's effect on the quorum and all reasons to refuse it. The leader validates requested
 * changes with this pure function, and callers can use it for a dry run.
 */
export function planMembershipChange(
  view: LeaderClusterView,
  requested: RequestedMembershipChange,
  rules: MembershipChangeRules,
): MembershipChangePlan {
  const { membership } = view;
  const after = applySteps(membership, requested.steps);
  const outcome = changeMembership(membership, buildMembershipChange(requested), LogIndex(view.lastIndex + 1));
  const states = {
    before: computeQuorumState(view, membership, rules),
    after: computeQuorumState(view, after, rules),
  };
  const refusals = [
    ...checkPreconditions(view, rules),
    ...requested.steps.flatMap((step) => checkStep(view, step, rules)),
    ...checkVoterCount(states, rules),
    ...checkQuorum(view, states, rules),
    ...checkSuccessor(view, after, rules),
    ...checkRegions(membership, requested, after),
  ];
  if (outcome.kind === 'refused' && refusals.length === 0) refusals.push({ reason: 'invalid', text: outcome.rule });
  return {
    membershipIndex: getMembershipIndex(membership),
    ...states,
    isJoint: outcome.kind === 'changed' && isJointConfiguration(outcome.membership),
    isLeaderLeaving: isLeaderLeaving(view, after),
    refusals,
  };
}

/** Returns the quorum size and failure tolerance of the current membership. */
export function getCurrentQuorum(view: LeaderClusterView, rules: MembershipChangeRules): QuorumHealth {
  return computeQuorumState(view, view.membership, rules);
}

/** Returns the default constraints. A member is unreachable after two election timeouts without contact. */
export function getDefaultMembershipChangeRules({
  tickMs,
  electionTicks,
}: Pick<RaftTimings, 'tickMs' | 'electionTicks'>): MembershipChangeRules {
  return {
    ifMembershipIndex: undefined,
    votersMin: 1,
    lagEntriesMax: learnerLagForPromotionMax,
    silentMsMax: 2 * tickMs * electionTicks,
  };
}

/** Returns the index of the log entry that produced this membership. */
export function getMembershipIndex(membership: Membership): LogIndex {
  return membership.memberList?.index ?? LogIndex(0);
}

/** Returns the final voters and learners, after any joint configuration is left. */
function applySteps(membership: Membership, steps: readonly MembershipStep[]): Membership {
  const voters = new Set(membership.voters);
  const learners = new Set([...membership.learners, ...membership.learnersNext]);
  for (const { kind, node } of steps) {
    if (kind === 'update') continue;
    voters.delete(node);
    learners.delete(node);
    if (kind === 'add-voter') voters.add(node);
    else if (kind === 'add-learner') learners.add(node);
  }
  const ordered = (nodes: ReadonlySet<NodeId>): readonly NodeId[] => [...nodes].sort((a, b) => a - b);
  return {
    voters: ordered(voters),
    votersOutgoing: [],
    learners: ordered(learners),
    learnersNext: [],
    autoLeave: false,
  };
}

function computeQuorumState(
  view: LeaderClusterView,
  membership: Membership,
  rules: MembershipChangeRules,
): QuorumHealth {
  const halves = [membership.voters, membership.votersOutgoing].filter((half, at) => at === 0 || half.length > 0);
  const states = halves.map((voters): QuorumHealth => {
    const quorum = Math.floor(voters.length / 2) + 1;
    const reachable = voters.filter((node) => isMemberReachable(view, node, rules.silentMsMax)).length;
    const failuresLeft = countAble(view, voters, 'store', rules) - quorum;
    const failuresTolerated = Math.max(0, voters.length - quorum);
    const { learners } = membership;
    return { voters, learners, quorum, reachable, failuresTolerated, failuresLeft };
  });
  const [worst] = states.toSorted((a, b) => a.failuresLeft - b.failuresLeft);
  if (worst === undefined) throw new Error('invariant broken: a membership has an incoming half');
  return worst;
}

function countAble(
  view: LeaderClusterView,
  nodes: readonly NodeId[],
  ability: NodeAbility,
  { silentMsMax }: MembershipChangeRules,
): number {
  return nodes.filter((node) => findMemberProblem(view, node, ability, silentMsMax) === undefined).length;
}

function isLeaderLeaving({ membership, leader }: LeaderClusterView, after: Membership): boolean {
  return membership.voters.includes(leader) && !after.voters.includes(leader);
}

/**
 * Refuses a change that removes the leader unless another current voter remains to take over. A leader must not commit
 * its own removal: if it stopped before announcing the commit, the other nodes would wait forever for its vote.
 */
function checkSuccessor(
  view: LeaderClusterView,
  after: Membership,
  rules: MembershipChangeRules,
): readonly MembershipChangeRefusal[] {
  if (after.voters.length === 0 || !isLeaderLeaving(view, after)) return [];
  const remaining = view.membership.voters.filter((node) => after.voters.includes(node));
  if (countAble(view, remaining, 'lead', rules) > 0) return [];
  if (remaining.length > 0) {
    const problems = describeUnableMembers(view, remaining, 'lead', rules.silentMsMax);
    return [{ reason: 'no-target', text: `no remaining voter can succeed the leader: ${problems}` }];
  }
  const text = `node ${view.leader} is the leader and no current voter would remain to succeed it: promote the new voter in a separate change first`;
  return [{ reason: 'invalid', text }];
}

/**
 * Keeps the votes in the primary region. The only exception is one voter in the target of a switch: with more, a broken
 * link could leave both regions without a quorum.
 */
function checkRegions(
  before: Membership,
  requested: RequestedMembershipChange,
  after: Membership,
): readonly MembershipChangeRefusal[] {
  const { primaryRegion, nextPrimaryRegion } = requested.primary ?? before.memberList ?? {};
  if (primaryRegion === undefined) return [];
  const refuse = (text: string): readonly MembershipChangeRefusal[] => [{ reason: 'wrong-region', text }];
  const outside = after.voters.filter((node) => getMemberRegion(before, node) !== primaryRegion);
  const added = outside.find((node) => !before.voters.includes(node));
  if (added === undefined)
    return outside.length > 0 && outside.length === after.voters.length
      ? refuse(`the primary region "${primaryRegion}" must keep a voter`)
      : [];
  if (!isStandbyMember(before, added))
    return refuse(`node ${added} has no region, and only members of the primary region "${primaryRegion}" can vote`);
  if (outside.length === 1 && after.voters.length > 1 && getMemberRegion(before, added) === nextPrimaryRegion)
    return [];
  return refuse(`node ${added} is not in the primary region "${primaryRegion}": use lockstep region switch`);
}

function checkPreconditions(
  view: LeaderClusterView,
  { ifMembershipIndex }: MembershipChangeRules,
): MembershipChangeRefusal[] {
  const refusals: MembershipChangeRefusal[] = [];
  const index = getMembershipIndex(view.membership);
  if (ifMembershipIndex !== undefined && ifMembershipIndex !== index) {
    const text = `the membership index is ${index}, not ${ifMembershipIndex}: read the membership again`;
    refusals.push({ reason: 'membership-index-mismatch', text });
  }
  if (!view.isReady)
    refusals.push({ reason: 'not-ready', text: 'the leader is new: no entry of its term is committed yet' });
  else if (isJointConfiguration(view.membership))
    refusals.push({
      reason: 'joint',
      text: 'another change is in progress: the joint configuration must be left first',
    });
  else if (view.isChangePending)
    refusals.push({ reason: 'change-pending', text: 'another membership change is pending' });
  return refusals;
}

function checkStep(
  view: LeaderClusterView,
  { kind, node }: MembershipStep,
  rules: MembershipChangeRules,
): readonly MembershipChangeRefusal[] {
  const { membership } = view;
  const isVoter = membership.voters.includes(node);
  const isMember = listMemberIds(membership).includes(node);
  if (kind !== 'remove' && isRemovedMember(membership.memberList, node))
    return [{ reason: 'removed', text: `node ${node} was removed: it must join under a new id` }];
  if ((kind === 'remove' || kind === 'update') && !isMember)
    return [{ reason: 'not-member', text: `node ${node} is not a member` }];
  if (kind === 'add-learner' && isMember && !isVoter)
    return [{ reason: 'no-change', text: `node ${node} is a learner already` }];
  if (kind !== 'add-voter') return [];
  if (isVoter) return [{ reason: 'no-change', text: `node ${node} is a voter already` }];
  if (!isMember) return [{ reason: 'not-member', text: `node ${node} is not a member: add it as a learner first` }];
  return checkPromotion(view, node, rules);
}

function checkPromotion(
  view: LeaderClusterView,
  node: NodeId,
  rules: MembershipChangeRules,
): readonly MembershipChangeRefusal[] {
  const problem = findPromotionProblem(view, node, rules);
  return problem === undefined ? [] : [{ reason: 'not-caught-up', text: `node ${node} ${problem}` }];
}

/** Returns why a member cannot be promoted, as a phrase that follows its name. */
export function findPromotionProblem(
  view: LeaderClusterView,
  node: NodeId,
  rules: MembershipChangeRules,
): string | undefined {
  const problem = findMemberProblem(view, node, 'store', rules.silentMsMax);
  if (problem !== undefined) return problem;
  const health = findMemberHealth(view, node);
  // In a short log, the lag does not reveal a learner that still waits for its first snapshot.
  if (health?.match === 0) return 'has not acknowledged a snapshot or an entry yet';
  const lag = getReplicationLag(view, node);
  if (lag > rules.lagEntriesMax) return `is ${lag} entries behind, at most ${rules.lagEntriesMax} are allowed`;
  // Otherwise a join token alone would get its holder a vote, and with it the power to stop the cluster.
  if (health?.hasProvenKeys !== true && !view.membership.voters.includes(node))
    return "has not proven the cluster's keys: unseal it, or remove it if you do not know it";
  return undefined;
}

function checkVoterCount(
  { before, after }: Pick<MembershipChangePlan, 'before' | 'after'>,
  { votersMin }: MembershipChangeRules,
): readonly MembershipChangeRefusal[] {
  const count = after.voters.length;
  if (count === 0) return [{ reason: 'last-voter', text: 'a cluster keeps at least one voter' }];
  if (count >= before.voters.length || count >= votersMin) return [];
  return [{ reason: 'voters-min', text: `${count} voters would be left, but at least ${votersMin} are required` }];
}

/**
 * Refuses a change of the voters that leaves no quorum able to store, or that cannot commit. A change that keeps every
 * able voter only has to leave a quorum for the next change, so that several full voters can be replaced in turn.
 */
function checkQuorum(
  view: LeaderClusterView,
  { before, after }: Pick<MembershipChangePlan, 'before' | 'after'>,
  rules: MembershipChangeRules,
): readonly MembershipChangeRefusal[] {
  const leaving = before.voters.filter((node) => !after.voters.includes(node));
  if (after.voters.length === 0 || (leaving.length === 0 && after.voters.length === before.voters.length)) return [];
  const check = ({ voters, quorum }: QuorumHealth, ability: NodeAbility, verb: string): MembershipChangeRefusal[] => {
    const count = countAble(view, voters, ability, rules);
    if (count >= quorum) return [];
    const problems = describeUnableMembers(view, voters, ability, rules.silentMsMax);
    const text = `only ${count} of ${voters.length} voters ${verb}, and the quorum is ${quorum}: ${problems}`;
    return [{ reason: 'quorum-lost', text }];
  };
  const ability = countAble(view, leaving, 'store', rules) > 0 ? 'store' : 'append';
  const refusals = check(after, ability, 'would be able to store writes');
  // A leader that reaches no quorum steps down. One whose quorum responds but appends nothing would wait forever.
  if (refusals.length > 0 || before.reachable < before.quorum) return refusals;
  return check(before, 'append', 'can store this change');
}
