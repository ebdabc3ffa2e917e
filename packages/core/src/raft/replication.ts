import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { type RaftState, noNodeId } from './core.ts';
import { sumEntrySizes } from './entry-tail.ts';
import type { AppendSendCondition, ReplicationProgress } from './progress.ts';
import { computeQuorumIndex } from './quorum.ts';
import type { Entry, EntryType, Message } from './types.ts';

type MessageOf<Type extends Message['type']> = Extract<Message, { type: Type }>;

/** Returns the reason why proposals are currently dropped, or undefined if they are accepted. */
export function getProposalDropReason(core: RaftState): 'no-leader' | 'not-member' | 'transferring' | undefined {
  if (core.role !== 'leader') return 'no-leader';
  if (!core.progress.has(core.id)) return 'not-member';
  return core.transferee === noNodeId ? undefined : 'transferring';
}

/**
 * Appends entries to the leader's log and schedules their replication for the next `ready()`. Returns the first entry's
 * index.
 */
export function appendAsLeader(core: RaftState, data: readonly Uint8Array[], type: EntryType): LogIndex {
  const first = LogIndex(core.log.lastIndex + 1);
  let bytes = 0;
  for (const item of data) {
    core.log.append({ index: LogIndex(core.log.lastIndex + 1), term: core.term, type, data: item });
    bytes += item.length;
  }
  core.uncommitted.add(core.log.lastIndex, bytes);
  broadcastAppend(core);
  return first;
}

/** Schedules an append to every peer for the next `ready()`. It is sent even if empty, to carry the commit index. */
export function broadcastAppend(core: RaftState): void {
  for (const peer of core.progress.values()) if (peer.node !== core.id) peer.appendWanted = 'always';
  core.isAppendWanted = true;
}

export function scheduleAppend(core: RaftState, peer: ReplicationProgress, wanted: AppendSendCondition): void {
  if (peer.appendWanted !== 'always') peer.appendWanted = wanted;
  core.isAppendWanted = true;
}

/** Sends the scheduled appends, as far as each peer's in-flight window allows. */
export function sendPendingAppends(core: RaftState): void {
  core.isAppendWanted = false;
  for (const peer of core.progress.values()) {
    if (peer.appendWanted === 'no') continue;
    let sendIfEmpty = peer.appendWanted === 'always';
    peer.appendWanted = 'no';
    while (sendAppend(core, peer, sendIfEmpty)) sendIfEmpty = false;
  }
}

/**
 * Sends one append to `peer` unless it is paused, and returns whether one was sent. An empty append is sent only if
 * `sendIfEmpty` is set. Starts a fetch instead if the entries are not in memory, or requests a snapshot if they were
 * compacted.
 */
function sendAppend(core: RaftState, peer: ReplicationProgress, sendIfEmpty: boolean): boolean {
  if (peer.isPaused || peer.fetchId !== 0 || peer.isSnapshotWanted) return false;
  const { log } = core;
  const prevTerm = log.termAt(LogIndex(peer.next - 1));
  if (prevTerm === undefined) {
    requestSnapshot(core, peer);
    return false;
  }
  const hasRoom = peer.state !== 'replicate' || !peer.inflights.isFull;
  if (hasRoom && peer.next < log.tailFirstIndex) {
    fetchForPeer(core, peer);
    return false;
  }
  const range = { from: peer.next, until: LogIndex(log.lastIndex + 1), bytesMax: core.limits.appendBytesMax };
  const { entries, bytes } = hasRoom && peer.next <= log.lastIndex ? log.slice(range) : emptySlice;
  if (entries.length === 0 && !sendIfEmpty) return false;
  sendEntries(core, peer, { entries, bytes });
  return true;
}

const emptySlice: { readonly entries: readonly Entry[]; readonly bytes: number } = { entries: [], bytes: 0 };

/** Sends an append with the given entries, which must start at `peer.next`. */
function sendEntries(
  core: RaftState,
  peer: ReplicationProgress,
  slice: { readonly entries: readonly Entry[]; readonly bytes: number },
): void {
  const prevIndex = LogIndex(peer.next - 1);
  const prevTerm = core.log.termAt(prevIndex);
  if (prevTerm === undefined) throw new Error(`no term for ${prevIndex}, which the log covers`);
  const commit = core.log.commit;
  const { term, id: from } = core;
  core.messages.push({
    type: 'append',
    from,
    to: peer.node,
    term,
    prevIndex,
    prevTerm,
    commit,
    entries: slice.entries,
  });
  peer.sentAppend(slice.entries.length, slice.bytes);
  peer.sentCommit(commit);
}

function fetchForPeer(core: RaftState, peer: ReplicationProgress): void {
  core.lastFetchId += 1;
  peer.fetchId = core.lastFetchId;
  peer.fetchFrom = peer.next;
  const until = core.log.tailFirstIndex;
  const bytesMax = core.limits.appendBytesMax;
  core.fetches.push({ id: peer.fetchId, to: peer.node, from: peer.next, until, bytesMax });
}

/**
 * Handles entries fetched from the store for a peer. Call it only for the peer's latest fetch: a change of role, term,
 * membership or progress invalidates earlier ones.
 */
export function handleEntriesFetchedForPeer(
  core: RaftState,
  peer: ReplicationProgress,
  entries: readonly Entry[] | 'compacted',
): void {
  peer.fetchId = 0;
  // Request a snapshot if the entries were compacted and the peer still needs them. The peer may have advanced during
  // the fetch.
  if (entries === 'compacted' && peer.next <= peer.fetchFrom) {
    requestSnapshot(core, peer);
    return;
  }
  if (entries !== 'compacted' && isSendable(core, peer, entries))
    sendEntries(core, peer, { entries, bytes: sumEntrySizes(entries) });
  scheduleAppend(core, peer, 'if-entries');
}

/**
 * Returns true if fetched entries can still be sent. The log or the peer's progress may have changed during the fetch.
 */
function isSendable(core: RaftState, peer: ReplicationProgress, entries: readonly Entry[]): boolean {
  const first = entries[0];
  const last = entries.at(-1);
  if (first === undefined || last === undefined || first.index !== peer.next || first.index < core.log.firstIndex)
    return false;
  const hasRoom = peer.state !== 'replicate' || !peer.inflights.isFull;
  return (
    hasRoom && !peer.isPaused && core.log.matches(first.index, first.term) && core.log.matches(last.index, last.term)
  );
}

function requestSnapshot(core: RaftState, peer: ReplicationProgress): void {
  // Do not prepare a snapshot for an inactive peer until it responds.
  if (!peer.isRecentlyActive || peer.isSnapshotWanted) return;
  peer.isSnapshotWanted = true;
  const minIndex = LogIndex(Math.max(core.log.firstIndex - 1, core.membershipIndex));
  core.snapshotsWanted.push({ to: peer.node, minIndex });
}

/**
 * Commits the highest index stored on a quorum if its entry is from the current term (Raft §5.4.2, figure 8). Returns
 * true if the commit index advanced.
 */
export function advanceCommit(core: RaftState): boolean {
  const index = computeQuorumIndex(core.voters, (node) => core.progress.get(node)?.match ?? LogIndex(0));
  if (index <= core.log.commit || !core.log.matches(index, core.term)) return false;
  core.log.commitTo(index);
  broadcastAppend(core);
  return true;
}

/** Returns true if an entry of the current term is committed. Until then, a leader's commit index may be stale. */
export function hasCommittedInTerm(core: RaftState): boolean {
  return core.log.matches(core.log.commit, core.term);
}

export function handleAppendReply(core: RaftState, peer: ReplicationProgress, reply: MessageOf<'append-reply'>): void {
  peer.isRecentlyActive = true;
  if (reply.rejected) {
    if (reply.index === 0 && peer.match === 0) {
      // Only a newly joining node rejects an append at index 0. It needs a snapshot to learn the membership.
      requestSnapshot(core, peer);
      return;
    }
    const { hintIndex, hintTerm } = reply;
    const hint = hintTerm > 0 ? core.log.findConflictByTerm(hintIndex, hintTerm).index : hintIndex;
    if (!peer.reject(reply.index, hint)) return;
    peer.fetchId = 0;
    peer.isSnapshotWanted = false;
    scheduleAppend(core, peer, 'always');
    return;
  }
  if (reply.index > core.log.lastIndex) return;
  handleAppendAck(core, peer, reply.index);
}

function handleAppendAck(core: RaftState, peer: ReplicationProgress, index: LogIndex): void {
  const hasAdvanced = peer.acknowledge(index);
  // Ignore an acknowledgement that reports no progress, unless the peer is in the `probe` state and confirms its known
  // position. That reply lets replication resume.
  if (!hasAdvanced && !(peer.match === index && peer.state === 'probe')) return;
  // Cancel the snapshot request if the peer can now catch up from the log.
  if (peer.isSnapshotWanted && peer.match > 0 && peer.match + 1 >= core.log.firstIndex) peer.isSnapshotWanted = false;
  if (peer.state === 'probe') peer.becomeReplicate();
  else if (peer.state === 'replicate') peer.inflights.freeUpTo(index);
  else if (peer.match + 1 >= core.log.firstIndex) {
    // The peer installed a snapshot recent enough to continue from the log.
    peer.becomeProbe();
    peer.becomeReplicate();
  } else if (index >= peer.pendingSnapshotIndex) {
    // The peer installed the snapshot, but the log has since been compacted past it, so another is needed.
    peer.becomeProbe();
  }
  const isCommitMoved = advanceCommit(core);
  if (!isCommitMoved && peer.canRaiseCommit(core.log.commit)) scheduleAppend(core, peer, 'always');
  scheduleAppend(core, peer, 'if-entries');
  if (peer.node === core.transferee && peer.match === core.log.lastIndex) sendTimeoutNow(core, peer.node);
}

/** Advances the leader's own match index to its last durable entry, and commits if possible. */
export function updateLeaderMatchIndex(core: RaftState): void {
  const own = core.progress.get(core.id);
  if (own?.acknowledge(core.log.stable)) advanceCommit(core);
}

export function handleHeartbeatReply(
  core: RaftState,
  peer: ReplicationProgress,
  reply: MessageOf<'heartbeat-reply'>,
): void {
  peer.isRecentlyActive = true;
  peer.resumeFlow();
  // Send an append if the peer may be behind. This restarts replication even if all appends in flight were lost.
  if (peer.match < core.log.lastIndex || peer.state === 'probe') scheduleAppend(core, peer, 'always');
  core.reads.recordAck(peer.node, reply.readPosition);
  core.reads.confirm(core.voters, core.id);
}

/**
 * Sends a heartbeat to every peer. It carries the latest ReadIndex sequence number, so it also confirms reads whose own
 * heartbeat was lost.
 */
export function broadcastHeartbeat(core: RaftState): void {
  sendHeartbeats(core, core.progress.keys());
}

export function sendHeartbeats(core: RaftState, nodes: Iterable<NodeId>): void {
  const { id: from, term, log } = core;
  const readPosition = core.reads.position;
  for (const node of nodes) {
    const peer = core.progress.get(node);
    if (peer === undefined || node === from) continue;
    // Cap the commit index at the peer's match index, or the peer could commit a conflicting entry.
    const commit = LogIndex(Math.min(peer.match, log.commit));
    core.messages.push({ type: 'heartbeat', from, to: peer.node, term, commit, readPosition });
    // Record the commit index sent in this heartbeat. If it is below the leader's, the leader sends a newer one after
    // the peer's next acknowledgement.
    peer.sentCommit(commit);
  }
}

export function sendTimeoutNow(core: RaftState, to: NodeId): void {
  core.messages.push({ type: 'timeout-now', from: core.id, to, term: core.term });
}

/**
 * Starts a leadership transfer to the voter `to`. Proposals are dropped until the transfer completes or one election
 * timeout passes.
 */
export function transferLeadership(core: RaftState, to: NodeId): void {
  const peer = core.progress.get(to);
  if (peer === undefined || peer.isLearner || to === core.id || to === core.transferee) return;
  core.transferee = to;
  core.electionElapsed = 0;
  if (peer.match === core.log.lastIndex) sendTimeoutNow(core, to);
  else scheduleAppend(core, peer, 'always');
}

export function abortLeadershipTransfer(core: RaftState): void {
  core.transferee = noNodeId;
}
