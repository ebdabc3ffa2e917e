import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { ForcePlan } from '@lockstep/core/log/force-level-log';
import type { ForcedMembership } from '@lockstep/core/members/force-membership';
import { membersOf } from '@lockstep/core/raft/membership';
import { memberOf } from '@lockstep/core/raft/roster';
import type { Member, Membership } from '@lockstep/core/raft/types';
import { decodeControlEntry } from '../../apply/control-entry.ts';
import type { StateHead } from '@lockstep/storage/state-directory';

/** The on-disk state of a stopped node, as input to recovery planning. */
export interface FoundDisk extends ForcePlan {
  readonly node: NodeId;
  readonly state: Pick<StateHead, 'applied' | 'control' | 'installed'>;
  /** Description of the state's corruption, or undefined if it is intact. */
  readonly damage: string | undefined;
  /** Returns true if the saved snapshot's file is on this disk. */
  readonly holds: (savedId: string) => boolean;
}

export interface RecoveryPlan {
  readonly forced: ForcedMembership;
  /** This node's member record. */
  readonly self: Member;
  readonly stateApplied: number;
  /** Number of log entries not known to be committed. Recovery keeps them. */
  readonly unconfirmed: number;
  /** Error messages that prevent the recovery. Empty if it is allowed. */
  readonly refusals: readonly string[];
}

/**
 * Plans a forced recovery from this node's disk.
 *
 * @param surviving - Ids or names of the other nodes that still exist.
 * @throws {LockstepError} `invalid-input` if a listed node is not a member.
 */
export function planRecovery(disk: FoundDisk, surviving: readonly string[]): RecoveryPlan {
  const { forced, node, state, stored } = disk;
  const { before, lastIndex, commit } = forced;
  const left = surviving.map((named) => namedMember(before, named));
  const self = memberOf(before, node);
  const refusals = [
    self === undefined
      ? 'the log has no member list: give --config to read it from the configuration'
      : undefined,
    // A surviving quorum cannot elect a leader if the term is too high to increment.
    forced.impossibleTerm === undefined ? whyQuorum(before, [node, ...left]) : undefined,
    disk.damage === undefined
      ? undefined
      : `this node's copy of the state is corrupt (${disk.damage}): recover another node, or restore a saved snapshot into a new cluster`,
    whyApart(disk),
    whyNoFile(disk),
  ].filter((why) => why !== undefined);
  const nobody = { name: '', peerAddress: '', apiAddress: '', grpcAddress: '', pin: '', incarnation: 0 };
  return {
    forced,
    self: self ?? { node, ...nobody },
    stateApplied: state.applied,
    unconfirmed: Math.max(0, lastIndex - Math.max(commit, stored.snapshot.index)),
    refusals,
  };
}

function namedMember(membership: Membership, named: string): NodeId {
  const members = membersOf(membership);
  const found = members.find((node) => String(node) === named || memberOf(membership, node)?.name === named);
  if (found !== undefined) return found;
  throw new LockstepError('invalid-input', `surviving: "${named}" is not a member; the members are ${members.join(', ')}`);
}

/** Returns an error message if the survivors form a quorum, because they can then restart without data loss. */
function whyQuorum({ voters, votersOutgoing }: Membership, there: readonly NodeId[]): string | undefined {
  const has = (half: readonly NodeId[]): boolean =>
    half.filter((node) => there.includes(node)).length > Math.floor(half.length / 2);
  if (!has(voters) || (votersOutgoing.length > 0 && !has(votersOutgoing))) return undefined;
  return `${[...new Set(there)].join(', ')} are a quorum of the voters: start them, and nothing is lost`;
}

/** Returns an error message if the state and the log disagree in a way that startup would reject or have to repair. */
function whyApart({ state, stored }: FoundDisk): string | undefined {
  const { applied, installed } = state;
  if (applied > stored.lastIndex)
    return `the state holds entry ${applied}, but the log ends at ${stored.lastIndex}: entries were lost, recover another node`;
  if (installed !== undefined && isUnfinished(installed, stored))
    return 'a snapshot was being installed when this node stopped: start it, stop it once it is listening, and retry the recovery';
  if (applied < stored.snapshot.index)
    return `the state ends at entry ${applied}, but the log begins after ${stored.snapshot.index}: recover another node`;
  return undefined;
}

function isUnfinished(
  { index, term }: NonNullable<StateHead['installed']>,
  { snapshot, hardState, lastIndex, termRuns }: FoundDisk['stored'],
): boolean {
  if (index <= snapshot.index || index <= hardState.commit) return false;
  return index > lastIndex || termRuns.findLast((run) => run.firstIndex <= index)?.term !== term;
}

/** Returns an error message if a pending restore's file is missing, because no peer can supply it after recovery. */
function whyNoFile({ controls, state, holds }: FoundDisk): string | undefined {
  const later = controls.filter(({ index }) => index > (state.control?.index ?? 0));
  const restore = later.map(({ data }) => decodeControlEntry(data).restore).findLast((found) => found !== undefined);
  if (restore === undefined || holds(restore.savedId)) return undefined;
  return `the log has a pending restore of the saved snapshot ${restore.savedId}, whose file is not on this disk: put it there as restores/${restore.savedId}.saved`;
}
