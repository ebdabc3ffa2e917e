import { crc32 } from 'node:zlib';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { decodeRoster, encodeRoster } from '../raft/roster-codec.ts';
import type { HardState, Membership, Roster, SnapshotMeta } from '../raft/types.ts';
import { clusterIdBytesMax, snapshotIdBytesMax, storedMembersMax } from './limits.ts';

/*
 * Log database format. Integers in values are little-endian, and u53 is a safe integer in 8 bytes. Each value starts
 * with a CRC-32 of the key and the rest of the value, which detects both modified and misplaced values.
 *
 *   'h'              crc:u32 term:u53 vote:u53 commit:u53
 *   'm'              crc:u32 format:u8 meta                     (as JSON, small and written rarely; rosters in base64)
 *   'l' index:u64be  one or more entries from that index on (entry-records.ts)
 */

/**
 * Current log format. Format 1 stored one entry per record, and format 2 allows several. Format 1 logs are upgraded on
 * open.
 */
export const logFormat = 2;
export const logFormatMin = 1;

export const hardStateKey: Uint8Array = Buffer.from('h');
export const metaKey: Uint8Array = Buffer.from('m');
const entryKeyBytes = 9;
const hardStateBytes = 28;

/** Identifies the cluster, node and disk that a log belongs to. */
export interface LogIdentity {
  readonly clusterId: string;
  readonly node: NodeId;
  /**
   * Random number generated when the disk is formatted. A node whose incarnation changes has lost its disk and must not
   * vote.
   */
  readonly incarnation: number;
}

/** Log metadata, stored under the key `m`. The log starts at `snapshot.index + 1`. */
export interface LogMeta {
  readonly identity: LogIdentity;
  readonly snapshot: SnapshotMeta;
  /** Previous-record checksum expected in the first record; 0 after the log was reset to a snapshot. */
  readonly chain: number;
  readonly membership: Membership;
  readonly appliedMembershipIndex: LogIndex;
}

/** Encodes entry keys into a reusable buffer. Reuse is safe because LevelDB copies keys immediately. */
export class EntryKey {
  readonly bytes: Buffer = Buffer.alloc(entryKeyBytes, 'l');

  of(index: number): Uint8Array {
    this.bytes.writeUInt32BE(Math.floor(index / 0x1_0000_0000), 1);
    this.bytes.writeUInt32BE(index % 0x1_0000_0000, 5);
    return this.bytes;
  }
}

export function indexOfKey(key: Uint8Array): LogIndex {
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  if (key.length !== entryKeyBytes) throw damaged('log entry key', `is ${key.length} bytes, not ${entryKeyBytes}`);
  const index = view.getUint32(1) * 0x1_0000_0000 + view.getUint32(5);
  if (!Number.isSafeInteger(index)) throw damaged('log entry key', 'holds an index that is not a safe integer');
  return LogIndex(index);
}

export function encodeHardState(state: HardState): Uint8Array {
  const value = Buffer.alloc(hardStateBytes);
  writeU53(value, state.term, 4);
  writeU53(value, state.vote, 12);
  writeU53(value, state.commit, 20);
  return sealed(hardStateKey, value);
}

export function decodeHardState(value: Uint8Array): HardState {
  const bytes = opened(hardStateKey, value, 'hard state');
  if (bytes.length !== hardStateBytes) throw damaged('hard state', `is ${bytes.length} bytes, not ${hardStateBytes}`);
  return {
    term: Term(readU53(bytes, 4, 'hard state')),
    vote: NodeId(readU53(bytes, 12, 'hard state')),
    commit: LogIndex(readU53(bytes, 20, 'hard state')),
  };
}

export function encodeMeta(meta: LogMeta): Uint8Array {
  const { membership, snapshot } = meta;
  const json = Buffer.from(
    JSON.stringify({
      ...meta,
      membership: storedMembership(membership),
      snapshot: { ...snapshot, membership: storedMembership(snapshot.membership) },
    }),
  );
  const value = Buffer.alloc(5 + json.length);
  value.writeUInt8(logFormat, 4);
  value.set(json, 5);
  // Verify that the value can be decoded before it is written.
  decodeMeta(sealed(metaKey, value));
  return value;
}

/** Returns the format version of an encoded metadata record. */
export function formatOf(value: Uint8Array): number | undefined {
  return value[4];
}

export function decodeMeta(value: Uint8Array): LogMeta {
  const bytes = opened(metaKey, value, 'log meta');
  const format = formatOf(bytes);
  if (format === undefined || format < logFormatMin || format > logFormat) {
    throw new LockstepError(
      'failed-precondition',
      `log has format ${format}; this build supports ${logFormatMin} to ${logFormat}`,
    );
  }
  const fields = fieldsOf(JSON.parse(bytes.toString('utf8', 5)), 'log meta');
  const identity = fieldsOf(fields['identity'], 'identity');
  return {
    identity: {
      clusterId: textOf(identity['clusterId'], 'cluster id', clusterIdBytesMax),
      node: NodeId(numberOf(identity['node'], 'node')),
      incarnation: numberOf(identity['incarnation'], 'incarnation'),
    },
    snapshot: snapshotOf(fields['snapshot']),
    chain: numberOf(fields['chain'], 'chain'),
    membership: membershipOf(fields['membership']),
    appliedMembershipIndex: LogIndex(numberOf(fields['appliedMembershipIndex'], 'membership index')),
  };
}

/** Creates the error that prevents a node from starting, and thus voting, with a corrupt log. */
export function damaged(what: string, how: string, cause?: unknown): LockstepError {
  return new LockstepError('damaged', `${what} is corrupt: ${how}`, { cause });
}

function snapshotOf(value: unknown): SnapshotMeta {
  const fields = fieldsOf(value, 'snapshot');
  return {
    id: textOf(fields['id'], 'snapshot id', snapshotIdBytesMax),
    index: LogIndex(numberOf(fields['index'], 'snapshot index')),
    term: Term(numberOf(fields['term'], 'snapshot term')),
    membership: membershipOf(fields['membership']),
  };
}

function membershipOf(value: unknown): Membership {
  const fields = fieldsOf(value, 'membership');
  const nodes = (name: string): readonly NodeId[] => {
    const list = fields[name];
    if (!Array.isArray(list) || list.length > storedMembersMax)
      throw damaged('log meta', `${name} is not an array or is too long`);
    return list.map((node: unknown) => NodeId(numberOf(node, name)));
  };
  if (typeof fields['autoLeave'] !== 'boolean') throw damaged('log meta', 'autoLeave is missing');
  return {
    voters: nodes('voters'),
    votersOutgoing: nodes('votersOutgoing'),
    learners: nodes('learners'),
    learnersNext: nodes('learnersNext'),
    autoLeave: fields['autoLeave'],
    ...(fields['roster'] === undefined ? {} : { roster: rosterOf(fields['roster']) }),
  };
}

function storedMembership({ roster, ...membership }: Membership): object {
  return roster === undefined
    ? membership
    : { ...membership, roster: Buffer.from(encodeRoster(roster)).toString('base64') };
}

function rosterOf(value: unknown): Roster {
  if (typeof value !== 'string') throw damaged('log meta', 'roster is not a string');
  return decodeRoster(Buffer.from(value, 'base64'));
}

function fieldsOf(value: unknown, what: string): { readonly [name: string]: unknown } {
  if (typeof value !== 'object' || value === null) throw damaged('log meta', `${what} is missing`);
  return Object.fromEntries(Object.entries(value));
}

function numberOf(value: unknown, what: string): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) {
    throw damaged('log meta', `${what} is not a safe integer`);
  }
  return value;
}

function textOf(value: unknown, what: string, bytesMax: number): string {
  if (typeof value !== 'string' || Buffer.byteLength(value) > bytesMax) {
    throw damaged('log meta', `${what} is not a string of at most ${bytesMax} bytes`);
  }
  return value;
}

function sealed(key: Uint8Array, value: Buffer): Uint8Array {
  value.writeUInt32LE(crc32(value.subarray(4), crc32(key)), 0);
  return value;
}

function opened(key: Uint8Array, value: Uint8Array, what: string): Buffer {
  const bytes = asBuffer(value);
  if (bytes.length < 4 || crc32(bytes.subarray(4), crc32(key)) !== bytes.readUInt32LE(0)) {
    throw damaged(what, 'checksum mismatch');
  }
  return bytes;
}

export function asBuffer(value: Uint8Array): Buffer {
  return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
}

export function writeU53(buffer: Buffer, value: number, at: number): void {
  buffer.writeUInt32LE(value % 0x1_0000_0000, at);
  buffer.writeUInt32LE(Math.floor(value / 0x1_0000_0000), at + 4);
}

export function readU53(buffer: Buffer, at: number, what: string): number {
  const value = buffer.readUInt32LE(at + 4) * 0x1_0000_0000 + buffer.readUInt32LE(at);
  if (!Number.isSafeInteger(value)) throw damaged(what, 'holds a number that is not a safe integer');
  return value;
}
