import { LogIndex, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import type { TransactionResult } from './apply-transaction.ts';
import { recentEntriesMax } from '../limits.ts';
import { PendingWrites, type Recorded } from './pending-writes.ts';

const applied: TransactionResult = { kind: 'applied', results: [{ version: 1 }] };
const place = (index: number, term: number, ordinal = 0) => ({ index: LogIndex(index), term: Term(term), ordinal });
const newPendingWrites = () => new PendingWrites(LogIndex(0));

function outcomeOf(start: (done: (recorded: Recorded) => void) => void): Recorded[] {
  const seen: Recorded[] = [];
  start((recorded) => seen.push(recorded));
  return seen;
}

test('a write is answered with its own result, by ordinal, when its entry is applied', () => {
  const pendingWrites = newPendingWrites();
  const seen = outcomeOf((done) => pendingWrites.wait(place(1, 1, 1), done));
  expect(seen).toEqual([]);
  pendingWrites.entryApplied(LogIndex(1), Term(1), [
    { kind: 'conflict', expect: { kind: 'token-alive', tokenId: 't' } },
    applied,
  ]);
  expect(seen).toEqual([applied]);
});

test('another entry at its place means that it was not applied', () => {
  const pendingWrites = newPendingWrites();
  const seen = outcomeOf((done) => pendingWrites.wait(place(1, 1), done));
  pendingWrites.entryApplied(LogIndex(1), Term(2), [applied]);
  expect(seen[0]?.kind).toBe('not-appended');
});

test('a snapshot that passes its place makes the outcome unknown', () => {
  const pendingWrites = newPendingWrites();
  const seen = outcomeOf((done) => pendingWrites.wait(place(5, 1), done));
  pendingWrites.snapshotInstalled(LogIndex(9));
  expect(seen[0]?.kind).toBe('unknown');
});

test('an answer that comes after the apply still finds the result', () => {
  const pendingWrites = newPendingWrites();
  pendingWrites.entryApplied(LogIndex(1), Term(1), [applied]);
  expect(outcomeOf((done) => pendingWrites.wait(place(1, 1), done))).toEqual([applied]);
});

test.each([
  { after: recentEntriesMax - 1, kind: 'applied' },
  { after: recentEntriesMax, kind: 'unknown' },
])('after $after further entries a late answer is $kind', ({ after, kind }) => {
  const pendingWrites = newPendingWrites();
  for (let index = 1; index <= 1 + after; index++) pendingWrites.entryApplied(LogIndex(index), Term(1), [applied]);
  expect(outcomeOf((done) => pendingWrites.wait(place(1, 1), done))[0]?.kind).toBe(kind);
});

test('readers are released in order of index, each once', () => {
  const pendingWrites = newPendingWrites();
  const released: number[] = [];
  for (const index of [3, 1, 2, 3, 0]) pendingWrites.whenApplied(LogIndex(index), () => released.push(index));
  expect(released).toEqual([0]);
  pendingWrites.entryApplied(LogIndex(1), Term(1), []);
  pendingWrites.entryApplied(LogIndex(2), Term(1), []);
  expect(released).toEqual([0, 1, 2]);
  pendingWrites.snapshotInstalled(LogIndex(7));
  expect(released).toEqual([0, 1, 2, 3, 3]);
});

test('a control entry is ours only at its index and term', () => {
  const pendingWrites = newPendingWrites();
  const seen: boolean[] = [];
  pendingWrites.whenControl(LogIndex(2), Term(1), (isOurs) => seen.push(isOurs));
  pendingWrites.committed(LogIndex(1), Term(1));
  expect(seen).toEqual([]);
  pendingWrites.committed(LogIndex(2), Term(2));
  expect(seen).toEqual([false]);
});
