import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { ForceMembershipPlan } from '@lockstep/core/log/force-level-log';
import type { ForcedRecoveryPlan } from '@lockstep/core/members/force-membership';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { findMemberById } from '@lockstep/core/raft/member-list';
import type { Member, Membership } from '@lockstep/core/raft/types';
import { decodeControlEntry } from '../../apply/control-entry.ts';
import type { StateMetadata } from '@lockstep/storage/state-metadata';
import type { MemberProbe } from './probe-members.ts';

/** The on-disk state of a stopped node, as input to recovery planning. */
export interface DiskStateBeforeRecovery extends ForceMembershipPlan {
  readonly node: NodeId;
  readonly state: Pick<StateMetadata, 'applied' | 'control' | 'installed'>;
  /** Description of the state's corruption, or undefined if it is intact. */
  readonly corruption: string | undefined;
  /** Returns true if the saved snapshot's file is on this disk. */
  readonly hasRestoreFile: (savedId: string) => boolean;
}

/** What the operator and the probes say about the rest of the cluster. */
export interface RecoveryCircumstances {
  /** Ids or names of the other nodes that still exist. */
  readonly surviving: readonly string[];
  readonly probes: readonly MemberProbe[];
  /** Whether to recover a node that an earlier recovery excluded. */
  readonly allowsFenced: boolean;
}

export interface RecoveryPlan {
  readonly probes: readonly MemberProbe[];
  readonly forced: ForcedRecoveryPlan;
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
 * @throws {LockstepError} `invalid-input` if a listed node is not a member.
 */
export function planRecovery(
  disk: DiskStateBeforeRecovery,
  { surviving, probes, allowsFenced }: RecoveryCircumstances,
): RecoveryPlan {
  const { forced, node, state, stored } = disk;
  const { before, lastIndex, commit } = forced;
  const running = probes.filter(({ condition }) => condition === 'no-leader').map(({ member }) => member.node);
  const survivors = [...surviving.map((idOrName) => resolveMember(before, idOrName)), ...running];
  const self = findMemberById(before, node);
  const refusals = [
    forced.isFenced && !allowsFenced
      ? 'this node is fenced, because another node was recovered without it: if that was a mistake, stop that node and add --allow-fenced, which discards the writes that it has accepted since'
      : undefined,
    checkNoLeader(probes, disk),
    self === undefined ? 'the log has no member list: give --config to read it from the configuration' : undefined,
    // Skip the check for a lost quorum if the Raft term is too high to increment, or the nodes are fenced. Even a
    // quorum cannot elect a leader in these cases.
    forced.impossibleTerm === undefined && !forced.isFenced ? checkQuorumLost(before, [node, ...survivors]) : undefined,
    disk.corruption === undefined
      ? undefined
      : `this node's copy of the state is corrupt (${disk.corruption}): recover another node, or restore a saved snapshot into a new cluster`,
    checkStateMatchesLog(disk),
    checkRestoreFilePresent(disk),
  ].filter((reason) => reason !== undefined);
  const emptyMember = { name: '', peerAddress: '', apiAddress: '', grpcAddress: '', pin: '', incarnation: 0 };
  return {
    probes,
    forced,
    self: self ?? { node, ...emptyMember },
    stateApplied: state.applied,
    unconfirmed: Math.max(0, lastIndex - Math.max(commit, stored.snapshot.index)),
    refusals,
  };
}

/** Returns an error message if the cluster has a leader, whose majority the recovery would fence. */
function checkNoLeader(probes: readonly MemberProbe[], { node, forced }: DiskStateBeforeRecovery): string | undefined {
  const found =
    probes.find(({ condition }) => condition === 'leader') ?? probes.find(({ condition }) => condition === 'follower');
  if (found === undefined) return undefined;
  const { member, condition } = found;
  const role = condition === 'leader' ? 'is the leader' : 'is in contact with a leader';
  const reason = `the cluster has a quorum: the node at ${member.apiAddress} ${role}`;
  if (forced.isFenced) return `${reason}. To undo the recovery that fenced this node, stop that cluster first`;
  const original = probes.find((probe) => probe.member.node === node && probe.condition !== 'no-answer');
  const advice =
    original === undefined
      ? 'Start this node; if this directory is an old copy, remove the node from the cluster instead, and let it join again with an empty directory'
      : `${original.member.name} is running too, so this directory is a copy: do not start it`;
  return `${reason}. ${advice}. To discard that cluster's newer writes instead, stop all its nodes first`;
}

function resolveMember(membership: Membership, idOrName: string): NodeId {
  const members = listMemberIds(membership);
  const found = members.find(
    (node) => String(node) === idOrName || findMemberById(membership, node)?.name === idOrName,
  );
  if (found !== undefined) return found;
  throw new LockstepError(
    'invalid-input',
    `surviving: "${idOrName}" is not a member; the members are ${members.join(', ')}`,
  );
}

/**
 * Returns an error message if the surviving nodes still form a quorum. Restarting them then recovers the cluster
 * without data loss.
 */
function checkQuorumLost(membership: Membership, survivors: readonly NodeId[]): string | undefined {
  const { voters, votersOutgoing } = membership;
  const hasMajority = (half: readonly NodeId[]): boolean =>
    half.filter((node) => survivors.includes(node)).length > Math.floor(half.length / 2);
  if (!hasMajority(voters) || (votersOutgoing.length > 0 && !hasMajority(votersOutgoing))) return undefined;
  const names = [...new Set(survivors)].map((node) => findMemberById(membership, node)?.name ?? node);
  return `${names.join(', ')} are a quorum of the voters: start them, and nothing is lost`;
}

/** Returns an error message if the state and the log disagree in a way that startup would reject or have to repair. */
function checkStateMatchesLog({ state, stored }: DiskStateBeforeRecovery): string | undefined {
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
  { index, term }: NonNullable<StateMetadata['installed']>,
  { snapshot, hardState, lastIndex, termRuns }: DiskStateBeforeRecovery['stored'],
): boolean {
  if (index <= snapshot.index || index <= hardState.commit) return false;
  return index > lastIndex || termRuns.findLast((run) => run.firstIndex <= index)?.term !== term;
}

/** Returns an error message if a pending restore's file is missing, because no peer can supply it after recovery. */
function checkRestoreFilePresent({ controls, state, hasRestoreFile }: DiskStateBeforeRecovery): string | undefined {
  const later = controls.filter(({ index }) => index > (state.control?.index ?? 0));
  const restore = later.map(({ data }) => decodeControlEntry(data).restore).findLast((found) => found !== undefined);
  if (restore === undefined || hasRestoreFile(restore.savedId)) return undefined;
  return (
    `the log has a pending restore of the saved snapshot ${restore.savedId}, whose file is not on this disk: ` +
    `put it there as restores/${restore.savedId}.saved; tar -xzOf SNAPSHOT state.lockstep prints it`
  );
}
