// A join token gets its holder a learner's TLS key, but not the cluster's keys. Raft trusts every peer, so this module
// limits what such a learner may say. See "Joining the cluster" in SECURITY.md.
import type { NodeId, Term } from '@lockstep/contract/ids';
import type { MemberStatusReport } from '../members/member-reports.ts';
import type { PeerAddress, PeerMessage } from '../peers/peers.ts';
import type { Membership } from '../raft/types.ts';

/**
 * Returns whether a peer may be a voter. That is so if this node's membership says so, or if one of its voters reports
 * it, because the peer's promotion may not have reached this node.
 *
 * @param contacts - The members that a joining node was given at its admission. They stand for the voters until its
 *   first snapshot, which it cannot verify, and which sets its voters and its epoch.
 */
export function mayBeVoter(
  node: NodeId,
  membership: Membership,
  contacts: readonly Pick<PeerAddress, 'node'>[],
  getReport: (node: NodeId) => Pick<MemberStatusReport, 'voters'> | undefined,
): boolean {
  const { voters, votersOutgoing } = membership;
  const trusted = voters.length === 0 ? contacts.map((contact) => contact.node) : voters;
  if (trusted.includes(node) || votersOutgoing.includes(node)) return true;
  return trusted.some((voter) => getReport(voter)?.voters?.includes(node) === true);
}

/**
 * Returns whether a learner that has not proven the cluster's keys may send a message. The learner needs these messages
 * to receive the log and to be unsealed. None of them changes the recipient's term, leader, members or state.
 *
 * @param term - The recipient's term.
 */
export function isAllowedFromUnprovenLearner(message: PeerMessage, term: Term): boolean {
  switch (message.kind) {
    case 'report':
    case 'state-request':
    case 'leader-request':
    case 'leader-response':
      return true;
    case 'raft': {
      const { type, term: sentTerm } = message.message;
      return (type === 'append-reply' || type === 'heartbeat-reply') && sentTerm <= term;
    }
    default:
      return false;
  }
}
