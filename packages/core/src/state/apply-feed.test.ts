import { LogIndex, NodeId, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import { EntryApplier } from './apply-feed.ts';
import { logReplayReadBytesMax } from '../limits.ts';
import { createEmptyMemoryLogImage, MemoryLog } from '../log/memory-log.fixture.ts';
import type { StateMachine } from '../port.ts';
import type { Entry, SnapshotMeta } from '../raft/types.ts';

const membership = { voters: [NodeId(1)], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
const snapshot: SnapshotMeta = { id: '', index: LogIndex(0), term: Term(0), membership };
const entry = (index: number): Entry => ({
  index: LogIndex(index),
  term: Term(1),
  type: 'transactions',
  data: Buffer.of(index),
});

/**
 * Creates an `EntryApplier` over `entries`, with a state machine that accepts and records entries only while `isOpen`
 * is true.
 */
function createFeed(entries: readonly Entry[]) {
  const applied: number[] = [];
  const taker = { isOpen: true, entriesPerStep: Infinity };
  const turns: (() => void)[] = [];
  const store = new MemoryLog(createEmptyMemoryLogImage(membership), { schedule: (work) => work() });
  store.write(
    [{ sequence: 1, hardState: undefined, truncateFrom: undefined, entries, snapshot: undefined, mustSync: true }],
    () => undefined,
  );
  const machine: Pick<StateMachine, 'appliedIndex' | 'apply' | 'control'> = {
    appliedIndex: () => LogIndex(0),
    control: () => undefined,
    apply: (next) => {
      if (!taker.isOpen) return false;
      applied.push(...next.slice(0, taker.entriesPerStep).map(({ index }) => index));
      return next.length <= taker.entriesPerStep || { appliedCount: taker.entriesPerStep };
    },
  };
  const feed = new EntryApplier({
    store,
    machine: machine as StateMachine,
    stored: { snapshot, termRuns: [] },
    applied: LogIndex(0),
    known: LogIndex(0),
    enter: (run) => (taker.entriesPerStep === Infinity ? run() : void turns.push(run)),
    onApplied: () => undefined,
  });
  return { feed, applied, taker, turns };
}

test('applies nothing while paused, even after resume()', () => {
  const entries = [entry(1), entry(2)];
  const { feed, applied } = createFeed(entries);
  feed.pause();
  feed.committed(entries, []);
  feed.resume();
  expect(applied).toEqual([]);
  feed.unpause();
  expect(applied).toEqual([1, 2]);
});

test('retries refused entries after resume()', () => {
  const entries = [entry(1), entry(2)];
  const { feed, applied, taker } = createFeed(entries);
  taker.isOpen = false;
  feed.committed(entries, []);
  taker.isOpen = true;
  feed.unpause();
  expect(applied).toEqual([]);
  feed.resume();
  expect(applied).toEqual([1, 2]);
});

test('resumes after a state that refused entries is replaced', () => {
  const entries = [entry(1), entry(2), entry(3)];
  const { feed, applied, taker } = createFeed(entries);
  taker.isOpen = false;
  feed.committed(entries.slice(0, 2), []);
  feed.pause();
  taker.isOpen = true;
  feed.replaced(LogIndex(2));
  feed.unpause();
  feed.committed(entries.slice(2), []);
  expect(applied).toEqual([3]);
});

test('offers nothing until the next turn after the state machine yields', () => {
  const entries = [entry(1), entry(2), entry(3)];
  const { feed, applied, taker, turns } = createFeed(entries);
  taker.entriesPerStep = 1;
  feed.committed(entries.slice(0, 2), []);
  feed.committed(entries.slice(2), []);
  feed.resume();
  expect([applied, feed.applied, turns.length]).toEqual([[1], 1, 1]);
  for (const run of turns) run();
  expect([applied, feed.applied]).toEqual([[1, 2, 3], 3]);
});

test.each([
  ['keeps entries that are committed during a yield in memory', 1, 3],
  ['reads a large backlog from the log instead', logReplayReadBytesMax, 2],
])('%s', (_, bytes, appliedInNextTurn) => {
  const entries = [entry(1), entry(2), { ...entry(3), data: Buffer.alloc(bytes) }];
  const { feed, applied, taker, turns } = createFeed(entries);
  taker.entriesPerStep = 1;
  feed.committed(entries.slice(0, 2), []);
  feed.committed(entries.slice(2), []);
  taker.entriesPerStep = 2;
  turns.shift()?.();
  expect(feed.applied).toBe(appliedInNextTurn);
  for (const run of turns) run();
  expect(applied).toEqual([1, 2, 3]);
});
