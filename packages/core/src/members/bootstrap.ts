import { LogIndex, type NodeId } from '@lockstep/contract/ids';
import type { PeerAddress } from '../peers/peers.ts';
import { listMemberIds } from '../raft/membership.ts';
import type { Member, Membership, MemberList } from '../raft/types.ts';

/** An initial cluster member, or an existing member that a joining node connects to. */
export interface BootstrapMember extends PeerAddress {
  readonly name?: string;
  readonly apiAddress?: string;
  readonly grpcAddress?: string;
}

const emptyMembership: Membership = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

/** Returns the membership of a new log: all members as voters, or empty if the node joins an existing cluster. */
export function buildBootstrapMembership(options: {
  readonly members: readonly BootstrapMember[];
  readonly isJoining?: boolean | undefined;
}): Membership {
  if (options.isJoining === true) return emptyMembership;
  const members = options.members.map(toMember).toSorted((a, b) => a.node - b.node);
  const memberList: MemberList = { index: LogIndex(0), epoch: 0, members, removed: [] };
  return { ...emptyMembership, voters: options.members.map(({ node }) => node), memberList };
}

/** Adds the members' names and addresses from the configuration. A new log stores only their IDs. */
export function fillMissingMemberDetails(membership: Membership, at: LogIndex, bootstrap: Membership): Membership {
  if (membership.memberList !== undefined || bootstrap.memberList === undefined) return membership;
  const nodes = listMemberIds(membership);
  const members = bootstrap.memberList.members.filter(({ node }) => nodes.includes(node));
  return { ...membership, memberList: { index: at, epoch: 0, members, removed: [] } };
}

/** Returns the other members' addresses. Falls back to `contacts` if the membership is empty or lacks an address. */
export function listPeerAddresses(
  membership: Membership,
  { id, contacts }: { readonly id: NodeId; readonly contacts: readonly PeerAddress[] },
): readonly PeerAddress[] {
  const others = contacts.filter(({ node }) => node !== id);
  if (membership.voters.length === 0) return others;
  return listMemberIds(membership).flatMap((node) => {
    if (node === id) return [];
    const contact = others.find((candidate) => candidate.node === node);
    const record = membership.memberList?.members.find((member) => member.node === node);
    const peer = record === undefined || record.peerAddress === '' ? contact : toPeerAddress(record);
    return peer === undefined ? [] : [peer];
  });
}

/**
 * Merges the addresses from a newer member list into the known peer addresses. The newer addresses take
 * precedence, but removed nodes are never added back.
 */
export function mergePeerAddresses(
  known: readonly PeerAddress[],
  {
    id,
    memberList,
    removed,
  }: Pick<MemberList, 'removed'> & { readonly id: NodeId; readonly memberList: MemberList | undefined },
): readonly PeerAddress[] {
  const excluded = new Set([id, ...removed.map(({ node }) => node)]);
  const introduced = (memberList?.members ?? []).filter(
    ({ node, peerAddress }) => peerAddress !== '' && !excluded.has(node),
  );
  const rest = known.filter(({ node }) => !introduced.some((member) => member.node === node));
  return [...rest, ...introduced.map(toPeerAddress)];
}

function toMember(member: BootstrapMember): Member {
  const { node, address, name = '', apiAddress = '', grpcAddress = '', pin = '', incarnation = 0 } = member;
  return { node, name, peerAddress: address, apiAddress, grpcAddress, pin, incarnation };
}

function toPeerAddress({ node, peerAddress: address, pin, incarnation }: Member): PeerAddress {
  return { node, address, pin, ...(incarnation === 0 ? {} : { incarnation }) };
}
