import { decodeMemberList, encodeMemberList } from '../raft/member-list-codec.ts';
import type { Membership, SnapshotMeta } from '../raft/types.ts';
import type { FrameReader } from './frame-reader.ts';
import type { FrameWriter } from './frame-writer.ts';
import { nodeIdsPerMemberListMax, encodedSnapshotIdBytesMax } from './limits.ts';

export function writeSnapshotMeta(writer: FrameWriter, meta: SnapshotMeta): void {
  writer.text('snapshot id', meta.id, encodedSnapshotIdBytesMax);
  writer.u53('snapshot index', meta.index);
  writer.u53('snapshot term', meta.term);
  const { memberList } = meta.membership;
  writeMembership(writer, meta.membership);
  if (memberList !== undefined) writer.blob(encodeMemberList(memberList));
}

export function readSnapshotMeta(reader: FrameReader, hasMemberList: boolean): SnapshotMeta {
  const id = reader.text('snapshot id', encodedSnapshotIdBytesMax);
  const index = reader.index('snapshot index');
  const term = reader.term('snapshot term');
  const bare = readMembership(reader);
  const membership = hasMemberList ? { ...bare, memberList: decodeMemberList(reader.blob('member list')) } : bare;
  return { id, index, term, membership };
}

export function writeMembership(writer: FrameWriter, membership: Membership): void {
  const { voters, votersOutgoing, learners, learnersNext } = membership;
  for (const nodes of [voters, votersOutgoing, learners, learnersNext]) {
    writer.shortCount('members', nodes.length, nodeIdsPerMemberListMax);
    for (const node of nodes) writer.u53('member', node);
  }
  writer.flag(membership.autoLeave);
}

/** Decodes the voter and learner IDs of a membership. Member names and addresses are encoded separately. */
export function readMembership(reader: FrameReader): Membership {
  return {
    voters: reader.nodes('voters', nodeIdsPerMemberListMax),
    votersOutgoing: reader.nodes('outgoing voters', nodeIdsPerMemberListMax),
    learners: reader.nodes('learners', nodeIdsPerMemberListMax),
    learnersNext: reader.nodes('next learners', nodeIdsPerMemberListMax),
    autoLeave: reader.flag('auto leave'),
  };
}
