import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { PeerOutbox } from './outbox.ts';
import type { PeerMessage, PeerTransport } from '../peers/peers.ts';
import type { Entry, Message } from '../raft/types.ts';

const n1 = NodeId(1);
const n2 = NodeId(2);
const n3 = NodeId(3);

function raft(message: Message): PeerMessage {
  return { kind: 'raft', message };
}

function entry(index: number): Entry {
  return { index: LogIndex(index), term: Term(1), type: 'transactions', data: new Uint8Array(1) };
}

/** Builds an append from node 1 to node 2. */
function append(options: { prev: number; commit: number; entries?: readonly Entry[]; term?: number }): PeerMessage {
  const { prev, commit, entries = [], term = 1 } = options;
  const position = { prevIndex: LogIndex(prev), prevTerm: Term(1), commit: LogIndex(commit) };
  return raft({ type: 'append', from: n1, to: n2, term: Term(term), ...position, entries });
}

function reply(index: number, options: { rejected?: boolean; term?: number } = {}): PeerMessage {
  const { rejected = false, term = 1 } = options;
  const hints = { hintIndex: LogIndex(0), hintTerm: Term(0) };
  return raft({ type: 'append-reply', from: n1, to: n2, term: Term(term), index: LogIndex(index), rejected, ...hints });
}

const readIndex: PeerMessage = { kind: 'read-index', from: n1, id: 7, term: Term(1) };

function stubPeers(send: PeerTransport['send']): PeerTransport {
  return { send, setPeers: () => undefined, close: () => Promise.resolve() };
}

/** Queues messages for node 2, flushes, and returns the messages that were sent. */
function addAndFlush(
  outbox: PeerOutbox,
  messages: readonly PeerMessage[],
  what: 'urgent' | 'all' = 'urgent',
): readonly PeerMessage[] {
  for (const message of messages) outbox.add(n2, message);
  const sent: PeerMessage[] = [];
  outbox.flush(
    stubPeers((_to, batch) => sent.push(...batch)),
    what,
  );
  return sent;
}

const retainedCases: readonly (readonly [why: string, messages: readonly PeerMessage[]])[] = [
  ['entries', [append({ prev: 3, commit: 2, entries: [entry(4)] }), append({ prev: 4, commit: 3 })]],
  [
    'an append at a different index',
    [append({ prev: 3, commit: 2 }), append({ prev: 4, commit: 2, entries: [entry(5)] })],
  ],
  ['a later commit index', [append({ prev: 3, commit: 3 }), append({ prev: 3, commit: 2, entries: [entry(4)] })]],
  ['an append of another term', [append({ prev: 3, commit: 2 }), append({ prev: 3, commit: 2, term: 2 })]],
  ['a rejection', [reply(3, { rejected: true }), reply(4)]],
  ['an acknowledgement before a rejection', [reply(3), reply(4, { rejected: true })]],
  ['a later acknowledgement', [reply(4), reply(3)]],
  ['non-adjacent appends', [append({ prev: 3, commit: 2 }), readIndex, append({ prev: 3, commit: 3 })]],
];
test.each(retainedCases)('does not coalesce %s', (_why, messages) => {
  expect(addAndFlush(new PeerOutbox(), messages)).toEqual(messages);
});

test('drops a commit update if the next append carries it', () => {
  const entries = append({ prev: 3, commit: 3, entries: [entry(4)] });
  expect(addAndFlush(new PeerOutbox(), [append({ prev: 3, commit: 2 }), entries])).toEqual([entries]);
});

test('sends only the last of several acknowledgements', () => {
  expect(addAndFlush(new PeerOutbox(), [reply(3), reply(4), reply(6)])).toEqual([reply(6)]);
});

test('piggybacks a duplicate acknowledgement on the next frame', () => {
  const outbox = new PeerOutbox();
  expect(addAndFlush(outbox, [reply(3)])).toEqual([reply(3)]);
  expect(addAndFlush(outbox, [reply(3)])).toEqual([]);
  expect(addAndFlush(outbox, [readIndex])).toEqual([readIndex, reply(3)]);
  expect(addAndFlush(outbox, [readIndex])).toEqual([readIndex]);
});

test('sends a deferred acknowledgement at the next tick', () => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [reply(3)]);
  expect(addAndFlush(outbox, [reply(3)])).toEqual([]);
  expect(addAndFlush(outbox, [], 'all')).toEqual([reply(3)]);
  expect(addAndFlush(outbox, [], 'all')).toEqual([]);
});

test('drops a deferred acknowledgement when a later one is sent', () => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [reply(3)]);
  expect(addAndFlush(outbox, [reply(3), reply(4)])).toEqual([reply(4)]);
  expect(addAndFlush(outbox, [], 'all')).toEqual([]);
});

test.each([
  ['in another term', (outbox: PeerOutbox) => addAndFlush(outbox, [reply(3, { term: 2 })]), [reply(3, { term: 2 })]],
  [
    'after a rejection',
    (outbox: PeerOutbox) => [
      ...addAndFlush(outbox, [reply(9, { rejected: true })]),
      ...addAndFlush(outbox, [reply(3)]),
    ],
    [reply(9, { rejected: true }), reply(3)],
  ],
  [
    'after a disconnect',
    (outbox: PeerOutbox) => {
      outbox.disconnected(n2);
      return addAndFlush(outbox, [reply(3)]);
    },
    [reply(3)],
  ],
] as const)('does not defer an acknowledgement %s', (_when, act, sent) => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [reply(3)]);
  expect(act(outbox)).toEqual(sent);
});

test('keeps a separate queue per peer', () => {
  const outbox = new PeerOutbox();
  outbox.add(n2, append({ prev: 3, commit: 2 }));
  outbox.add(n3, append({ prev: 3, commit: 3 }));
  const sent = new Map<NodeId, readonly PeerMessage[]>();
  outbox.flush(
    stubPeers((to, messages) => sent.set(to, messages)),
    'urgent',
  );
  expect(sent).toEqual(
    new Map([
      [n2, [append({ prev: 3, commit: 2 })]],
      [n3, [append({ prev: 3, commit: 3 })]],
    ]),
  );
});

const entries = append({ prev: 3, commit: 3, entries: [entry(4)] });
const committed = append({ prev: 4, commit: 4 });

function proposed(index: number): PeerMessage {
  return { kind: 'proposed', id: 1, outcome: { kind: 'appended', index, term: 1, firstOrdinal: 0 } };
}

function confirmed(index: number): PeerMessage {
  return { kind: 'read-index-reply', id: 1, outcome: { kind: 'confirmed', index, timeMs: 1 } };
}

test('defers a commit update that the peer is not waiting for', () => {
  const outbox = new PeerOutbox();
  expect(addAndFlush(outbox, [entries])).toEqual([entries]);
  expect(addAndFlush(outbox, [committed])).toEqual([]);
  expect(addAndFlush(outbox, [readIndex])).toEqual([readIndex, committed]);
  expect(addAndFlush(outbox, [readIndex], 'all')).toEqual([readIndex]);
});

test('sends only the last deferred commit update at the next tick', () => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [append({ prev: 3, commit: 2, entries: [entry(4)] })]);
  expect(addAndFlush(outbox, [append({ prev: 4, commit: 3 }), committed])).toEqual([]);
  expect(addAndFlush(outbox, [], 'all')).toEqual([committed]);
  expect(addAndFlush(outbox, [], 'all')).toEqual([]);
});

test('drops a deferred commit update if an append carries it', () => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [entries]);
  expect(addAndFlush(outbox, [committed])).toEqual([]);
  const next = append({ prev: 4, commit: 4, entries: [entry(5)] });
  expect(addAndFlush(outbox, [next], 'all')).toEqual([next]);
  expect(addAndFlush(outbox, [], 'all')).toEqual([]);
});

test.each([
  ['its own proposal', proposed(4)],
  ['a read index', confirmed(4)],
])('sends a commit update immediately to a peer waiting for %s', (_what, response) => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [entries]);
  expect(addAndFlush(outbox, [response])).toEqual([response]);
  expect(addAndFlush(outbox, [committed])).toEqual([committed]);
  const after = append({ prev: 4, commit: 5 });
  expect(addAndFlush(outbox, [after])).toEqual([]);
});

test('sends commit updates immediately up to the last awaited index', () => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [append({ prev: 3, commit: 3, entries: [entry(4), entry(5)] })]);
  addAndFlush(outbox, [proposed(4)]);
  addAndFlush(outbox, [proposed(5)]);
  for (const commit of [4, 5]) {
    const commitUpdate = append({ prev: 5, commit });
    expect(addAndFlush(outbox, [commitUpdate])).toEqual([commitUpdate]);
  }
  expect(addAndFlush(outbox, [append({ prev: 5, commit: 6 })])).toEqual([]);
});

test('piggybacks a deferred commit update on a read response', () => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [entries]);
  addAndFlush(outbox, [committed]);
  expect(addAndFlush(outbox, [confirmed(4)])).toEqual([confirmed(4), committed]);
  expect(addAndFlush(outbox, [append({ prev: 4, commit: 5 })])).toEqual([]);
});

test.each([
  ['that probes the follower’s log', (): PeerMessage => append({ prev: 4, commit: 3 })],
  ['that does not follow the last entry sent', () => append({ prev: 3, commit: 4 })],
  ['of another term', () => append({ prev: 4, commit: 4, term: 2 })],
])('immediately sends an empty append %s', (_which, buildMessage) => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [entries]);
  expect(addAndFlush(outbox, [buildMessage()])).toEqual([buildMessage()]);
});

test('sends a commit update immediately after a reconnect', () => {
  const outbox = new PeerOutbox();
  addAndFlush(outbox, [entries]);
  addAndFlush(outbox, [append({ prev: 4, commit: 4 })]);
  outbox.disconnected(n2);
  expect(addAndFlush(outbox, [], 'all')).toEqual([]);
  const after = append({ prev: 4, commit: 5 });
  expect(addAndFlush(outbox, [after])).toEqual([after]);
});
