import { LogIndex } from '@lockstep/contract/ids';
import type { RaftState } from './core.ts';
import { hasCommittedInTerm, sendHeartbeats, sendPendingAppends } from './replication.ts';
import type { Entry, HardState, Message, PersistBatch, Ready } from './types.ts';

const none: readonly never[] = [];

/** Returns true if `takeReady` would return any work or state change. */
export function hasReady(core: RaftState): boolean {
  return (
    core.messages.length > 0 ||
    core.messagesAfterPersist.length > 0 ||
    core.isAppendWanted ||
    core.log.hasWrite ||
    isHardStateChanged(core) ||
    core.fetches.length > 0 ||
    core.snapshotsWanted.length > 0 ||
    core.reads.hasResults ||
    isReadRoundDue(core) ||
    hasEntriesToApply(core) ||
    core.role !== core.prevRole ||
    core.leader !== core.prevLeader
  );
}

/** Collects and clears the pending work for the driver. Each item is returned only once. */
export function takeReady(core: RaftState): Ready {
  if (isReadRoundDue(core)) {
    core.reads.beginRound(core.log.commit);
    sendHeartbeats(core, core.reads.selectRecipients(core.voters, core.id));
    core.reads.confirm(core.voters, core.id);
  }
  if (core.isAppendWanted) sendPendingAppends(core);
  const persist = takeBatch(core);
  const committed = takeCommitted(core);
  const { messages, fetches, snapshotsWanted } = core;
  const messagesAfterPersist = takeAfterPersist(core);
  // The caller now owns the returned arrays, so start new ones.
  core.messages = [];
  core.fetches = [];
  core.snapshotsWanted = [];
  core.prevRole = core.role;
  core.prevLeader = core.leader;
  core.log.evict(core.limits.tailBytesMax);
  const reads = core.reads.takeConfirmed();
  const readsDropped = core.reads.takeDropped();
  const { role, leader, term } = core;
  return {
    role,
    leader,
    term,
    messages,
    persist,
    messagesAfterPersist,
    committed,
    reads,
    readsDropped,
    fetches,
    snapshotsWanted,
  };
}

/**
 * Dequeues the messages that may be sent once the current writes are durable. Returns none while some log entries have
 * not been submitted for writing, because a message might acknowledge those entries.
 */
function takeAfterPersist(core: RaftState): readonly Message[] {
  if (core.log.hasWrite) return none;
  const { messagesAfterPersist } = core;
  core.messagesAfterPersist = [];
  return messagesAfterPersist;
}

/**
 * Builds the next batch to persist, if any. The hard state and entries are written atomically, so an entry is never
 * durable before its term.
 */
function takeBatch(core: RaftState): PersistBatch | undefined {
  const isChanged = isHardStateChanged(core);
  if (!isChanged && !core.log.hasWrite) return undefined;
  core.sequence += 1;
  const { sequence } = core;
  const write = core.log.takeWrite(sequence);
  const hardState: HardState = { term: core.term, vote: core.vote, commit: core.log.commit };
  const isVoteChanged = hardState.term !== core.prevHardState.term || hardState.vote !== core.prevHardState.vote;
  core.prevHardState = hardState;
  if (core.role === 'candidate' && core.voteSequence === 0) core.voteSequence = sequence;
  const mustSync = isVoteChanged || write.entries.length > 0 || write.snapshot !== undefined;
  return { sequence, hardState: isChanged ? hardState : undefined, ...write, mustSync };
}

function isHardStateChanged(core: RaftState): boolean {
  const { term, vote, commit } = core.prevHardState;
  return core.term !== term || core.vote !== vote || core.log.commit !== commit;
}

function isReadRoundDue(core: RaftState): boolean {
  return core.reads.hasWaiting && core.role === 'leader' && hasCommittedInTerm(core);
}

function hasEntriesToApply(core: RaftState): boolean {
  if (core.fetchedCommitted.length > 0) return true;
  return core.localFetchId === 0 && core.log.handedOut + 1 < core.log.applicableUntil;
}

/**
 * Returns the next entries to apply, up to the size limit. They are committed and on the local disk. If they are not in
 * memory, requests them from the log store and returns none.
 */
function takeCommitted(core: RaftState): readonly Entry[] {
  if (!hasEntriesToApply(core)) return none;
  const { log } = core;
  const from = LogIndex(log.handedOut + 1);
  const bytesMax = core.limits.committedBytesPerReadyMax;
  let entries = core.fetchedCommitted;
  if (entries.length > 0) {
    core.fetchedCommitted = none;
  } else if (from < log.tailFirstIndex) {
    core.lastFetchId += 1;
    core.localFetchId = core.lastFetchId;
    const until = LogIndex(Math.min(log.applicableUntil, log.tailFirstIndex));
    core.fetches.push({ id: core.localFetchId, to: core.id, from, until, bytesMax });
    return none;
  } else {
    entries = log.slice({ from, until: log.applicableUntil, bytesMax }).entries;
  }
  const last = entries.at(-1);
  if (last === undefined) return none;
  for (const { type, index } of entries) {
    if (type === 'membership' && index > core.membershipHandedOut) core.membershipHandedOut = index;
  }
  log.handedOutTo(last.index);
  return entries;
}

/**
 * Accepts entries fetched from the store for local apply. They are committed, so they cannot have changed during the
 * fetch.
 */
export function handleEntriesFetchedForApply(core: RaftState, entries: readonly Entry[] | 'compacted'): void {
  core.localFetchId = 0;
  if (entries === 'compacted')
    throw new Error(`log lost: committed entries after ${core.log.handedOut} were compacted`);
  const first = entries[0];
  if (first === undefined || first.index !== core.log.handedOut + 1) {
    throw new Error(
      `the log store answered a fetch of ${core.log.handedOut + 1} with entries from ${first?.index ?? 'nowhere'}`,
    );
  }
  core.fetchedCommitted = entries;
}
