import { LogIndex, type NodeId, Term } from '@lockstep/contract/ids';
import { type RaftState, noNodeId } from './core.ts';

/** Becomes a follower in `term`, which must not be lower than the current term. `leader` is `noNodeId` if unknown. */
export function becomeFollower(core: RaftState, term: Term, leader: NodeId): void {
  resetRoleState(core, term);
  core.role = 'follower';
  core.leader = leader;
}

/** Enters the pre-vote phase without changing the term or vote (Raft thesis §9.6). */
export function becomePreCandidate(core: RaftState): void {
  if (core.role === 'leader') throw new Error('a leader does not campaign');
  core.votes.clear();
  core.voteSequence = 0;
  core.role = 'pre-candidate';
  core.leader = noNodeId;
  core.electionElapsed = 0;
  core.electionTimeout = generateElectionTimeout(core);
}

/** Enters the next term and votes for itself. The vote counts once it is durable. */
export function becomeCandidate(core: RaftState): void {
  if (core.role === 'leader') throw new Error('a leader does not campaign');
  resetRoleState(core, Term(core.term + 1));
  core.vote = core.id;
  core.role = 'candidate';
}

/** Moves to `term` and clears role-specific state: votes, pending reads, leadership transfer and peer progress. */
export function resetRoleState(core: RaftState, term: Term): void {
  if (term < core.term) throw new Error(`term decreased from ${core.term} to ${term}`);
  if (term !== core.term) {
    core.term = term;
    core.vote = noNodeId;
  }
  core.leader = noNodeId;
  core.electionElapsed = 0;
  core.heartbeatElapsed = 0;
  core.electionTimeout = generateElectionTimeout(core);
  core.transferee = noNodeId;
  core.votes.clear();
  core.voteSequence = 0;
  core.progress = new Map();
  core.isAppendWanted = false;
  core.pendingMembershipIndex = LogIndex(0);
  core.uncommitted.clear();
  core.reads.reset();
  // Discard the log reads and snapshot requests queued for peers, but keep any log read for the local state machine.
  if (core.fetches.length > 0) core.fetches = core.fetches.filter((fetch) => fetch.to === core.id);
  core.snapshotsWanted = [];
}

/** Returns a random timeout in [electionTicks, 2 * electionTicks), which makes repeated split votes unlikely. */
export function generateElectionTimeout(core: RaftState): number {
  return core.electionTicks + core.random(core.electionTicks);
}
