import type { NodeId } from '@lockstep/contract/ids';
import type { VotingConfig } from './membership-model.ts';

type NodePredicate = (node: NodeId) => boolean;

/**
 * Returns true if the nodes that satisfy `isCounted` form a quorum. Does not reuse the production quorum code, because
 * that code is under test.
 */
export function hasQuorum(membership: VotingConfig, isCounted: NodePredicate): boolean {
  const { voters, votersOutgoing } = membership;
  return hasMajority(voters, isCounted) && (votersOutgoing.length === 0 || hasMajority(votersOutgoing, isCounted));
}

function hasMajority(voters: readonly NodeId[], isCounted: NodePredicate): boolean {
  return voters.filter(isCounted).length * 2 > voters.length;
}

/** Checks exhaustively that every quorum of one configuration intersects every quorum of the other. */
export function quorumsIntersect(first: VotingConfig, second: VotingConfig): boolean {
  const nodes = [...new Set([...listVoters(first), ...listVoters(second)])];
  for (let set = 0; set < 2 ** nodes.length; set++) {
    const isIn = (node: NodeId): boolean => (set & (1 << nodes.indexOf(node))) !== 0;
    if (hasQuorum(first, isIn) && hasQuorum(second, (node) => !isIn(node))) return false;
  }
  return true;
}

function listVoters({ voters, votersOutgoing }: VotingConfig): readonly NodeId[] {
  return [...voters, ...votersOutgoing];
}
