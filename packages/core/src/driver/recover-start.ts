import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { raftTermMax } from '../limits.ts';
import type { StoredLog } from '../log/log-store.ts';
import { fillMissingMemberDetails } from '../members/bootstrap.ts';
import type { StateMachine } from '../port.ts';
import type { HardState, Membership, PersistBatch, SnapshotMeta } from '../raft/types.ts';

/** The Raft state with which a node starts. `stored` already includes the changes in the pending `firstWrite` batch. */
export interface RaftStartupState {
  /**
   * Last log index applied to the state machine. If the state machine's data is corrupt, the index of the last snapshot
   * is used instead.
   */
  readonly stateApplied: LogIndex;
  readonly stored: StoredLog;
  /**
   * Last log index processed before the restart, including membership changes. Delivery of committed entries resumes
   * after it.
   */
  readonly applied: LogIndex;
  /** Log write that completes an interrupted snapshot installation. It must precede all other writes. */
  readonly firstWrite: PersistBatch | undefined;
}

/**
 * Reconciles the log and the state machine at startup, and completes an interrupted snapshot installation.
 *
 * @throws {LockstepError} `corrupt` if the log or the state has lost data. The node must then not vote.
 */
export function recoverStartupState(stored: StoredLog, machine: StateMachine, bootstrap: Membership): RaftStartupState {
  requireValidTerm(stored);
  const installed = machine.installedSnapshot?.();
  const firstWrite =
    installed === undefined || isSnapshotInLog(stored, installed) ? undefined : buildResetBatch(installed, stored);
  const log = firstWrite === undefined || installed === undefined ? stored : buildResetLog(stored, installed);
  // Ignore the applied index of a corrupt state machine. Its data will be replaced before any more entries are applied.
  const isCorrupt = machine.isCorrupt?.() ?? false;
  const applied = isCorrupt ? log.snapshot.index : machine.appliedIndex();
  if (applied > log.lastIndex) {
    throw new LockstepError(
      'corrupt',
      `log: ends at entry ${log.lastIndex}, but the state holds entry ${applied}; entries were lost, so this node must be removed and join again`,
    );
  }
  if (applied < log.snapshot.index) {
    throw new LockstepError(
      'corrupt',
      `state: ends at entry ${applied}, but the log begins after ${log.snapshot.index}; this node must be removed and join again, or be restored from a snapshot if it is the only one`,
    );
  }
  const isNew = log.membership.voters.length === 0 && log.appliedMembershipIndex === 0;
  const membership = isNew
    ? { ...bootstrap, ...pickMemberList(log.membership) }
    : fillMissingMemberDetails(log.membership, log.appliedMembershipIndex, bootstrap);
  return {
    stateApplied: LogIndex(applied),
    stored: { ...log, membership },
    applied: LogIndex(Math.max(applied, log.appliedMembershipIndex, log.snapshot.index)),
    firstWrite,
  };
}

/**
 * Throws if the stored Raft term exceeds `raftTermMax`. Only an election after a forged message reaches such a term.
 */
function requireValidTerm({ hardState: { term } }: StoredLog): void {
  if (term <= raftTermMax) return;
  throw new LockstepError(
    'corrupt',
    `log: term ${term} is implausibly high and was forged with a member's TLS key; stop all nodes, run lockstep cluster recover on the node with the longest log, and rejoin the others`,
  );
}

/** Returns an object with only the membership's member list, or an empty object if it has none. */
function pickMemberList({ memberList }: Membership): Pick<Membership, 'memberList'> {
  return memberList === undefined ? {} : { memberList };
}

/** Returns whether the log contains the snapshot's last entry, or has committed or compacted past it. */
function isSnapshotInLog(stored: StoredLog, snapshot: SnapshotMeta): boolean {
  if (snapshot.index <= stored.snapshot.index || snapshot.index <= stored.hardState.commit) return true;
  if (snapshot.index > stored.lastIndex) return false;
  const run = stored.termRuns.findLast((candidate) => candidate.firstIndex <= snapshot.index);
  return run?.term === snapshot.term;
}

function buildResetBatch(snapshot: SnapshotMeta, stored: StoredLog): PersistBatch {
  return {
    sequence: 0,
    hardState: hardStateAt(snapshot, stored),
    truncateFrom: undefined,
    entries: [],
    snapshot,
    mustSync: true,
  };
}

/**
 * Returns the term, vote and commit index to store when the log is reset to a snapshot. The term is at least the
 * snapshot's.
 */
function hardStateAt(snapshot: SnapshotMeta, stored: StoredLog): HardState {
  const { term, vote } = stored.hardState;
  if (snapshot.term <= term) return { term, vote, commit: snapshot.index };
  return { term: snapshot.term, vote: NodeId(0), commit: snapshot.index };
}

function buildResetLog(stored: StoredLog, snapshot: SnapshotMeta): StoredLog {
  return {
    hardState: hardStateAt(snapshot, stored),
    snapshot,
    membership: snapshot.membership,
    appliedMembershipIndex: snapshot.index,
    firstIndex: LogIndex(snapshot.index + 1),
    lastIndex: snapshot.index,
    termRuns: [],
    tail: [],
  };
}
