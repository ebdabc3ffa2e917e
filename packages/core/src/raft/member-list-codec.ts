import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { ByteReader, ByteWriter } from './bytes.ts';
import {
  memberAddressBytesMax,
  memberNameBytesMax,
  memberKeyHashBytesMax,
  clusterMembersMax,
  removedMemberRecordsMax,
} from './limits.ts';
import type { Member, MemberList, RemovedMember } from './types.ts';

/*
 *   context   := nothing | format:u8 count:u16 member*                  the members that a change adds or updates
 *   list      := format:u8 index:u53 epoch:u53 count:u16 member* count:u16 tombstone*
 *   member    := node:u53 incarnation:u53 name:str peer:str api:str grpc:str pin:str
 *   tombstone := node:u53 pin:str                                       str := length:u16 utf8, all numbers big-endian
 *
 * These layouts are persisted in logs and snapshots, so any change needs a new format number.
 */
const format = 1;

/**
 * Encodes added or updated members as the context of a membership change. Throws `invalid-input` if a string exceeds
 * its limit.
 */
export function encodeMembers(members: readonly Member[]): Uint8Array {
  if (members.length === 0) return new Uint8Array(0);
  const writer = new ByteWriter();
  writer.u8(format);
  writeMembers(writer, members);
  return writer.bytes();
}

/** Decodes the members in a membership change's context. Throws `invalid-input` on malformed data. */
export function decodeMembers(context: Uint8Array): readonly Member[] {
  if (context.length === 0) return [];
  const reader = createReader('membership context', context);
  const members = readMembers(reader);
  reader.end();
  return members;
}

export function encodeMemberList(memberList: MemberList): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(format);
  writer.u53(memberList.index);
  writer.u53(memberList.epoch);
  writeMembers(writer, memberList.members);
  writer.u16(memberList.removed.length);
  for (const { node, pin } of memberList.removed) {
    writer.u53(node);
    writer.text('pin', pin, memberKeyHashBytesMax);
  }
  return writer.bytes();
}

/** Decodes the list of current and removed members. Throws `invalid-input` on malformed data. */
export function decodeMemberList(bytes: Uint8Array): MemberList {
  const reader = createReader('member list', bytes);
  const index = LogIndex(reader.u53('index'));
  const epoch = reader.u53('epoch');
  const members = readMembers(reader);
  const removed: RemovedMember[] = [];
  for (let left = reader.count('removed nodes', removedMemberRecordsMax); left > 0; left -= 1) {
    removed.push({ node: readNodeId(reader), pin: reader.text('pin', memberKeyHashBytesMax) });
  }
  reader.end();
  return { index, epoch, members, removed };
}

function createReader(subject: string, bytes: Uint8Array): ByteReader {
  const reader = new ByteReader(subject, bytes);
  const version = reader.u8();
  if (version !== format) throw reader.createError(`has format ${version}, this version reads format ${format}`);
  return reader;
}

function writeMembers(writer: ByteWriter, members: readonly Member[]): void {
  writer.u16(members.length);
  for (const member of members) {
    writer.u53(member.node);
    writer.u53(member.incarnation);
    writer.text('name', member.name, memberNameBytesMax);
    writer.text('peer address', member.peerAddress, memberAddressBytesMax);
    writer.text('api address', member.apiAddress, memberAddressBytesMax);
    writer.text('grpc address', member.grpcAddress, memberAddressBytesMax);
    writer.text('pin', member.pin, memberKeyHashBytesMax);
  }
}

function readMembers(reader: ByteReader): readonly Member[] {
  const members: Member[] = [];
  for (let left = reader.count('members', clusterMembersMax); left > 0; left -= 1) {
    const node = readNodeId(reader);
    const incarnation = reader.u53('incarnation');
    members.push({
      node,
      incarnation,
      name: reader.text('name', memberNameBytesMax),
      peerAddress: reader.text('peer address', memberAddressBytesMax),
      apiAddress: reader.text('api address', memberAddressBytesMax),
      grpcAddress: reader.text('grpc address', memberAddressBytesMax),
      pin: reader.text('pin', memberKeyHashBytesMax),
    });
  }
  return members;
}

function readNodeId(reader: ByteReader): NodeId {
  const node = reader.u53('node');
  if (node === 0) throw reader.createError('names node 0, which is reserved');
  return NodeId(node);
}
