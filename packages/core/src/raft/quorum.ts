import { LogIndex, type NodeId } from '@lockstep/contract/ids';

/**
 * The voter sets that must each reach a majority. Outside a joint configuration, `outgoing` is empty and imposes no
 * constraint.
 */
export interface Voters {
  readonly incoming: readonly NodeId[];
  readonly outgoing: readonly NodeId[];
}

export type VoteResult = 'won' | 'lost' | 'pending';

/** Quorum index of an empty voter set. It is the largest possible value, so the other voter set alone decides. */
const unboundedIndex = LogIndex(Number.MAX_SAFE_INTEGER);

/** Returns the highest index acknowledged by a majority of both voter sets (joint consensus, Raft thesis §4.3). */
export function computeQuorumIndex(voters: Voters, acknowledged: (node: NodeId) => LogIndex): LogIndex {
  const incoming = computeMajorityIndex(voters.incoming, acknowledged);
  if (voters.outgoing.length === 0) return incoming;
  const outgoing = computeMajorityIndex(voters.outgoing, acknowledged);
  return incoming < outgoing ? incoming : outgoing;
}

/**
 * Returns `won` if a majority of both voter sets voted yes, `lost` if that is no longer possible, and `pending`
 * otherwise.
 */
export function tallyVotes(voters: Voters, vote: (node: NodeId) => boolean | undefined): VoteResult {
  const incoming = tallyMajorityVotes(voters.incoming, vote);
  const outgoing = tallyMajorityVotes(voters.outgoing, vote);
  if (incoming === 'lost' || outgoing === 'lost') return 'lost';
  return incoming === 'won' && outgoing === 'won' ? 'won' : 'pending';
}

/** Returns true if `node` is an incoming or outgoing voter. */
export function isVoter(voters: Voters, node: NodeId): boolean {
  return voters.incoming.includes(node) || voters.outgoing.includes(node);
}

/** Returns the highest index acknowledged by a majority of `nodes`. */
export function computeMajorityIndex(nodes: readonly NodeId[], acknowledged: (node: NodeId) => LogIndex): LogIndex {
  if (nodes.length === 0) return unboundedIndex;
  const ascending: LogIndex[] = [];
  for (const node of nodes) {
    const index = acknowledged(node);
    let at = ascending.length;
    ascending.push(index);
    // Use insertion sort, which is fastest for at most nine voters. This runs for every acknowledgement.
    for (; at > 0; at -= 1) {
      const before = ascending[at - 1];
      if (before === undefined || before <= index) break;
      ascending[at] = before;
    }
    ascending[at] = index;
  }
  return ascending[nodes.length - getMajoritySize(nodes.length)] ?? LogIndex(0);
}

export function tallyMajorityVotes(nodes: readonly NodeId[], vote: (node: NodeId) => boolean | undefined): VoteResult {
  if (nodes.length === 0) return 'won';
  let yes = 0;
  let missing = 0;
  for (const node of nodes) {
    const isGranted = vote(node);
    if (isGranted === undefined) missing += 1;
    else if (isGranted) yes += 1;
  }
  if (yes >= getMajoritySize(nodes.length)) return 'won';
  return yes + missing >= getMajoritySize(nodes.length) ? 'pending' : 'lost';
}

function getMajoritySize(count: number): number {
  return Math.floor(count / 2) + 1;
}
