import { crc32 } from 'node:zlib';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { decodeMemberList, encodeMemberList } from '../raft/member-list-codec.ts';
import type { HardState, Membership, MemberList, SnapshotMeta } from '../raft/types.ts';

/**
 * Maximum length of each node list (such as the voters) in a stored membership. A longer list is treated as corrupt.
 */
const nodesPerStoredMemberListMax = 256;
/** Maximum length of a stored snapshot ID. */
const snapshotIdBytesMax = 256;
/** Maximum length of a cluster ID. */
const clusterIdBytesMax = 64;

/*
 * Log database format. Integers in values are little-endian, and u53 is a safe integer in 8 bytes. Each value starts
 * with a CRC-32 of the key and the rest of the value, which detects both modified and misplaced values.
 *
 *   'h'              crc:u32 term:u53 vote:u53 commit:u53
 *   'm'              crc:u32 format:u8 meta                     (as JSON, rarely written; member lists in base64)
 *   'l' index:u64be  one or more entries from that index on (entry-records.ts)
 */

/** The only log format that this build reads and writes. */
const logFormatVersion = 2;

export const hardStateStorageKey: Uint8Array = Buffer.from('h');
export const logMetadataStorageKey: Uint8Array = Buffer.from('m');
const entryKeyBytes = 9;
const hardStateBytes = 28;

/** Identifies the cluster, node and disk that a log belongs to. */
export interface LogIdentity {
  readonly clusterId: string;
  readonly node: NodeId;
  /**
   * Random number that identifies this disk, generated when the log is created. A node whose incarnation changes has
   * lost its data and must not vote.
   */
  readonly incarnation: number;
}

/** Log metadata, stored under the key `m`. The log starts at `snapshot.index + 1`. */
export interface LogMeta {
  readonly identity: LogIdentity;
  readonly snapshot: SnapshotMeta;
  /**
   * Starting value of the checksum chain, in which each log record stores the previous record's checksum. It is 0 after
   * the log is reset to a snapshot.
   */
  readonly chain: number;
  readonly membership: Membership;
  readonly appliedMembershipIndex: LogIndex;
}

/** Encodes entry keys into a reusable buffer. Reuse is safe because LevelDB copies keys immediately. */
export class LogEntryKeyEncoder {
  readonly bytes: Buffer = Buffer.alloc(entryKeyBytes, 'l');

  encode(index: number): Uint8Array {
    this.bytes.writeUInt32BE(Math.floor(index / 0x1_0000_0000), 1);
    this.bytes.writeUInt32BE(index % 0x1_0000_0000, 5);
    return this.bytes;
  }
}

export function decodeLogIndexFromKey(key: Uint8Array): LogIndex {
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  if (key.length !== entryKeyBytes)
    throw createCorruptionError('log entry key', `is ${key.length} bytes, not ${entryKeyBytes}`);
  const index = view.getUint32(1) * 0x1_0000_0000 + view.getUint32(5);
  if (!Number.isSafeInteger(index))
    throw createCorruptionError('log entry key', 'holds an index that is not a safe integer');
  return LogIndex(index);
}

export function encodeHardState(state: HardState): Uint8Array {
  const value = Buffer.alloc(hardStateBytes);
  writeUint53(value, state.term, 4);
  writeUint53(value, state.vote, 12);
  writeUint53(value, state.commit, 20);
  return writeChecksum(hardStateStorageKey, value);
}

export function decodeHardState(value: Uint8Array): HardState {
  const bytes = verifyChecksum(hardStateStorageKey, value, 'hard state');
  if (bytes.length !== hardStateBytes)
    throw createCorruptionError('hard state', `is ${bytes.length} bytes, not ${hardStateBytes}`);
  return {
    term: Term(readUint53(bytes, 4, 'hard state')),
    vote: NodeId(readUint53(bytes, 12, 'hard state')),
    commit: LogIndex(readUint53(bytes, 20, 'hard state')),
  };
}

export function encodeLogMeta(meta: LogMeta): Uint8Array {
  const { membership, snapshot } = meta;
  const json = Buffer.from(
    JSON.stringify({
      ...meta,
      membership: serializeMembership(membership),
      snapshot: { ...snapshot, membership: serializeMembership(snapshot.membership) },
    }),
  );
  const value = Buffer.alloc(5 + json.length);
  value.writeUInt8(logFormatVersion, 4);
  value.set(json, 5);
  // Decode the metadata once before writing it, so that invalid metadata is never stored.
  decodeLogMeta(writeChecksum(logMetadataStorageKey, value));
  return value;
}

/** Returns the format version of an encoded metadata record. */
function readLogFormat(value: Uint8Array): number | undefined {
  return value[4];
}

export function decodeLogMeta(value: Uint8Array): LogMeta {
  const bytes = verifyChecksum(logMetadataStorageKey, value, 'log meta');
  const format = readLogFormat(bytes);
  if (format !== logFormatVersion) {
    throw new LockstepError('failed-precondition', `log has format ${format}; this build supports ${logFormatVersion}`);
  }
  const fields = parseObject(JSON.parse(bytes.toString('utf8', 5)), 'log meta');
  const identity = parseObject(fields['identity'], 'identity');
  return {
    identity: {
      clusterId: parseString(identity['clusterId'], 'cluster id', clusterIdBytesMax),
      node: NodeId(parseInteger(identity['node'], 'node')),
      incarnation: parseInteger(identity['incarnation'], 'incarnation'),
    },
    snapshot: parseSnapshotMeta(fields['snapshot']),
    chain: parseInteger(fields['chain'], 'chain'),
    membership: parseMembership(fields['membership']),
    appliedMembershipIndex: LogIndex(parseInteger(fields['appliedMembershipIndex'], 'membership index')),
  };
}

/** Creates the error for a corrupt Raft log. The error stops the node from starting. */
export function createCorruptionError(subject: string, detail: string, cause?: unknown): LockstepError {
  return new LockstepError('corrupt', `${subject} is corrupt: ${detail}`, { cause });
}

function parseSnapshotMeta(value: unknown): SnapshotMeta {
  const fields = parseObject(value, 'snapshot');
  return {
    id: parseString(fields['id'], 'snapshot id', snapshotIdBytesMax),
    index: LogIndex(parseInteger(fields['index'], 'snapshot index')),
    term: Term(parseInteger(fields['term'], 'snapshot term')),
    membership: parseMembership(fields['membership']),
  };
}

function parseMembership(value: unknown): Membership {
  const fields = parseObject(value, 'membership');
  const nodes = (name: string): readonly NodeId[] => {
    const list = fields[name];
    if (!Array.isArray(list) || list.length > nodesPerStoredMemberListMax)
      throw createCorruptionError('log meta', `${name} is not an array or is too long`);
    return list.map((node: unknown) => NodeId(parseInteger(node, name)));
  };
  if (typeof fields['autoLeave'] !== 'boolean') throw createCorruptionError('log meta', 'autoLeave is missing');
  return {
    voters: nodes('voters'),
    votersOutgoing: nodes('votersOutgoing'),
    learners: nodes('learners'),
    learnersNext: nodes('learnersNext'),
    autoLeave: fields['autoLeave'],
    ...(fields['roster'] === undefined ? {} : { memberList: parseMemberList(fields['roster']) }),
  };
}

/** Returns the stored form of a membership, in which the member list has the key `roster`. */
function serializeMembership({ memberList, ...membership }: Membership): object {
  return memberList === undefined
    ? membership
    : { ...membership, roster: Buffer.from(encodeMemberList(memberList)).toString('base64') };
}

function parseMemberList(value: unknown): MemberList {
  if (typeof value !== 'string') throw createCorruptionError('log meta', 'member list is not a string');
  return decodeMemberList(Buffer.from(value, 'base64'));
}

function parseObject(value: unknown, subject: string): { readonly [name: string]: unknown } {
  if (typeof value !== 'object' || value === null) throw createCorruptionError('log meta', `${subject} is missing`);
  return Object.fromEntries(Object.entries(value));
}

function parseInteger(value: unknown, subject: string): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) {
    throw createCorruptionError('log meta', `${subject} is not a safe integer`);
  }
  return value;
}

function parseString(value: unknown, subject: string, bytesMax: number): string {
  if (typeof value !== 'string' || Buffer.byteLength(value) > bytesMax) {
    throw createCorruptionError('log meta', `${subject} is not a string of at most ${bytesMax} bytes`);
  }
  return value;
}

function writeChecksum(key: Uint8Array, value: Buffer): Uint8Array {
  value.writeUInt32LE(crc32(value.subarray(4), crc32(key)), 0);
  return value;
}

function verifyChecksum(key: Uint8Array, value: Uint8Array, subject: string): Buffer {
  const bytes = asBuffer(value);
  if (bytes.length < 4 || crc32(bytes.subarray(4), crc32(key)) !== bytes.readUInt32LE(0)) {
    throw createCorruptionError(subject, 'checksum mismatch');
  }
  return bytes;
}

export function asBuffer(value: Uint8Array): Buffer {
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}

export function writeUint53(buffer: Buffer, value: number, at: number): void {
  buffer.writeUInt32LE(value % 0x1_0000_0000, at);
  buffer.writeUInt32LE(Math.floor(value / 0x1_0000_0000), at + 4);
}

export function readUint53(buffer: Buffer, at: number, subject: string): number {
  const value = buffer.readUInt32LE(at + 4) * 0x1_0000_0000 + buffer.readUInt32LE(at);
  if (!Number.isSafeInteger(value)) throw createCorruptionError(subject, 'holds a number that is not a safe integer');
  return value;
}
