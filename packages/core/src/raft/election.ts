import { LogIndex, type NodeId, Term } from '@lockstep/contract/ids';
import { type RaftState, getInflightLimits, isPromotable, noNodeId } from './core.ts';
import { buildProgressMap } from './progress.ts';
import { type VoteResult, tallyVotes } from './quorum.ts';
import { updateLeaderMatchIndex, appendAsLeader } from './replication.ts';
import { becomeCandidate, becomeFollower, becomePreCandidate, resetRoleState } from './roles.ts';
import type { CommitIndexHint, Message } from './types.ts';

type MessageOf<Type extends Message['type']> = Extract<Message, { type: Type }>;

/**
 * How a campaign starts: with a pre-vote, a direct election or a leadership transfer. In a transfer, nodes vote even if
 * the current leader is active.
 */
export type CampaignKind = 'pre-vote' | 'vote' | 'transfer';

/** Starts a campaign, unless the node is already leader, is not eligible, or has an unapplied membership change. */
export function campaign(core: RaftState, kind: CampaignKind): void {
  if (core.role === 'leader' || !isPromotable(core) || hasUnappliedMembership(core) || !core.isElectable()) return;
  if (kind === 'pre-vote') {
    becomePreCandidate(core);
    // Pre-votes are not binding, so the node counts its own without persisting it.
    core.votes.set(core.id, true);
    requestVotes(core, kind);
    countVotes(core);
  } else {
    startElection(core, kind);
  }
}

function startElection(core: RaftState, kind: 'vote' | 'transfer'): void {
  becomeCandidate(core);
  requestVotes(core, kind);
}

function requestVotes(core: RaftState, kind: CampaignKind): void {
  const type = kind === 'pre-vote' ? 'pre-vote' : 'vote';
  const term = kind === 'pre-vote' ? Term(core.term + 1) : core.term;
  const { id: from, log } = core;
  const { lastIndex, lastTerm } = log;
  // Send pre-vote requests to learners too. Their votes do not count, but their replies carry their commit index, which
  // may be newer than that of any reachable voter.
  const learners = kind === 'pre-vote' ? core.membership.learners : [];
  for (const to of new Set([...core.voters.incoming, ...core.voters.outgoing, ...learners])) {
    if (to !== from) core.messages.push({ type, from, to, term, lastIndex, lastTerm, transfer: kind === 'transfer' });
  }
}

/**
 * Returns true if a committed membership change may still be unapplied. An election would then use the wrong voters. To
 * be safe, also returns true if an unapplied entry is not in memory and cannot be checked.
 */
function hasUnappliedMembership(core: RaftState): boolean {
  const { log } = core;
  if (core.membershipHandedOut > core.membershipIndex) return true;
  for (let index = LogIndex(log.handedOut + 1); index <= log.commit; index = LogIndex(index + 1)) {
    const entry = log.entryAt(index);
    const isChange = entry === undefined || entry.type === 'membership';
    if (isChange && index > core.membershipIndex) return true;
  }
  return false;
}

/**
 * Grants the vote if this node can still vote and the candidate's log is at least as up to date (Raft §5.2, §5.4.1).
 * The reply is sent after the vote is durable.
 */
export function handleVote(core: RaftState, request: MessageOf<'vote' | 'pre-vote'>): void {
  const canVote =
    core.vote === request.from ||
    (core.vote === noNodeId && core.leader === noNodeId) ||
    (request.type === 'pre-vote' && request.term > core.term);
  const isGranted = canVote && core.log.isUpToDate(request.lastIndex, request.lastTerm);
  const type = request.type === 'vote' ? 'vote-reply' : 'pre-vote-reply';
  // A granted vote carries the request's term, which for a pre-vote is a future term. A rejection carries this node's
  // term.
  const term = isGranted ? request.term : core.term;
  const known = getCommitHint(core);
  core.messagesAfterPersist.push({ type, from: core.id, to: request.from, term, rejected: !isGranted, ...known });
  if (isGranted && request.type === 'vote') {
    core.electionElapsed = 0;
    core.vote = request.from;
  }
}

/** Records a vote or pre-vote reply. Only the first reply from each node counts. */
export function handleVoteReply(core: RaftState, reply: MessageOf<'vote-reply' | 'pre-vote-reply'>): void {
  learnCommit(core, reply);
  shareCommit(core, reply);
  const expectedReply = {
    follower: undefined,
    'pre-candidate': 'pre-vote-reply',
    candidate: 'vote-reply',
    leader: undefined,
  };
  if (reply.type !== expectedReply[core.role]) return;
  if (!core.votes.has(reply.from)) core.votes.set(reply.from, !reply.rejected);
  countVotes(core);
}

/**
 * Adopts a peer's commit index if the local log contains that entry. All earlier entries then match the peer's too (Log
 * Matching property, Raft §5.3).
 */
function learnCommit(core: RaftState, { commit, commitTerm }: CommitIndexHint): void {
  if (commit !== undefined && commitTerm !== undefined && core.log.matches(commit, commitTerm))
    core.log.commitTo(commit);
}

/**
 * Sends the commit index to a peer that has refused its vote, and may not know that this node's membership is
 * committed. A promoted learner with the longest log would otherwise neither campaign nor let another node win.
 *
 * The message is a refused pre-vote, which every version accepts in any role, and which binds neither node.
 */
export function shareCommit(core: RaftState, reply: MessageOf<'vote-reply' | 'pre-vote-reply'>): void {
  if (!reply.rejected || reply.commit === undefined || core.leader !== noNodeId) return;
  if (reply.commit >= Math.min(core.membershipIndex, core.log.commit)) return;
  const header = { from: core.id, to: reply.from, term: core.term };
  core.messagesAfterPersist.push({ type: 'pre-vote-reply', ...header, rejected: true, ...getCommitHint(core) });
}

function getCommitHint({ log }: RaftState): CommitIndexHint {
  return { commit: log.commit, commitTerm: log.termAt(log.commit) ?? Term(0) };
}

/** Counts the candidate's own vote once that vote is on disk. `sequence` identifies the last completed write batch. */
export function handleSelfVotePersisted(core: RaftState, sequence: number): void {
  if (core.role !== 'candidate' || core.voteSequence === 0 || core.voteSequence > sequence) return;
  core.voteSequence = 0;
  core.votes.set(core.id, true);
  countVotes(core);
}

function countVotes(core: RaftState): void {
  const result: VoteResult = tallyVotes(core.voters, (node) => core.votes.get(node));
  if (result === 'lost') {
    becomeFollower(core, core.term, noNodeId);
  } else if (result === 'won' && core.role === 'pre-candidate') {
    startElection(core, 'vote');
  } else if (result === 'won' && core.votes.has(core.id)) {
    // The candidate's own vote must be durable even if the others form a quorum. Otherwise it could crash, win the same
    // term again, and write different entries at the same indexes.
    becomeLeader(core);
  }
}

function becomeLeader(core: RaftState): void {
  resetRoleState(core, core.term);
  core.role = 'leader';
  core.leader = core.id;
  const next = LogIndex(core.log.lastIndex + 1);
  core.progress = buildProgressMap(core.membership, { known: new Map(), next, max: getInflightLimits(core) });
  // Any existing entry may be a membership change, so block new changes until all are applied.
  core.pendingMembershipIndex = core.log.lastIndex;
  updateLeaderMatchIndex(core);
  core.progress.get(core.id)?.becomeReplicate();
  // A new leader learns the commit index by committing an entry in its own term (Raft §5.4.2, §8). The entry is empty,
  // so no size limit can reject it.
  appendAsLeader(core, [new Uint8Array(0)], 'noop');
}

/** Makes the leader step down unless a quorum has been active since the last check. Runs once per election timeout. */
export function checkQuorum(core: RaftState): void {
  const isActive = (node: NodeId): boolean => node === core.id || (core.progress.get(node)?.isRecentlyActive ?? false);
  if (tallyVotes(core.voters, isActive) !== 'won') {
    becomeFollower(core, core.term, noNodeId);
    return;
  }
  for (const peer of core.progress.values()) if (peer.node !== core.id) peer.isRecentlyActive = false;
}
