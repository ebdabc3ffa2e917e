import type { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import type { Membership } from '../raft/types.ts';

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
