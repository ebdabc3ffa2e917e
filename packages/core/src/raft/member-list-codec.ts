import { LogIndex, NodeId } from '@lockstep/contract/ids';
import { ByteReader, ByteWriter } from './bytes.ts';
import { clusterMembersMax, regionNameBytesMax, removedMemberRecordsMax } from './limits.ts';
import type { Member, MemberList, PrimaryRegionRecord, RemovedMember } from './types.ts';

/** Maximum length of a member's name. */
export const memberNameBytesMax: number = 64;
/** Maximum length of a member's address: a 253-byte host name plus scheme and port. */
export const memberAddressBytesMax: number = 320;
/** Maximum length of a member's public key hash, which is a SHA-256 hash in hexadecimal. */
export const memberKeyHashBytesMax: number = 64;

/*
 *   context   := nothing | format:u8 count:u16 member*                  the members that a change adds or updates
 *   list      := format:u8 index:u53 epoch:u53 count:u16 member* count:u16 tombstone*
 *   member    := node:u53 incarnation:u53 name:str peer:str api:str grpc:str pin:str
 *   tombstone := node:u53 pin:str                                       str := length:u16 utf8, all numbers big-endian
 *
 * Format 2 appends to each layout. An empty string is an absent region.
 *
 *   context   += 0 | 1 primary
 *   list      += primary
 *   member    += region:str
 *   primary   := primaryRegion:str nextPrimaryRegion:str
 *
 * These layouts are persisted in logs and snapshots, so any change needs a new format number. Format 2
 * is written only for a value that needs it.
 */
type Format = 1 | 2;

/** The context of a membership change. */
export interface MemberListUpdate {
  /** The members that the change adds or updates. */
  readonly members: readonly Member[];
  /** Replaces the whole record, if given. */
  readonly primary?: PrimaryRegionRecord;
}

/**
 * Encodes added or updated members as the context of a membership change. Throws `invalid-input` if a string exceeds
 * its limit.
 */
export function encodeMembers(members: readonly Member[], primary?: PrimaryRegionRecord): Uint8Array {
  if (members.length === 0 && primary === undefined) return new Uint8Array(0);
  const format = primary !== undefined || hasRegions(members) ? 2 : 1;
  const writer = new ByteWriter();
  writer.u8(format);
  writeMembers(writer, members, format);
  if (format === 2) writer.u8(Number(primary !== undefined));
  if (primary !== undefined) writePrimary(writer, primary);
  return writer.bytes();
}

/** Decodes the members in a membership change's context. Throws `invalid-input` on malformed data. */
export function decodeMembers(context: Uint8Array): readonly Member[] {
  return decodeMemberListUpdate(context).members;
}

/** Decodes a membership change's context. Throws `invalid-input` on malformed data. */
export function decodeMemberListUpdate(context: Uint8Array): MemberListUpdate {
  if (context.length === 0) return { members: [] };
  const reader = new ByteReader('membership context', context);
  const format = readFormat(reader);
  const members = readMembers(reader, format);
  const update = format === 2 && reader.u8() !== 0 ? { members, primary: readPrimary(reader) } : { members };
  reader.end();
  return update;
}

export function encodeMemberList(memberList: MemberList): Uint8Array {
  const hasPrimary = (memberList.primaryRegion ?? memberList.nextPrimaryRegion) !== undefined;
  const format = hasPrimary || hasRegions(memberList.members) ? 2 : 1;
  const writer = new ByteWriter();
  writer.u8(format);
  writer.u53(memberList.index);
  writer.u53(memberList.epoch);
  writeMembers(writer, memberList.members, format);
  writer.u16(memberList.removed.length);
  for (const { node, pin } of memberList.removed) {
    writer.u53(node);
    writer.text('pin', pin, memberKeyHashBytesMax);
  }
  if (format === 2) writePrimary(writer, memberList);
  return writer.bytes();
}

/** Decodes the list of current and removed members. Throws `invalid-input` on malformed data. */
export function decodeMemberList(bytes: Uint8Array): MemberList {
  const reader = new ByteReader('member list', bytes);
  const format = readFormat(reader);
  const index = LogIndex(reader.u53('index'));
  const epoch = reader.u53('epoch');
  const members = readMembers(reader, format);
  const removed: RemovedMember[] = [];
  for (let left = reader.count('removed nodes', removedMemberRecordsMax); left > 0; left -= 1) {
    removed.push({ node: readNodeId(reader), pin: reader.text('pin', memberKeyHashBytesMax) });
  }
  const primary = format === 2 ? readPrimary(reader) : {};
  reader.end();
  return { index, epoch, members, removed, ...primary };
}

function hasRegions(members: readonly Member[]): boolean {
  return members.some(({ region }) => region !== undefined);
}

function readFormat(reader: ByteReader): Format {
  const format = reader.u8();
  if (format !== 1 && format !== 2)
    throw reader.createError(`has format ${format}, this version reads formats 1 and 2`);
  return format;
}

function writePrimary(writer: ByteWriter, { primaryRegion, nextPrimaryRegion }: PrimaryRegionRecord): void {
  writer.text('primary region', primaryRegion ?? '', regionNameBytesMax);
  writer.text('next primary region', nextPrimaryRegion ?? '', regionNameBytesMax);
}

function readPrimary(reader: ByteReader): PrimaryRegionRecord {
  const primaryRegion = reader.text('primary region', regionNameBytesMax);
  const nextPrimaryRegion = reader.text('next primary region', regionNameBytesMax);
  return {
    ...(primaryRegion === '' ? {} : { primaryRegion }),
    ...(nextPrimaryRegion === '' ? {} : { nextPrimaryRegion }),
  };
}

function writeMembers(writer: ByteWriter, members: readonly Member[], format: Format): void {
  writer.u16(members.length);
  for (const member of members) {
    writer.u53(member.node);
    writer.u53(member.incarnation);
    writer.text('name', member.name, memberNameBytesMax);
    writer.text('peer address', member.peerAddress, memberAddressBytesMax);
    writer.text('api address', member.apiAddress, memberAddressBytesMax);
    writer.text('grpc address', member.grpcAddress, memberAddressBytesMax);
    writer.text('pin', member.pin, memberKeyHashBytesMax);
    if (format === 2) writer.text('region', member.region ?? '', regionNameBytesMax);
  }
}

function readMembers(reader: ByteReader, format: Format): readonly Member[] {
  const members: Member[] = [];
  for (let left = reader.count('members', clusterMembersMax); left > 0; left -= 1) {
    const node = readNodeId(reader);
    const incarnation = reader.u53('incarnation');
    const member = {
      node,
      incarnation,
      name: reader.text('name', memberNameBytesMax),
      peerAddress: reader.text('peer address', memberAddressBytesMax),
      apiAddress: reader.text('api address', memberAddressBytesMax),
      grpcAddress: reader.text('grpc address', memberAddressBytesMax),
      pin: reader.text('pin', memberKeyHashBytesMax),
    };
    const region = format === 2 ? reader.text('region', regionNameBytesMax) : '';
    members.push(region === '' ? member : { ...member, region });
  }
  return members;
}

function readNodeId(reader: ByteReader): NodeId {
  const node = reader.u53('node');
  if (node === 0) throw reader.createError('names node 0, which is reserved');
  return NodeId(node);
}
