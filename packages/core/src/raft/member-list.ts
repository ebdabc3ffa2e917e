import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import { clusterMembersMax, removedMemberRecordsMax } from './limits.ts';
import { decodeMemberListUpdate, type MemberListUpdate } from './member-list-codec.ts';
import type { Member, Membership, MembershipChange, MemberList } from './types.ts';

export type MemberListChangeResult =
  | { readonly kind: 'changed'; readonly memberList: MemberList | undefined }
  | { readonly kind: 'refused'; readonly rule: string };

const emptyMemberList: MemberList = { index: LogIndex(0), epoch: 0, members: [], removed: [] };

/**
 * Computes the member list after a membership change. Rejects a change that re-adds a removed node, changes a member's
 * incarnation, gives two members the same TLS key or describes a non-member.
 *
 * @param after - The member IDs after the change, and the change's log index.
 */
export function applyMemberListChange(
  before: MemberList | undefined,
  change: MembershipChange,
  after: { readonly members: readonly NodeId[]; readonly index: LogIndex },
): MemberListChangeResult {
  if (before === undefined && change.context.length === 0) return { kind: 'changed', memberList: undefined };
  const memberList = before ?? emptyMemberList;
  const update = tryDecodeUpdate(change.context);
  if (typeof update === 'string') return reject(update);
  const rule =
    checkRemovedNodes(memberList, change) ??
    update.members
      .map((member) => checkMemberUpdate(memberList, member, after.members))
      .find((reason) => reason !== undefined);
  if (rule !== undefined) return reject(rule);
  const members = new Map(memberList.members.map((member) => [member.node, member]));
  for (const member of update.members) members.set(member.node, member);
  const remaining = [...members.values()].filter(({ node }) => after.members.includes(node)).sort(byNode);
  if (remaining.length > clusterMembersMax) return reject(`a cluster has at most ${clusterMembersMax} members`);
  if (hasSharedPin(remaining)) return reject('two members may not have the same key');
  const departed = [...members.values()].filter(({ node }) => !after.members.includes(node)).sort(byNode);
  const removed = [...departed.map(({ node, pin }) => ({ node, pin })), ...memberList.removed].slice(
    0,
    removedMemberRecordsMax,
  );
  const { primaryRegion: _, nextPrimaryRegion: __, ...withoutPrimary } = memberList;
  const kept = update.primary === undefined ? memberList : { ...withoutPrimary, ...update.primary };
  return { kind: 'changed', memberList: { ...kept, index: after.index, members: remaining, removed } };
}

export function isRemovedMember(memberList: MemberList | undefined, node: NodeId): boolean {
  return memberList?.removed.some((tombstone) => tombstone.node === node) ?? false;
}

export function findMemberById(membership: Membership, node: NodeId): Member | undefined {
  return membership.memberList?.members.find((member) => member.node === node);
}

function tryDecodeUpdate(context: Uint8Array): MemberListUpdate | string {
  try {
    return decodeMemberListUpdate(context);
  } catch (error) {
    // Return the error as a reason to reject the change. Decoding is deterministic, so all nodes reject it alike.
    if (error instanceof LockstepError) return error.message;
    throw error;
  }
}

function checkRemovedNodes(memberList: MemberList, change: MembershipChange): string | undefined {
  const step = change.steps.find(({ kind, node }) => kind !== 'remove' && isRemovedMember(memberList, node));
  return step === undefined ? undefined : `node ${step.node} was removed: it must join under a new id`;
}

function checkMemberUpdate(memberList: MemberList, update: Member, members: readonly NodeId[]): string | undefined {
  if (!members.includes(update.node)) return `the context describes node ${update.node}, which is not a member`;
  const known = memberList.members.find(({ node }) => node === update.node);
  if (known === undefined || known.incarnation === 0 || known.incarnation === update.incarnation) return undefined;
  return `node ${update.node} came back with another disk: it must join under a new id`;
}

function hasSharedPin(members: readonly Member[]): boolean {
  const pins = members.map(({ pin }) => pin).filter((pin) => pin !== '');
  return new Set(pins).size < pins.length;
}

function byNode(a: Member, b: Member): number {
  return a.node - b.node;
}

function reject(rule: string): MemberListChangeResult {
  return { kind: 'refused', rule };
}
