import { LogIndex, Term } from '@lockstep/contract/ids';
import { type RaftState, getVoters } from './core.ts';
import { isVoter } from './quorum.ts';
import type { Message, SnapshotMeta } from './types.ts';

type MessageOf<Type extends Message['type']> = Extract<Message, { type: Type }>;

const noHint = { hintIndex: LogIndex(0), hintTerm: Term(0) };

/**
 * Appends the leader's entries, or rejects them with a hint at the last index that may match. The reply is sent after
 * the entries are durable.
 */
export function handleAppend(core: RaftState, append: MessageOf<'append'>): void {
  const { log } = core;
  const { prevIndex, prevTerm, entries } = append;
  if (prevIndex < log.commit) {
    // The message is stale. Committed entries always match the leader's, so acknowledge the commit index.
    sendAppendAck(core, append, log.commit);
    return;
  }
  if (isJoining(core)) {
    rejectAppend(core, append);
    return;
  }
  if (!log.matches(prevIndex, prevTerm)) {
    rejectAppend(core, append);
    return;
  }
  requireContiguous(append);
  log.merge(entries);
  // Commit only entries that this message proved to match. Later ones may come from another leader (Raft figure 2,
  // AppendEntries rule 5).
  const matched = LogIndex(prevIndex + entries.length);
  log.commitTo(append.commit < matched ? append.commit : matched);
  sendAppendAck(core, append, matched);
}

/**
 * Rejects an append with a hint at the last index that may match, so that the leader need not probe every index (etcd's
 * `findConflictByTerm`).
 */
function rejectAppend(core: RaftState, { from: to, prevIndex: index, prevTerm }: MessageOf<'append'>): void {
  const { id: from, term, log } = core;
  const hint = log.findConflictByTerm(index < log.lastIndex ? index : log.lastIndex, prevTerm);
  const hints = { hintIndex: hint.index, hintTerm: hint.term };
  core.messagesAfterPersist.push({ type: 'append-reply', from, to, term, index, rejected: true, ...hints });
}

/**
 * Returns true if this node has no membership yet. The initial membership is not in the log, so a joining node cannot
 * replay the log from the start. It rejects the append at index 0, which makes the leader send a snapshot.
 */
function isJoining(core: RaftState): boolean {
  return core.membership.voters.length === 0;
}

export function handleHeartbeat(core: RaftState, heartbeat: MessageOf<'heartbeat'>): void {
  core.log.commitTo(heartbeat.commit);
  const { readPosition } = heartbeat;
  core.messages.push({ type: 'heartbeat-reply', from: core.id, to: heartbeat.from, term: core.term, readPosition });
}

/**
 * Replaces the log with a snapshot whose contents the driver has already received.
 *
 * The snapshot is ignored if it is at or before the commit index, or if its membership excludes this node. If the log
 * already contains its last entry, only the commit index advances.
 */
export function handleSnapshot(core: RaftState, snapshot: MessageOf<'snapshot'>): void {
  const { log } = core;
  const { meta } = snapshot;
  if (meta.index > log.commit && isMember(core, meta)) {
    if (log.matches(meta.index, meta.term)) log.commitTo(meta.index);
    else restore(core, meta);
  }
  sendAppendAck(core, snapshot, log.commit);
}

function restore(core: RaftState, meta: SnapshotMeta): void {
  core.log.restore(meta);
  core.membership = meta.membership;
  core.voters = getVoters(meta.membership);
  core.membershipIndex = meta.index;
  core.membershipHandedOut = meta.index;
  core.localFetchId = 0;
  core.fetchedCommitted = [];
}

function isMember(core: RaftState, meta: SnapshotMeta): boolean {
  return isVoter(getVoters(meta.membership), core.id) || meta.membership.learners.includes(core.id);
}

function sendAppendAck(core: RaftState, to: Message, index: LogIndex): void {
  const { id: from, term } = core;
  core.messagesAfterPersist.push({ type: 'append-reply', from, to: to.from, term, index, rejected: false, ...noHint });
}

function requireContiguous(append: MessageOf<'append'>): void {
  let index: number = append.prevIndex;
  let term: number = append.prevTerm;
  for (const entry of append.entries) {
    index += 1;
    if (entry.index !== index || entry.term < term || entry.term > append.term) {
      throw new Error(
        `malformed append from ${append.from}: entry ${entry.term}/${entry.index} after ${term}/${index - 1}`,
      );
    }
    term = entry.term;
  }
}
