import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { RedundantHeartbeatFilter, consecutiveSkippedHeartbeatsMax } from './heartbeat-filter.ts';
import type { Message } from '../raft/types.ts';

const n1 = NodeId(1);
const n2 = NodeId(2);
const n3 = NodeId(3);
const toPeer = { from: n1, to: n2, term: Term(3) };
const toLeader = { from: n2, to: n1, term: Term(3) };
const noHints = { hintIndex: LogIndex(0), hintTerm: Term(0) };
const at = { prevIndex: LogIndex(0), prevTerm: Term(0), commit: LogIndex(0) };

function entries(term = 3): Message {
  const entry = { index: LogIndex(1), term: Term(term), type: 'noop', data: new Uint8Array(0) } as const;
  return { ...toPeer, term: Term(term), type: 'append', ...at, entries: [entry] };
}

function heartbeat(readPosition = 0, term = 3): Message {
  return { ...toPeer, term: Term(term), type: 'heartbeat', commit: LogIndex(0), readPosition };
}

function appendReply(index: number, options: { rejected?: boolean; term?: number } = {}): Message {
  const { rejected = false, term = 3 } = options;
  return { ...toLeader, term: Term(term), type: 'append-reply', index: LogIndex(index), rejected, ...noHints };
}

function heartbeatReply(readPosition: number): Message {
  return { ...toLeader, type: 'heartbeat-reply', readPosition };
}

/** Returns a filter whose peer has already acknowledged one heartbeat and some entries. */
function createActiveFilter(): RedundantHeartbeatFilter {
  const filter = new RedundantHeartbeatFilter();
  filter.shouldSend(n2, heartbeat());
  filter.recordReceived(n2, heartbeatReply(0));
  filter.shouldSend(n2, entries());
  filter.recordReceived(n2, appendReply(1));
  return filter;
}

test('suppresses one heartbeat after the peer acknowledges entries', () => {
  const filter = createActiveFilter();
  expect(filter.shouldSend(n2, heartbeat())).toBe(false);
  expect(filter.shouldSend(n2, heartbeat())).toBe(true);
});

const requiredCases: readonly (readonly [when: string, quiet: (filter: RedundantHeartbeatFilter) => Message])[] = [
  ['with a new read position', () => heartbeat(1)],
  ['in another term', () => heartbeat(0, 4)],
  [
    'after a disconnect',
    (filter) => {
      filter.disconnected(n2);
      return heartbeat();
    },
  ],
];
test.each(requiredCases)('a heartbeat %s is sent', (_when, prepare) => {
  const filter = createActiveFilter();
  expect(filter.shouldSend(n2, prepare(filter))).toBe(true);
});

test('a heartbeat to another peer is sent', () => {
  expect(createActiveFilter().shouldSend(n3, heartbeat())).toBe(true);
});

const unanswered: readonly (readonly [what: string, reply: Message | undefined])[] = [
  ['nothing', undefined],
  ['a rejection', appendReply(2, { rejected: true })],
  ['a stale acknowledgement', appendReply(1)],
  ['an acknowledgement of another term', appendReply(2, { term: 2 })],
];
test.each(unanswered)('sends a heartbeat to a peer that responds with %s', (_what, reply) => {
  const filter = createActiveFilter();
  expect(filter.shouldSend(n2, heartbeat())).toBe(false);
  filter.shouldSend(n2, entries());
  if (reply !== undefined) filter.recordReceived(n2, reply);
  expect(filter.shouldSend(n2, heartbeat())).toBe(true);
});

test('limits consecutive suppressed heartbeats', () => {
  const filter = createActiveFilter();
  const sent = Array.from({ length: consecutiveSkippedHeartbeatsMax + 2 }, (_, round) => {
    const isSent = filter.shouldSend(n2, heartbeat());
    filter.shouldSend(n2, entries());
    filter.recordReceived(n2, appendReply(round + 2));
    return isSent;
  });
  expect(sent).toEqual([...Array.from({ length: consecutiveSkippedHeartbeatsMax }, () => false), true, false]);
});

test('passes all other message types', () => {
  const filter = createActiveFilter();
  for (const message of [entries(), appendReply(9), heartbeatReply(4)])
    expect(filter.shouldSend(n2, message)).toBe(true);
});
