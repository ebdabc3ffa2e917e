import { crc32 } from 'node:zlib';
import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { WireError } from '@lockstep/contract/wire';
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
import { decodeRoster, encodeRoster } from '@lockstep/core/raft/roster-codec';
import type { SnapshotMeta } from '@lockstep/core/raft/types';

// What the state says about itself can't be sealed, for a sealed node reads it too. A checksum finds flipped bits, which LevelDB
// would hand over as they are:   record := crc32(4) message

/** The control entry in force, with the index that it was committed at. */
export interface ControlRecord {
  readonly index: LogIndex;
  readonly data: Uint8Array;
}

/** How the state came from a saved snapshot. */
export interface RestoredRecord {
  /** Where in the log it was put in place. */
  readonly index: LogIndex;
  readonly savedId: string;
  /** The log's time is no earlier from there on. */
  readonly timeMs: number;
  /** Added to an index to get the version of a value written at it. */
  readonly versionOffset: number;
}

interface RecordCodec<T> {
  readonly encode: (value: T) => Buffer;
  readonly decode: (stored: Uint8Array) => T;
}

export const identityRecord: RecordCodec<StateIdentity> = checked('identity', stateIdentityCodec);

export const appliedRecord: RecordCodec<LogIndex> = {
  encode: (index) => appliedCodec.encode({ index }),
  decode: (stored) => LogIndex(appliedCodec.decode(stored).index),
};
const appliedCodec = checked('applied index', appliedIndexCodec);

export const controlRecord: RecordCodec<ControlRecord> = {
  encode: (record) => controlCodec.encode(record),
  decode: (stored) => {
    const { index, data } = controlCodec.decode(stored);
    return { index: LogIndex(index), data };
  },
};
const controlCodec = checked('control record', controlRecordCodec);

export const restoredRecord: RecordCodec<RestoredRecord> = {
  encode: (record) => checkedRestoredCodec.encode(record),
  decode: (stored) => restoredOf(checkedRestoredCodec.decode(stored)),
};
const checkedRestoredCodec = checked('restored snapshot', restoredCodec);

export function restoredOf(wire: RestoredWire): RestoredRecord {
  return { ...wire, index: LogIndex(wire.index) };
}

export const installedRecord: RecordCodec<SnapshotMeta> = {
  encode: ({ id, index, term, membership: { roster, ...membership } }) => {
    const told = roster === undefined ? new Uint8Array(0) : encodeRoster(roster);
    return installedCodec.encode({ id, index, term, ...membership, roster: told });
  },
  decode: (stored) => {
    const { id, index, term, autoLeave, roster, ...lists } = installedCodec.decode(stored);
    const membership = {
      voters: lists.voters.map(NodeId),
      votersOutgoing: lists.votersOutgoing.map(NodeId),
      learners: lists.learners.map(NodeId),
      learnersNext: lists.learnersNext.map(NodeId),
      autoLeave,
      ...(roster.length === 0 ? {} : { roster: decodeRoster(roster) }),
    };
    return { id, index: LogIndex(index), term: Term(term), membership };
  },
};
const installedCodec = checked('installed snapshot', installedSnapshotCodec);

/** The digest of the state as of an entry. It says nothing where the state has applied another since: a version without digests may have. */
export const digestRecord: RecordCodec<{ readonly digest: Uint8Array; readonly index: number }> = checked(
  'digest',
  stateDigestCodec,
);

function checked<T>(what: string, codec: RecordCodec<T>): RecordCodec<T> {
  const damaged = (cause?: unknown): LockstepError =>
    new LockstepError('damaged', `state: the record of its ${what} is damaged`, { cause });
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
      if (record.length < 4 || record.readUInt32BE() !== crc32(body)) throw damaged();
      try {
        return codec.decode(body);
      } catch (cause) {
        if (!(cause instanceof WireError)) throw cause;
        throw damaged(cause);
      }
    },
  };
}
