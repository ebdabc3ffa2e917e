import type { NodeId } from '@lockstep/contract/ids';
import { insist } from '../violation.ts';
import { type Voting, votingText } from './membership-model.ts';
import { hasQuorum } from './quorums.ts';

interface Leader {
  readonly node: NodeId;
  readonly run: number;
}

/** Records the votes and leader of every term in a simulation, across node restarts. */
export class Elections {
  readonly #leaders = new Map<number, Leader>();
  /** For each term, each voter's candidate. */
  readonly #votes = new Map<number, Map<NodeId, NodeId>>();
  readonly #begun = new Set<number>();
  count = 0;

  leaderOf(term: number): Leader | undefined {
    return this.#leaders.get(term);
  }

  /** Records a vote and asserts that the voter chose no other candidate in `term`, even before a restart. */
  voted(voter: NodeId, term: number, candidate: NodeId): void {
    const votes = this.#votes.get(term) ?? new Map<NodeId, NodeId>();
    this.#votes.set(term, votes);
    const known = votes.get(voter);
    insist(
      '2 a node votes once in a term',
      known === undefined || known === candidate,
      () => `node ${voter} voted for ${known} and for ${candidate} in term ${term}`,
    );
    votes.set(voter, candidate);
  }

  /** Records that `term` has a candidate. Its own vote is recorded only on election, because a crash may lose it. */
  began(term: number): void {
    this.#begun.add(term);
  }

  /** Asserts that a node enters only a term that a candidate started. */
  entered(id: NodeId, term: number): void {
    insist(
      'a term is begun by a candidate',
      term === 0 || this.#begun.has(term),
      () => `node ${id} enters term ${term}, which has no candidate`,
    );
  }

  /** Records a new leader and asserts that it is the only one in its term and has a quorum of votes. */
  elected(leader: Leader, term: number, voting: Voting): void {
    const { node } = leader;
    this.count++;
    const known = this.#leaders.get(term);
    insist(
      '1 one leader in a term',
      known === undefined,
      () => `term ${term} is led by ${known?.node} (run ${known?.run}) and by ${node} (run ${leader.run})`,
    );
    this.#leaders.set(term, leader);
    this.voted(node, term, node);
    const votes = this.#votes.get(term);
    insist(
      '18 a leader has the votes of a quorum of voters',
      hasQuorum(voting, (voter) => votes?.get(voter) === node),
      () =>
        `node ${node} leads term ${term} by ${[...(votes ?? [])].join('; ')} (voter, candidate) in ${votingText(voting)}`,
    );
  }

  /** Asserts that the sender of a leader-only message is the leader of `term`. */
  spoke(leader: Leader, term: number): void {
    const known = this.#leaders.get(term);
    // A node that was elected and stepped down within one turn has not been recorded yet.
    if (known === undefined) this.#leaders.set(term, leader);
    insist(
      '1 one leader in a term',
      known === undefined || known.node === leader.node,
      () => `node ${leader.node} acts as the leader of term ${term}, but the leader is ${known?.node}`,
    );
  }
}
