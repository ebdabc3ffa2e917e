import type { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { membersPerRefusalMax } from '../limits.ts';
import { findMemberById } from '../raft/member-list.ts';
import type { Membership, PeerProgress } from '../raft/types.ts';
import { describeInability, type NodeAbility, type NodeProblem } from './node-problems.ts';

/** The leader's current view of the cluster. All membership decisions are based on it. */
export interface LeaderClusterView {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commit: LogIndex;
  readonly lastIndex: LogIndex;
  readonly membership: Membership;
  /** Whether the leader has committed an entry in its term, which membership changes require. */
  readonly isReady: boolean;
  /** Whether a membership change is in the log but may not have taken effect yet. */
  readonly isChangePending: boolean;
  /** Health of every member, including the leader. */
  readonly health: readonly MemberHealth[];
}

export interface MemberHealth {
  readonly node: NodeId;
  /** Highest index known to be replicated on the member. */
  readonly match: LogIndex;
  /**
   * Time since the last contact. It is 0 for the leader, and undefined if there was no contact since the leader
   * started.
   */
  readonly silentMs: number | undefined;
  /** Whether the member needs or is receiving a snapshot. */
  readonly isBehindLog: boolean;
  /** The leader does not send these. The node that receives a view adds them from the reports that it has. */
  readonly problems?: readonly NodeProblem[];
  /**
   * Whether the member has proven the cluster's keys to the node that holds this view, on its current connection. A
   * sealed node has no proof from any member. Like `problems`, this is not sent.
   */
  readonly hasProvenKeys?: boolean;
}

/** The committed entries that a member is not known to have on its disk. */
export interface ReplicationLag {
  readonly entries: number;
  /** Age of the oldest of them, or 0 if there is none. It is at most the uptime of the node that measured it. */
  readonly ms: number;
}

export function findMemberHealth(view: LeaderClusterView, node: NodeId): MemberHealth | undefined {
  return view.health.find((health) => health.node === node);
}

/** Returns the number of entries by which a member trails the leader. */
export function getReplicationLag(view: LeaderClusterView, node: NodeId): number {
  return view.lastIndex - (findMemberHealth(view, node)?.match ?? 0);
}

/** Returns whether a member needs or is receiving a snapshot from a leader whose log begins at `firstIndex`. */
export function needsSnapshot({ state, match, next }: PeerProgress, firstIndex: LogIndex): boolean {
  // A new leader has no match index for such a member, but the member's rejection has lowered `next`.
  return state === 'snapshot' || (state === 'probe' && (match > 0 ? match + 1 : next) < firstIndex);
}

/** Returns whether the leader has heard from a member in the last `silentMsMax`. */
export function isMemberReachable(view: LeaderClusterView, node: NodeId, silentMsMax: number): boolean {
  return node === view.leader || (findMemberHealth(view, node)?.silentMs ?? Number.POSITIVE_INFINITY) <= silentMsMax;
}

/**
 * Returns why a member lacks an ability, as a phrase that follows its name, or undefined if it has the ability.
 *
 * @param silentMsMax - Time without contact after which a member is unreachable.
 */
export function findMemberProblem(
  view: LeaderClusterView,
  node: NodeId,
  ability: NodeAbility,
  silentMsMax: number,
): string | undefined {
  if (!isMemberReachable(view, node, silentMsMax)) return `has been unreachable for over ${silentMsMax} ms`;
  const { problems = [], isBehindLog = false } = findMemberHealth(view, node) ?? {};
  return describeInability(problems, ability) ?? (isBehindLog ? 'is still being sent a snapshot' : undefined);
}

/** Names the first few of `nodes` that lack an ability, each with its reason. */
export function describeUnableMembers(
  view: LeaderClusterView,
  nodes: readonly NodeId[],
  ability: NodeAbility,
  silentMsMax: number,
): string {
  const clauses = nodes.flatMap((node) => {
    const problem = findMemberProblem(view, node, ability, silentMsMax);
    return problem === undefined ? [] : `${getMemberName(view, node)} ${problem}`;
  });
  return clauses.slice(0, membersPerRefusalMax).join(', and ');
}

/** Returns a member's name, or `node ID` if it has none. */
export function getMemberName({ membership }: LeaderClusterView, node: NodeId): string {
  return findMemberById(membership, node)?.name || `node ${node}`;
}
