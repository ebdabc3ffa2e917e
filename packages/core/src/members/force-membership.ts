import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, type NodeId, Term } from '@lockstep/contract/ids';
import { raftTermIncreaseMax, raftTermMax } from '../limits.ts';
import type { StoredLog } from '../log/log-store.ts';
import { listMemberIds } from '../raft/membership.ts';
import { removedMemberRecordsMax } from '../raft/limits.ts';
import { decodeMembers } from '../raft/member-list-codec.ts';
import type { HardState, Member, Membership, MembershipChange, PrimaryRegionRecord } from '../raft/types.ts';
import { getIntendedPrimary, getMemberRegion } from '../regions/regions.ts';
import { getMembershipStatus } from './membership-status.ts';

/** Plan for a forced recovery that reduces the cluster to one node. */
export interface ForcedRecoveryPlan {
  readonly before: Membership;
  readonly after: Membership;
  /** Last log index. The recovery commits every entry, even if no quorum stored it. */
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** Commit index before the recovery. Later entries may never have been acknowledged. */
  readonly commit: LogIndex;
  /** The stored term, if a forged message raised it above `raftTermMax`. The recovery replaces it with a lower term. */
  readonly impossibleTerm: Term | undefined;
  /** Whether an earlier forced recovery of another node excluded this one. The new epoch supersedes that recovery. */
  readonly isFenced: boolean;
  /** Members that the recovery excludes. They can rejoin only with new ids. */
  readonly leftBehind: readonly Member[];
  /**
   * Index and term of the log entry that records the recovery. The term is new, so that the entry cannot be mistaken
   * for one in another node's log.
   */
  readonly place: { readonly index: LogIndex; readonly term: Term };
  readonly hardState: HardState;
}

/**
 * Plans a single-node membership, to recover from a permanent loss of quorum. This node's entire log is committed;
 * entries stored only on other nodes are lost.
 *
 * @param pending - Unapplied membership changes in the log. The nodes that they name are excluded too.
 * @throws {LockstepError} `failed-precondition` if the node is not a member, was removed, is already the only voter, or
 * has entries with a term above `raftTermMax`.
 */
export function planForcedMembership(
  stored: StoredLog,
  node: NodeId,
  pending: readonly MembershipChange[] = [],
): ForcedRecoveryPlan {
  const before = stored.membership;
  const refuse = (rule: string): never => {
    throw new LockstepError('failed-precondition', `node ${node} ${rule}`);
  };
  const status = getMembershipStatus(before, node);
  if (status === 'removed') refuse('was removed from its cluster: recover another one');
  if (status === 'joining') refuse('does not know of its cluster yet: recover another one');
  const isFenced = status === 'excluded';
  const isAlone = before.voters.length === 1 && before.voters[0] === node && before.votersOutgoing.length === 0;
  const { lastIndex, hardState } = stored;
  const impossibleTerm = hardState.term > raftTermMax ? hardState.term : undefined;
  const lastTerm = stored.termRuns.at(-1)?.term ?? stored.snapshot.term;
  if (lastTerm > raftTermMax) refuse('has entries with an implausibly high term: restore a saved snapshot');
  if (isAlone && !isFenced && impossibleTerm === undefined)
    refuse('is its cluster’s only voter: no recovery is needed');
  // Normally use the next term. If the stored term was forged, choose a term far enough past the last log entry to
  // exceed the other nodes' legitimate terms.
  const term = Term(impossibleTerm === undefined ? hardState.term + 1 : lastTerm + raftTermIncreaseMax);
  const position = { index: LogIndex(lastIndex + 1), term };
  const known = before.memberList ?? { index: LogIndex(0), epoch: 0, members: [], removed: [] };
  const leftBehind = listOtherMembers(before, pending, node);
  const tombstones = leftBehind.map(({ node: other, pin }) => ({ node: other, pin }));
  const memberList = {
    index: position.index,
    epoch: known.epoch + 1,
    members: known.members.filter((member) => member.node === node),
    removed: [...tombstones, ...known.removed.filter((tombstone) => tombstone.node !== node)].slice(
      0,
      removedMemberRecordsMax,
    ),
    ...planPrimary(before, node),
  };
  return {
    before,
    after: { voters: [node], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false, memberList },
    lastIndex,
    lastTerm,
    impossibleTerm,
    isFenced,
    commit: hardState.commit,
    leftBehind,
    place: position,
    // Vote for this node, so that it cannot vote for another in the recovery term.
    hardState: { term: position.term, vote: node, commit: position.index },
  };
}

/** If the cluster names a primary, the region of its only voter becomes the primary. A switch in progress ends. */
function planPrimary(before: Membership, node: NodeId): PrimaryRegionRecord {
  const primaryRegion = getMemberRegion(before, node);
  return getIntendedPrimary(before) === undefined || primaryRegion === undefined ? {} : { primaryRegion };
}

function listOtherMembers(before: Membership, pending: readonly MembershipChange[], node: NodeId): readonly Member[] {
  const pendingMembers = pending.flatMap(({ context }) => (context.length === 0 ? [] : decodeMembers(context)));
  const records = [...(before.memberList?.members ?? []), ...pendingMembers];
  const named = pending.flatMap(({ steps }) => steps.map((step) => step.node));
  const removed = before.memberList?.removed ?? [];
  return [...new Set([...listMemberIds(before), ...named])]
    .filter((other) => other !== node && removed.every((tombstone) => tombstone.node !== other))
    .map((other) => getMemberRecord(records, other));
}

function getMemberRecord(members: readonly Member[], node: NodeId): Member {
  const defaults = { name: '', peerAddress: '', apiAddress: '', grpcAddress: '', pin: '', incarnation: 0 };
  return members.find((member) => member.node === node) ?? { node, ...defaults };
}
