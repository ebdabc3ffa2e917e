import type { NodeId } from '@lockstep/contract/ids';
import { assertInvariant } from '../violation.ts';
import { type VotingConfig, formatVotingConfig } from './membership-model.ts';
import { hasQuorum } from './quorums.ts';

interface Leader {
  readonly node: NodeId;
  readonly run: number;
}

/** Records the votes and leader of every term in a simulation, across node restarts. */
export class ElectionHistory {
  readonly #leaders = new Map<number, Leader>();
  /** Votes cast, as a map from term to voter to candidate. */
  readonly #votes = new Map<number, Map<NodeId, NodeId>>();
  readonly #campaignTerms = new Set<number>();
  count = 0;

  getLeader(term: number): Leader | undefined {
    return this.#leaders.get(term);
  }

  /** Records a vote and asserts that the voter chose no other candidate in `term`, even before a restart. */
  recordVote(voter: NodeId, term: number, candidate: NodeId): void {
    const votes = this.#votes.get(term) ?? new Map<NodeId, NodeId>();
    this.#votes.set(term, votes);
    const existing = votes.get(voter);
    assertInvariant(
      '2 a node votes once in a term',
      existing === undefined || existing === candidate,
      () => `node ${voter} voted for ${existing} and for ${candidate} in term ${term}`,
    );
    votes.set(voter, candidate);
  }

  /**
   * Records that an election started in `term`. Does not record the candidate's vote for itself yet, because a crash
   * may lose that vote.
   */
  recordCampaign(term: number): void {
    this.#campaignTerms.add(term);
  }

  /** Asserts that a node enters only a term that a candidate started. */
  checkTerm(id: NodeId, term: number): void {
    assertInvariant(
      'a term is begun by a candidate',
      term === 0 || this.#campaignTerms.has(term),
      () => `node ${id} enters term ${term}, which has no candidate`,
    );
  }

  /** Records a new leader and asserts that it is the only one in its term and has a quorum of votes. */
  recordElection(leader: Leader, term: number, voting: VotingConfig): void {
    const { node } = leader;
    this.count++;
    const existing = this.#leaders.get(term);
    assertInvariant(
      '1 one leader in a term',
      existing === undefined,
      () => `term ${term} is led by ${existing?.node} (run ${existing?.run}) and by ${node} (run ${leader.run})`,
    );
    this.#leaders.set(term, leader);
    this.recordVote(node, term, node);
    const votes = this.#votes.get(term);
    assertInvariant(
      '18 a leader has the votes of a quorum of voters',
      hasQuorum(voting, (voter) => votes?.get(voter) === node),
      () =>
        `node ${node} leads term ${term} by ${[...(votes ?? [])].join('; ')} (voter, candidate) in ${formatVotingConfig(voting)}`,
    );
  }

  /** Asserts that the sender of a leader-only message is the leader of `term`. */
  recordLeaderMessage(leader: Leader, term: number): void {
    const existing = this.#leaders.get(term);
    // Record the sender as leader if none is known. The checker misses an election if the winner steps down in the same
    // event loop turn.
    if (existing === undefined) this.#leaders.set(term, leader);
    assertInvariant(
      '1 one leader in a term',
      existing === undefined || existing.node === leader.node,
      () => `node ${leader.node} acts as the leader of term ${term}, but the leader is ${existing?.node}`,
    );
  }
}
