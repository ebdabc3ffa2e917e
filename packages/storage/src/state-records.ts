import { crc32 } from 'node:zlib';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { type Codec, WireError } from '@lockstep/contract/wire';
import {
  appliedIndexCodec,
  controlRecordCodec,
  installedSnapshotCodec,
  type Restored as RestoredWire,
  restoredCodec,
  stateDigestCodec,
  type StateIdentity,
  stateIdentityCodec,
} from '@lockstep/contract/log.generated';
import { decodeMemberList, encodeMemberList } from '@lockstep/core/raft/member-list-codec';
import type { SnapshotMeta } from '@lockstep/core/raft/types';

// State metadata is unencrypted because sealed nodes must read it. Each record is a 4-byte CRC-32 followed by a
// protobuf message. The checksum also covers the record's way to and from the database.

/** The encoded record that holds the seal configuration and keyring, with the log index at which it was written. */
export interface SealConfigRecord {
  readonly index: LogIndex;
  readonly data: Uint8Array;
}

/** Details of the last restore from a saved snapshot. */
export interface LastRestoreRecord {
  /** Log index at which the restore took effect. */
  readonly index: LogIndex;
  readonly savedId: string;
  /** See `Restore.containments`. */
  readonly containments: Uint8Array | undefined;
  /** See `Restore.recoveries`. */
  readonly recoveries: Uint8Array | undefined;
  /** Minimum timestamp of the log entries that follow the restore. */
  readonly timeMs: number;
  /** Offset for value versions: a value's version is the log index of its last write plus this offset. */
  readonly versionOffset: number;
  /** Log time minus cluster time after the restore. */
  readonly timeOffsetMs: number;
}

export const identityRecordCodec: Codec<StateIdentity> = withChecksum('identity', stateIdentityCodec);

export const appliedIndexRecordCodec: Codec<LogIndex> = {
  encode: (index) => appliedCodec.encode({ index }),
  decode: (stored) => LogIndex(appliedCodec.decode(stored).index),
};
const appliedCodec = withChecksum('applied index', appliedIndexCodec);

export const sealConfigRecordCodec: Codec<SealConfigRecord> = {
  encode: (record) => controlCodec.encode(record),
  decode: (stored) => {
    const { index, data } = controlCodec.decode(stored);
    return { index: LogIndex(index), data };
  },
};
const controlCodec = withChecksum('control record', controlRecordCodec);

export const lastRestoreRecordCodec: Codec<LastRestoreRecord> = {
  encode: (record) => checkedRestoredCodec.encode(record),
  decode: (stored) => toLastRestoreRecord(checkedRestoredCodec.decode(stored)),
};
const checkedRestoredCodec = withChecksum('restored snapshot', restoredCodec);

export function toLastRestoreRecord(wire: RestoredWire): LastRestoreRecord {
  return { ...wire, index: LogIndex(wire.index) };
}

export const installedSnapshotRecordCodec: Codec<SnapshotMeta> = {
  encode: ({ id, index, term, membership: { memberList, ...membership } }) => {
    const encodedMemberList = memberList === undefined ? new Uint8Array(0) : encodeMemberList(memberList);
    return installedCodec.encode({ id, index, term, ...membership, roster: encodedMemberList });
  },
  decode: (stored) => {
    const { id, index, term, autoLeave, roster: memberList, ...lists } = installedCodec.decode(stored);
    const membership = {
      voters: lists.voters.map(NodeId),
      votersOutgoing: lists.votersOutgoing.map(NodeId),
      learners: lists.learners.map(NodeId),
      learnersNext: lists.learnersNext.map(NodeId),
      autoLeave,
      ...(memberList.length === 0 ? {} : { memberList: decodeMemberList(memberList) }),
    };
    return { id, index: LogIndex(index), term: Term(term), membership };
  },
};
const installedCodec = withChecksum('installed snapshot', installedSnapshotCodec);

/**
 * Codec for the state digest and its log index. The digest is stale if that index differs from the applied index. This
 * happens after running an older Lockstep version, which applies entries without updating the digest.
 */
export const digestRecordCodec: Codec<{ readonly digest: Uint8Array; readonly index: number }> = withChecksum(
  'digest',
  stateDigestCodec,
);

function withChecksum<T>(name: string, codec: Codec<T>): Codec<T> {
  const corruptRecordError = (cause?: unknown): LockstepError =>
    new LockstepError('corrupt', `state: the ${name} record is corrupt`, { cause });
  return {
    encode: (value) => {
      const body = codec.encode(value);
      const record = Buffer.allocUnsafe(4 + body.length);
      record.writeUInt32BE(crc32(body));
      record.set(body, 4);
      return record;
    },
    decode: (stored) => {
      const record = Buffer.from(stored);
      const body = record.subarray(4);
      if (record.length < 4 || record.readUInt32BE() !== crc32(body)) throw corruptRecordError();
      try {
        return codec.decode(body);
      } catch (cause) {
        if (!(cause instanceof WireError)) throw cause;
        throw corruptRecordError(cause);
      }
    },
  };
}
