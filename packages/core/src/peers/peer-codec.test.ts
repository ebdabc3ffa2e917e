import { LockstepError } from '@lockstep/contract/errors';
import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { AutopilotReport } from '../autopilot/autopilot-state.ts';
import type { LeaderClusterView } from '../members/members-view.ts';
import type { Entry, Membership, Message, SnapshotMeta } from '../raft/types.ts';
import { packFrames, requireMessagesMatchConnection } from './pack-frames.ts';
import type { LeaderResponse, LeaderRequest } from './leader-messages.ts';
import {
  entriesPerAppendMax,
  frameBytesMax,
  nodeIdsPerMemberListMax,
  frameMessagesMax,
  encodedSnapshotIdBytesMax,
  leaderErrorMessageBytesMax,
  snapshotChunkBytesMax,
} from './limits.ts';
import { stateDigestBytesMax } from './node-report.ts';
import { decodeHello, encodeHello, encodedClusterIdBytesMax } from './hello.ts';
import { decodeMessages, getEncodedSize, encodeMessages, transactionsPerProposalMax } from './peer-codec.ts';
import type { NodeStatusReport } from './node-report.ts';
import type { PeerMessage } from './peers.ts';
import {
  toSnapshotChunk,
  decodeSnapshotChunk,
  decodeSnapshotRequest,
  encodeSnapshotChunk,
  encodeSnapshotRequest,
} from './snapshot-transfer.ts';

const u53 = fc.maxSafeNat();
const nodeId = u53.map(NodeId);
const term = u53.map(Term);
const index = u53.map(LogIndex);
const bytes = fc.uint8Array({ maxLength: 200 });
const nodes = fc.array(nodeId, { maxLength: 5 });
const aMember = fc.integer({ min: 1, max: 9 }).map((at) => {
  const texts = { name: `n${at}`, peerAddress: 'h:1', apiAddress: '', grpcAddress: '', pin: 'aa' };
  return { node: NodeId(at), incarnation: at, ...texts };
});
const memberList = fc.record({
  index,
  epoch: u53,
  members: fc.array(aMember, { maxLength: 3 }),
  removed: fc.array(fc.constant({ node: NodeId(3), pin: 'ab' }), { maxLength: 2 }),
});
const membership: fc.Arbitrary<Membership> = fc.record(
  {
    voters: nodes,
    votersOutgoing: nodes,
    learners: nodes,
    learnersNext: nodes,
    autoLeave: fc.boolean(),
    memberList,
  },
  { requiredKeys: ['voters', 'votersOutgoing', 'learners', 'learnersNext', 'autoLeave'] },
);
const meta: fc.Arbitrary<SnapshotMeta> = fc.record({
  id: fc.string({ maxLength: 40, unit: 'grapheme' }),
  index,
  term,
  membership,
});
const head = { from: nodeId, to: nodeId, term };
const entryType = fc.constantFrom<Entry['type'][]>('noop', 'transactions', 'membership', 'control');

const appendMessage: fc.Arbitrary<Message> = fc
  .record({
    ...head,
    prevIndex: fc.nat().map(LogIndex),
    prevTerm: term,
    commit: index,
    entries: fc.array(fc.record({ term, type: entryType, data: bytes }), { maxLength: 8 }),
  })
  .map((message) => ({
    ...message,
    type: 'append',
    entries: message.entries.map((entry, at) => ({ ...entry, index: LogIndex(message.prevIndex + 1 + at) })),
  }));

const raftMessage: fc.Arbitrary<Message> = fc.oneof(
  appendMessage,
  fc.record({
    ...head,
    type: fc.constantFrom('pre-vote' as const, 'vote' as const),
    lastIndex: index,
    lastTerm: term,
    transfer: fc.boolean(),
  }),
  fc.record({
    ...head,
    type: fc.constantFrom('pre-vote-reply' as const, 'vote-reply' as const),
    rejected: fc.boolean(),
  }),
  fc.record({
    ...head,
    type: fc.constantFrom('pre-vote-reply' as const, 'vote-reply' as const),
    rejected: fc.boolean(),
    commit: index,
    commitTerm: term,
  }),
  fc.record({
    ...head,
    type: fc.constant('append-reply' as const),
    index,
    rejected: fc.boolean(),
    hintIndex: index,
    hintTerm: term,
  }),
  fc.record({ ...head, type: fc.constant('heartbeat' as const), commit: index, readPosition: u53 }),
  fc.record({ ...head, type: fc.constant('heartbeat-reply' as const), readPosition: u53 }),
  fc.record({ ...head, type: fc.constant('snapshot' as const), meta }),
  fc.record({ ...head, type: fc.constant('timeout-now' as const) }),
);

const refused = fc.record({
  kind: fc.constant('refused' as const),
  reason: fc.constantFrom(
    'no-leader' as const,
    'sealed' as const,
    'busy' as const,
    'too-large' as const,
    'disk-full' as const,
  ),
});

const report: fc.Arbitrary<NodeStatusReport> = fc.record({
  run: u53,
  sequence: u53,
  term: u53,
  lastIndex: u53,
  floor: u53,
  disk: fc.constantFrom('ok' as const, 'low' as const, 'full' as const, 'exhausted' as const),
  freeBytes: u53,
  build: fc.record({ supportedVersion: u53, program: fc.string({ maxLength: 16 }) }),
  stopBytes: u53,
  problems: fc.subarray<NodeStatusReport['problems'][number]>([
    'fenced',
    'disk-full',
    'corrupt',
    'sealed',
    'disk-slow',
  ]),
  checkpoint: fc.option(fc.record({ index: u53, digest: fc.uint8Array({ maxLength: stateDigestBytesMax }) }), {
    nil: undefined,
  }),
});
const someText = fc.string({ maxLength: 40, unit: 'grapheme' });
const request: fc.Arbitrary<LeaderRequest> = fc.oneof(
  fc.record({
    kind: fc.constant('change' as const),
    change: fc.record({
      transition: fc.constantFrom('auto' as const, 'joint-explicit' as const),
      steps: fc.array(fc.constant({ kind: 'remove' as const, node: NodeId(3) }), { maxLength: 3 }),
      context: bytes,
    }),
    ifMembershipIndex: u53,
    votersMin: u53,
  }),
  fc.record({ kind: fc.constant('control' as const), data: bytes }),
  fc.record({ kind: fc.constant('transfer-leader' as const), to: nodeId }),
  fc.constant({ kind: 'members' as const }),
  fc.record({ kind: fc.constantFrom('host' as const, 'member' as const, 'tls-only' as const), data: bytes }),
  fc.constant({ kind: 'autopilot' as const }),
);
const view: fc.Arbitrary<LeaderClusterView> = fc.record({
  leader: nodeId,
  term,
  commit: index,
  lastIndex: index,
  membership,
  isReady: fc.boolean(),
  isChangePending: fc.boolean(),
  health: fc.array(
    fc.record({
      node: nodeId,
      match: index,
      silentMs: fc.option(u53, { nil: undefined }),
      isBehindLog: fc.boolean(),
    }),
    { maxLength: 4 },
  ),
});
const condition: fc.Arbitrary<AutopilotReport> = fc.record({
  pauseReason: someText,
  members: fc.array(
    fc.record({
      node: nodeId,
      unhealthyReason: someText,
      term: u53,
      stableMs: fc.option(u53, { nil: undefined }),
      sinceContactMs: u53,
    }),
    { maxLength: 4 },
  ),
});
const response: fc.Arbitrary<LeaderResponse> = fc.oneof(
  fc.record({ kind: fc.constant('changed' as const), index: u53 }),
  fc.record({ kind: fc.constant('appended' as const), index: u53, term: u53 }),
  fc.record({ kind: fc.constant('transferred' as const), to: nodeId, term: u53 }),
  fc.record({ kind: fc.constant('members' as const), view }),
  fc.record({ kind: fc.constantFrom('host' as const, 'tls-only' as const), data: bytes }),
  fc.record({ kind: fc.constant('autopilot' as const), view, condition }),
  fc.record({
    kind: fc.constant('refused' as const),
    reason: fc.constantFrom('no-leader' as const, 'quorum-lost' as const, 'transfer-failed' as const),
    text: someText,
  }),
);

const peerMessage: fc.Arbitrary<PeerMessage> = fc.oneof(
  fc.record({ kind: fc.constant('leader-request' as const), from: nodeId, id: u53, ask: request }),
  fc.record({ kind: fc.constant('leader-response' as const), id: u53, answer: response }),
  fc.record({
    kind: fc.constant('sealed' as const),
    from: nodeId,
    sequence: u53,
    about: fc.constantFrom(
      'propose' as const,
      'leader-request' as const,
      'proposed' as const,
      'leader-response' as const,
    ),
    id: u53,
    sealed: bytes,
  }),
  raftMessage.map((message): PeerMessage => ({ kind: 'raft', message })),
  fc.record({
    kind: fc.constant('propose' as const),
    from: nodeId,
    id: u53,
    transactions: fc.array(bytes, { maxLength: 5 }),
  }),
  fc.record({
    kind: fc.constant('proposed' as const),
    id: u53,
    outcome: fc.oneof(
      refused,
      fc.record({ kind: fc.constant('appended' as const), index: u53, term: u53, firstOrdinal: u53 }),
    ),
  }),
  fc.record({ kind: fc.constant('read-index' as const), from: nodeId, id: u53, term: u53.map(Term) }),
  fc.record({ kind: fc.constant('clock-request' as const), from: nodeId, id: u53 }),
  fc.record({ kind: fc.constant('clock' as const), from: nodeId, id: u53, wallMs: u53 }),
  fc.record({ kind: fc.constant('clock' as const), from: nodeId, id: u53, wallMs: u53, stepMs: u53 }),
  fc.record({ kind: fc.constant('report' as const), from: nodeId, report }),
  fc.record({ kind: fc.constant('rolled-back' as const), from: nodeId, term: u53, floor: u53 }),
  fc.record({ kind: fc.constant('outdated' as const), from: nodeId, needed: u53 }),
  fc.record({ kind: fc.constant('member-list' as const), from: nodeId, memberList }),
  fc.record({ kind: fc.constant('state-request' as const), from: nodeId, minIndex: index }),
  fc.record({ kind: fc.constant('state-offer' as const), from: nodeId, meta: fc.option(meta, { nil: undefined }) }),
  fc.record({
    kind: fc.constant('read-index-reply' as const),
    id: u53,
    outcome: fc.oneof(
      refused,
      fc.record({ kind: fc.constant('confirmed' as const), index: u53, timeMs: u53 }),
      fc.record({ kind: fc.constant('confirmed' as const), index: u53, timeMs: u53, stepMs: u53 }),
    ),
  }),
);

/** Returns the message of an `invalid-input` error from `decode`, if any. Rethrows other errors. */
function captureDecodeError(decode: () => unknown): string | undefined {
  try {
    decode();
    return undefined;
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'invalid-input') return error.message;
    throw error;
  }
}

const heartbeat = (from = 1, to = 2): PeerMessage => ({
  kind: 'raft',
  message: {
    type: 'heartbeat',
    from: NodeId(from),
    to: NodeId(to),
    term: Term(1),
    commit: LogIndex(0),
    readPosition: 0,
  },
});

function append(count: number, dataBytes: number): PeerMessage {
  const entries = Array.from(
    { length: count },
    (_, at): Entry => ({
      index: LogIndex(at + 1),
      term: Term(1),
      type: 'transactions',
      data: new Uint8Array(dataBytes).fill(at),
    }),
  );
  const prev = { prevIndex: LogIndex(0), prevTerm: Term(0), commit: LogIndex(0) };
  return { kind: 'raft', message: { type: 'append', from: NodeId(1), to: NodeId(2), term: Term(1), ...prev, entries } };
}

function listEntries(messages: readonly PeerMessage[]): readonly Entry[] {
  return messages.flatMap((one) => (one.kind === 'raft' && one.message.type === 'append' ? one.message.entries : []));
}

describe('frame validation', () => {
  test('throws only invalid-input for arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (garbage) => {
        for (const decode of [decodeMessages, decodeHello, decodeSnapshotChunk, decodeSnapshotRequest])
          captureDecodeError(() => decode(garbage));
        captureDecodeError(() => decodeMessages(Uint8Array.of(0x4d, 1, 0, 0, 0, ...garbage)));
      }),
    );
  });

  test('rejects truncated frames and trailing bytes', async () => {
    await fc.assert(
      fc.property(fc.array(peerMessage, { minLength: 1, maxLength: 3 }), fc.nat(), (messages, at) => {
        const frame = encodeMessages(messages);
        expect(captureDecodeError(() => decodeMessages(frame.subarray(0, at % frame.length)))).toMatch(
          /^(peer frame: ends within |membership change |membership context |memberList )/,
        );
        expect(captureDecodeError(() => decodeMessages(Buffer.concat([frame, Buffer.alloc(1)])))).toBe(
          'peer frame: has 1 bytes after its end',
        );
      }),
      { numRuns: 60 },
    );
  });

  test('rejects a mutated frame or decodes it to messages that round-trip', async () => {
    await fc.assert(
      fc.property(
        fc.array(peerMessage, { minLength: 1, maxLength: 3 }),
        fc.nat(),
        fc.integer({ min: 1, max: 255 }),
        (messages, at, flip) => {
          const frame = Uint8Array.from(encodeMessages(messages));
          frame[at % frame.length] = (frame[at % frame.length] ?? 0) ^ flip;
          let decoded: readonly PeerMessage[] = [];
          if (captureDecodeError(() => (decoded = decodeMessages(frame))) !== undefined) return;
          // Compare messages, not bytes, because the decoder skips unknown report fields.
          expect(decodeMessages(Uint8Array.from(encodeMessages(decoded)))).toEqual(decoded);
        },
      ),
    );
  });

  test.each([
    ['an unknown kind of frame', [0x4e], 'is not a frame of messages'],
    ['an unknown kind of message', [0x4d, 1, 0, 0, 0, 99], 'has a message of the unknown kind 99'],
    ['a message from a future version', [0x4d, 1, 0, 0, 0, 14], 'has a message of the unknown kind 14'],
    ['kind 0', [0x4d, 1, 0, 0, 0, 0], 'has a message of the unknown kind 0'],
    [
      'more messages than a frame may hold',
      [0x4d, 1, 16, 0, 0],
      `has ${frameMessagesMax + 1} messages, at most ${frameMessagesMax} are allowed`,
    ],
    [
      'an id above the safe integers',
      [0x4d, 1, 0, 0, 0, 37, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 32, 0],
      `id is above ${Number.MAX_SAFE_INTEGER}`,
    ],
    [
      'a flag other than 0 or 1',
      [0x4d, 1, 0, 0, 0, 33, ...Array.from({ length: 8 }, () => 0), 2],
      'refused must be 0 or 1, is 2',
    ],
    ['an unknown reason', [0x4d, 1, 0, 0, 0, 33, ...Array.from({ length: 8 }, () => 0), 1, 5], 'reason 5 is unknown'],
  ])('%s', (_name, frame, message) => {
    expect(captureDecodeError(() => decodeMessages(Uint8Array.from(frame)))).toBe(`peer frame: ${message}`);
  });

  test('rejects invalid UTF-8', () => {
    const frame = Uint8Array.from(encodeSnapshotRequest({ id: 'ab', offset: 0 }));
    frame[3] = 0xff;
    expect(captureDecodeError(() => decodeSnapshotRequest(frame))).toBe('peer frame: snapshot id is not valid UTF-8');
  });

  test('rejects corrupt, empty, oversized and out-of-range chunks', () => {
    const data = Uint8Array.of(1, 2, 3);
    const frame = Uint8Array.from(encodeSnapshotChunk({ offset: 5, total: 8, data }));
    expect(decodeSnapshotChunk(frame)).toEqual({ offset: 5, total: 8, data });
    const changed = Uint8Array.from(frame);
    changed[changed.length - 1] = 4;
    expect(captureDecodeError(() => decodeSnapshotChunk(changed))).toMatch(/chunk at 5 fails its checksum/);
    const roundTripError = (chunk: { offset: number; total: number; data: Uint8Array }): string | undefined =>
      captureDecodeError(() => decodeSnapshotChunk(encodeSnapshotChunk(chunk)));
    expect(roundTripError({ offset: 5, total: 7, data })).toMatch(/chunk at 5 ends past the snapshot's 7 bytes/);
    expect(roundTripError({ offset: 5, total: 8, data: new Uint8Array() })).toMatch(/chunk at 5 is empty/);
    const total = snapshotChunkBytesMax + 1;
    expect(roundTripError({ offset: 0, total, data: new Uint8Array(snapshotChunkBytesMax) })).toBeUndefined();
    expect(roundTripError({ offset: 0, total, data: new Uint8Array(snapshotChunkBytesMax + 1) })).toMatch(
      /at most 262144 are allowed/,
    );
  });
});

describe('encoder and decoder limits', () => {
  const proposal = (count: number): PeerMessage => ({
    kind: 'propose',
    from: NodeId(1),
    id: 1,
    transactions: Array.from({ length: count }, () => new Uint8Array(1)),
  });
  const snapshot = (id: string, voters: number): PeerMessage => ({
    kind: 'raft',
    message: {
      type: 'snapshot',
      from: NodeId(1),
      to: NodeId(2),
      term: Term(1),
      meta: {
        id,
        index: LogIndex(1),
        term: Term(1),
        membership: {
          voters: Array.from({ length: voters }, (_, at) => NodeId(at + 1)),
          votersOutgoing: [],
          learners: [],
          learnersNext: [],
          autoLeave: false,
        },
      },
    },
  });
  const buildReport = (digestBytes: number): PeerMessage => {
    const checkpoint = { index: 1, digest: new Uint8Array(digestBytes) };
    const numbers = {
      run: 5,
      sequence: 1,
      term: 1,
      lastIndex: 2,
      floor: 1,
      freeBytes: 3,
      stopBytes: 4,
      build: { supportedVersion: 2, program: '1' },
    };
    return { kind: 'report', from: NodeId(1), report: { ...numbers, disk: 'full', problems: [], checkpoint } };
  };
  const refusal = (text: string): PeerMessage => ({
    kind: 'leader-response',
    id: 1,
    answer: { kind: 'refused', reason: 'busy', text },
  });
  const expectRoundTrip = (messages: readonly PeerMessage[]): void =>
    expect(decodeMessages(encodeMessages(messages))).toEqual(messages);
  const expectRejected = (messages: readonly PeerMessage[]): void =>
    expect(() => encodeMessages(messages)).toThrow(LockstepError);

  test.each([
    ['messages', frameMessagesMax, (count: number) => Array.from({ length: count }, () => heartbeat())],
    ['entries', entriesPerAppendMax, (count: number) => [append(count, 0)]],
    ['transactions', transactionsPerProposalMax, (count: number) => [proposal(count)]],
    ['bytes of a refusal', leaderErrorMessageBytesMax, (count: number) => [refusal('x'.repeat(count))]],
    ['members', nodeIdsPerMemberListMax, (count: number) => [snapshot('s', count)]],
    ['bytes of a digest', stateDigestBytesMax, (count: number) => [buildReport(count)]],
    ['bytes of a snapshot id', encodedSnapshotIdBytesMax, (count: number) => [snapshot('x'.repeat(count), 1)]],
  ])('%s', (_name, max, messages) => {
    expectRoundTrip(messages(max));
    expectRejected(messages(max + 1));
  });

  test('bytes of a frame', () => {
    const overhead = encodeMessages([append(1, 0)]).length;
    expect(encodeMessages([append(1, frameBytesMax - overhead)])).toHaveLength(frameBytesMax);
    expectRejected([append(1, frameBytesMax - overhead + 1)]);
    expect(captureDecodeError(() => decodeMessages(new Uint8Array(frameBytesMax + 1)))).toMatch(
      /at most 8388608 are allowed/,
    );
  });

  test('bytes of a cluster id', () => {
    const hello = {
      clusterId: 'c'.repeat(encodedClusterIdBytesMax),
      node: 1,
      incarnation: 2,
      versionMin: 1,
      versionMax: 3,
    };
    expect(decodeHello(encodeHello(hello))).toEqual(hello);
    expect(() => encodeHello({ ...hello, clusterId: `${hello.clusterId}c` })).toThrow(LockstepError);
  });

  test('throws on non-contiguous entries', () => {
    const message = append(2, 1);
    const second = listEntries([message])[1] ?? expect.unreachable();
    const gapped: PeerMessage = {
      kind: 'raft',
      message: {
        ...(message.kind === 'raft' && message.message.type === 'append' ? message.message : expect.unreachable()),
        entries: [second],
      },
    };
    expect(() => encodeMessages([gapped])).toThrow(/entry 2 sent in the place of 1/);
  });
});

describe('a frame', () => {
  test('round-trips', async () => {
    await fc.assert(
      fc.property(fc.array(peerMessage, { maxLength: 6 }), (messages) => {
        const frame = encodeMessages(messages);
        expect(decodeMessages(frame)).toEqual(messages);
        expect(messages.reduce((sum, message) => sum + getEncodedSize(message), 5)).toBe(frame.length);
      }),
    );
  });

  test('is split only at the size limits, preserving order', () => {
    const half = append(1, Math.floor(frameBytesMax / 2));
    const tooLarge: number[] = [];
    const frames = packFrames([half, heartbeat(), half, append(1, frameBytesMax), heartbeat()], (_message, size) =>
      tooLarge.push(size),
    );
    expect(frames.map(({ messages }) => decodeMessages(encodeMessages(messages)).length)).toEqual([2, 2]);
    expect(tooLarge).toHaveLength(1);
    const many = Array.from({ length: frameMessagesMax + 1 }, () => heartbeat());
    expect(packFrames(many, () => undefined).map(({ messages }) => messages.length)).toEqual([frameMessagesMax, 1]);
    for (const { messages, bytes } of frames) expect(encodeMessages(messages).length).toBe(bytes);
    expect(packFrames([], () => undefined)).toEqual([]);
  });

  test('shares its buffer with large entries only', () => {
    const sharesBuffer = (messages: readonly PeerMessage[]): boolean => {
      const frame = encodeMessages(messages);
      return listEntries(decodeMessages(frame)).every(({ data }) => data.buffer === frame.buffer);
    };
    expect(sharesBuffer([append(3, 5000)])).toBe(true);
    expect(sharesBuffer([append(3, 100)])).toBe(true);
    expect(sharesBuffer([append(3, 100), append(1, 5000)])).toBe(false);
    const frame = encodeMessages([append(3, 100), append(1, 5000)]);
    const small = listEntries(decodeMessages(frame)).slice(0, 3);
    expect(new Set(small.map(({ data }) => data.buffer)).size).toBe(1);
    expect(small.map(({ data }) => data)).toEqual([0, 1, 2].map((at) => new Uint8Array(100).fill(at)));
  });

  test('is denied if the sender or recipient is wrong', () => {
    const link = { from: NodeId(1), to: NodeId(2) };
    requireMessagesMatchConnection(
      [heartbeat(), { kind: 'proposed', id: 1, outcome: { kind: 'refused', reason: 'busy' } }],
      link,
    );
    expect(() => requireMessagesMatchConnection([heartbeat(3)], link)).toThrow(
      'node 1 sent a message in the name of node 3',
    );
    expect(() => requireMessagesMatchConnection([heartbeat(1, 3)], link)).toThrow(
      'node 1 sent a message for node 3 to node 2',
    );
    for (const kind of ['propose', 'read-index', 'leader-request'] as const) {
      const message = {
        kind,
        from: NodeId(3),
        id: 1,
        term: Term(1),
        transactions: [],
        ask: { kind: 'members' } as const,
      };
      expect(() => requireMessagesMatchConnection([message], link)).toThrow('in the name of node 3');
    }
  });
});

test('maps a snapshot read to a chunk, end or gone', () => {
  const data = Uint8Array.of(1);
  expect(toSnapshotChunk(3, { data, total: 9 })).toEqual({ offset: 3, total: 9, data });
  expect(toSnapshotChunk(9, { data: new Uint8Array(), total: 9 })).toBe('end');
  expect(toSnapshotChunk(0, { data: new Uint8Array(), total: 0 })).toBe('end');
  expect(toSnapshotChunk(10, { data, total: 9 })).toBe('gone');
  expect(toSnapshotChunk(3, { data: new Uint8Array(), total: 9 })).toBe('gone');
  expect(toSnapshotChunk(3, undefined)).toBe('gone');
});
