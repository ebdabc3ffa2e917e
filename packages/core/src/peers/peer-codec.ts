import { LockstepError } from '@lockstep/contract/errors';
import type { CommitIndexHint, Message } from '../raft/types.ts';
import { readAppend, writeAppend } from './append-codec.ts';
import {
  readLeaderResponse,
  readLeaderRequest,
  writeLeaderResponse,
  writeLeaderRequest,
} from './leader-request-codec.ts';
import { readHealthMessage, writeHealthMessage } from './health-codec.ts';
import { FrameReader } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';
import { frameBytesMax, frameMessagesMax } from './limits.ts';
import type { PeerMessage } from './peers.ts';
import { readSnapshotMeta, writeSnapshotMeta } from './snapshot-meta-codec.ts';
import { readReason, writeReason } from './refusal-codec.ts';
import { readTimeMessage, writeTimeMessage } from './time-codec.ts';

/** Maximum transactions per `propose` message, far above a follower's largest batch. */
export const transactionsPerProposalMax = 16_384;

/*
 * Peer frame format. Integers are little-endian, and u53 is a safe integer in 8 bytes.
 *
 *   messages := 0x4d count:u32 message*
 *
 *   message  := 1..13 from:u53 to:u53 term:u53 body      a Raft message, numbered as in `raftTypes`
 *            |  32 from:u53 id:u53 count:u32 bytes*      propose
 *            |  33 id:u53 (0 index:u53 term:u53 ordinal:u53 | 1 reason:u8)
 *            |  35 id:u53 (0 index:u53 timeMs:u53 | 1 reason:u8)
 *            |  36 from:u53 sequence:u53 about:u8 id:u53 bytes    sealed: a frame of one message
 *            |  37 from:u53 id:u53 term:u53              read-index
 *            |  38 id:u53 index:u53 timeMs:u53 stepMs:u53  a confirmed read during a clock step
 *            |  39 from:u53 id:u53 wallMs:u53 stepMs:u53   clock with a delayed step
 *            |  40 from:u53 id:u53                       clock-ask
 *            |  41 from:u53 id:u53 wallMs:u53            clock
 *            |  42 from:u53 id:u53 ask                   see leader-request-codec.ts
 *            |  43 id:u53 answer
 *            |  48..53                                   see health-codec.ts
 *   11, 12 are a pre-vote-reply and a vote-reply with a commit index: rejected:u8 commit:u53 commitTerm:u53
 *   13 is a snapshot with a member list: as a snapshot, and then its memberList:bytes (member-list-codec.ts)
 *   append's body := prevIndex:u53 prevTerm:u53 commit:u53 count:u32 (type:u8 term:u53 bytes)*
 *                    (entry indexes are implicit and consecutive, so a gap cannot be encoded)
 *   bytes    := length:u32 byte*       str := length:u16 utf8
 *
 * Never change or reuse the number of a kind, type or reason.
 */

const frameMessages = 0x4d;
const raftTypes = [
  'pre-vote',
  'pre-vote-reply',
  'vote',
  'vote-reply',
  'append',
  'append-reply',
  'heartbeat',
  'heartbeat-reply',
  'snapshot',
  'timeout-now',
] as const satisfies readonly Message['type'][];
const sealedKinds = [
  'propose',
  'leader-request',
  'proposed',
  'read-index-reply',
  'leader-response',
  'rolled-back',
  'key-proof',
] as const satisfies readonly Extract<PeerMessage, { kind: 'sealed' }>['about'][];
/**
 * Message type codes for vote replies that include a commit index. Vote replies without one use their original codes.
 */
const voteRepliesWithCommit = { 11: 'pre-vote-reply', 12: 'vote-reply' } as const;
const snapshotMemberListKind = 13;
const proposeKind = 32;
const proposedKind = 33;
const sealedKind = 36;
const readIndexKind = 37;
const leaderRequestKind = 42;
const leaderResponseKind = 43;

/** Size of the frame header that precedes the first message. */
export const frameHeaderBytes = 5;

/** Encodes one frame. Throws `too-large` if it exceeds the decoder's limits. */
export function encodeMessages(messages: readonly PeerMessage[]): Uint8Array {
  let bytes = frameHeaderBytes;
  for (const message of messages) bytes += getEncodedSize(message);
  if (bytes > frameBytesMax) {
    throw new LockstepError('too-large', `peer frame is ${bytes} bytes, at most ${frameBytesMax} are allowed`);
  }
  const frame = Buffer.allocUnsafeSlow(bytes);
  writeFrame(frame, messages);
  return frame;
}

/** Encodes a frame into a buffer whose length is exactly `frameHeaderBytes` plus the encoded size of each message. */
export function writeFrame(into: Buffer, messages: readonly PeerMessage[]): void {
  const writer = new FrameWriter(into);
  writeMessages(writer, messages);
  if (writer.length !== into.length)
    throw new Error(`invariant broken: a frame of ${writer.length} bytes was given ${into.length}`);
}

/**
 * Decodes a frame, or throws `invalid-input`. Entry data and transactions are views into `frame`, except that small
 * entries are copied to avoid retaining a large buffer.
 */
export function decodeMessages(frame: Uint8Array): readonly PeerMessage[] {
  const reader = new FrameReader(frame);
  if (frame.length > frameBytesMax)
    throw reader.refusal(`holds ${frame.length} bytes, at most ${frameBytesMax} are allowed`);
  if (reader.u8('kind') !== frameMessages) throw reader.refusal('is not a frame of messages');
  const count = reader.count('messages', frameMessagesMax);
  const messages: PeerMessage[] = [];
  for (let i = 0; i < count; i++) messages.push(readMessage(reader));
  reader.end();
  return messages;
}

/** Returns the encoded size of a message, in bytes. */
export function getEncodedSize(message: PeerMessage): number {
  const sizing = new FrameWriter(undefined);
  writeMessage(sizing, message);
  return sizing.length;
}

function writeMessages(writer: FrameWriter, messages: readonly PeerMessage[]): void {
  writer.u8(frameMessages);
  writer.count('messages', messages.length, frameMessagesMax);
  for (const message of messages) writeMessage(writer, message);
}

function writeMessage(writer: FrameWriter, message: PeerMessage): void {
  switch (message.kind) {
    case 'raft':
      writeRaft(writer, message.message);
      return;
    case 'propose':
      writePropose(writer, message);
      return;
    case 'proposed':
      writer.u8(proposedKind);
      writer.u53('id', message.id);
      writeProposed(writer, message.outcome);
      return;
    case 'read-index':
      return writeReadIndex(writer, message);
    case 'read-index-reply':
    case 'clock-request':
    case 'clock':
      return writeTimeMessage(writer, message);
    case 'leader-request':
      writer.u8(leaderRequestKind);
      writer.u53('from', message.from);
      writer.u53('id', message.id);
      writeLeaderRequest(writer, message.ask);
      return;
    case 'sealed':
      writeSealed(writer, message);
      return;
    case 'leader-response':
      writer.u8(leaderResponseKind);
      writer.u53('id', message.id);
      writeLeaderResponse(writer, message.answer);
      return;
    case 'report':
    case 'rolled-back':
    case 'outdated':
    case 'member-list':
    case 'state-request':
    case 'state-offer':
      writeHealthMessage(writer, message);
      return;
    default:
      message satisfies never;
  }
}

function writePropose(writer: FrameWriter, message: Extract<PeerMessage, { kind: 'propose' }>): void {
  writer.u8(proposeKind);
  writer.u53('from', message.from);
  writer.u53('id', message.id);
  writer.count('transactions', message.transactions.length, transactionsPerProposalMax);
  for (const transaction of message.transactions) writer.blob(transaction);
}

function writeSealed(writer: FrameWriter, message: Extract<PeerMessage, { kind: 'sealed' }>): void {
  writer.u8(sealedKind);
  writer.u53('from', message.from);
  writer.u53('sequence', message.sequence);
  writer.u8(sealedKinds.indexOf(message.about));
  writer.u53('id', message.id);
  writer.blob(message.sealed);
}

function writeProposed(writer: FrameWriter, outcome: Extract<PeerMessage, { kind: 'proposed' }>['outcome']): void {
  if (outcome.kind === 'refused') {
    writer.u8(1);
    writeReason(writer, outcome.reason);
    return;
  }
  writer.u8(0);
  writer.u53('index', outcome.index);
  writer.u53('term', outcome.term);
  writer.u53('first ordinal', outcome.firstOrdinal);
}

function writeReadIndex(writer: FrameWriter, { from, id, term }: Extract<PeerMessage, { kind: 'read-index' }>): void {
  writer.u8(readIndexKind);
  writer.u53('from', from);
  writer.u53('id', id);
  writer.u53('term', term);
}

function writeRaft(writer: FrameWriter, message: Message): void {
  writer.u8(getRaftWireKind(message));
  writer.u53('from', message.from);
  writer.u53('to', message.to);
  writer.u53('term', message.term);
  switch (message.type) {
    case 'pre-vote':
    case 'vote':
      writer.u53('last index', message.lastIndex);
      writer.u53('last term', message.lastTerm);
      writer.flag(message.transfer);
      return;
    case 'pre-vote-reply':
    case 'vote-reply':
      writer.flag(message.rejected);
      if (!hasCommitInfo(message)) return;
      writer.u53('commit', message.commit);
      writer.u53('commit term', message.commitTerm);
      return;
    case 'append':
      writeAppend(writer, message);
      return;
    case 'append-reply':
      writer.u53('index', message.index);
      writer.flag(message.rejected);
      writer.u53('hint index', message.hintIndex);
      writer.u53('hint term', message.hintTerm);
      return;
    case 'heartbeat':
      writer.u53('commit', message.commit);
      writer.u53('read position', message.readPosition);
      return;
    case 'heartbeat-reply':
      writer.u53('read position', message.readPosition);
      return;
    case 'snapshot':
      writeSnapshotMeta(writer, message.meta);
      return;
    case 'timeout-now':
      return;
    default:
      message satisfies never;
  }
}

type VoteReply = Extract<Message, { type: 'pre-vote-reply' | 'vote-reply' }>;

function hasCommitInfo(reply: VoteReply): reply is VoteReply & Required<CommitIndexHint> {
  return reply.commit !== undefined && reply.commitTerm !== undefined;
}

function getRaftWireKind(message: Message): number {
  if (message.type === 'snapshot' && message.meta.membership.memberList !== undefined) return snapshotMemberListKind;
  const isReply = message.type === 'pre-vote-reply' || message.type === 'vote-reply';
  if (isReply && hasCommitInfo(message)) return message.type === voteRepliesWithCommit[11] ? 11 : 12;
  return raftTypes.indexOf(message.type) + 1;
}

function readMessage(reader: FrameReader): PeerMessage {
  const kind = reader.u8('message kind');
  switch (kind) {
    case proposeKind:
      return readPropose(reader);
    case proposedKind:
      return { kind: 'proposed', id: reader.u53('id'), outcome: readProposed(reader) };
    case readIndexKind:
      return { kind: 'read-index', from: reader.node('from'), id: reader.u53('id'), term: reader.term('term') };
    case leaderRequestKind:
      return {
        kind: 'leader-request',
        from: reader.node('from'),
        id: reader.u53('id'),
        ask: readLeaderRequest(reader),
      };
    case sealedKind:
      return {
        kind: 'sealed',
        from: reader.node('from'),
        sequence: reader.u53('sequence'),
        about: reader.oneOf('sealed kind', sealedKinds, 0),
        id: reader.u53('id'),
        sealed: reader.blob('sealed request'),
      };
    case leaderResponseKind:
      return { kind: 'leader-response', id: reader.u53('id'), answer: readLeaderResponse(reader) };
    default:
      return (
        readTimeMessage(reader, kind) ??
        readHealthMessage(reader, kind) ?? { kind: 'raft', message: readRaft(reader, kind) }
      );
  }
}

function readPropose(reader: FrameReader): PeerMessage {
  const from = reader.node('from');
  const id = reader.u53('id');
  const count = reader.count('transactions', transactionsPerProposalMax);
  const transactions: Uint8Array[] = [];
  for (let i = 0; i < count; i++) transactions.push(reader.blob('transaction'));
  return { kind: 'propose', from, id, transactions };
}

function readProposed(reader: FrameReader): Extract<PeerMessage, { kind: 'proposed' }>['outcome'] {
  if (reader.flag('refused')) return { kind: 'refused', reason: readReason(reader) };
  return {
    kind: 'appended',
    index: reader.u53('index'),
    term: reader.u53('term'),
    firstOrdinal: reader.u53('first ordinal'),
  };
}

function readRaft(reader: FrameReader, kind: number): Message {
  const replyType = kind === 11 || kind === 12 ? voteRepliesWithCommit[kind] : undefined;
  const type = kind === snapshotMemberListKind ? 'snapshot' : (replyType ?? raftTypes[kind - 1]);
  if (type === undefined) throw reader.refusal(`has a message of the unknown kind ${kind}`);
  const head = { from: reader.node('from'), to: reader.node('to'), term: reader.term('term') };
  switch (type) {
    case 'pre-vote':
    case 'vote':
      return {
        ...head,
        type,
        lastIndex: reader.index('last index'),
        lastTerm: reader.term('last term'),
        transfer: reader.flag('transfer'),
      };
    case 'pre-vote-reply':
    case 'vote-reply':
      return {
        ...head,
        type,
        rejected: reader.flag('rejected'),
        ...(replyType === undefined ? {} : readKnownCommit(reader)),
      };
    case 'append':
      return readAppend(reader, head);
    case 'append-reply':
      return {
        ...head,
        type,
        index: reader.index('index'),
        rejected: reader.flag('rejected'),
        hintIndex: reader.index('hint index'),
        hintTerm: reader.term('hint term'),
      };
    case 'heartbeat':
      return { ...head, type, commit: reader.index('commit'), readPosition: reader.u53('read position') };
    case 'heartbeat-reply':
      return { ...head, type, readPosition: reader.u53('read position') };
    case 'snapshot':
      return { ...head, type, meta: readSnapshotMeta(reader, kind === snapshotMemberListKind) };
    case 'timeout-now':
      return { ...head, type };
    default:
      return type satisfies never;
  }
}

function readKnownCommit(reader: FrameReader): CommitIndexHint {
  return { commit: reader.index('commit'), commitTerm: reader.term('commit term') };
}
