import { LogIndex, Term } from '@lockstep/contract/ids';
import { expect, test } from 'vitest';
import type { TransactionResult } from './apply-transaction.ts';
import { PendingWrites, type WriteOutcome, cachedApplyResultsMax } from './pending-writes.ts';

const applied: TransactionResult = { kind: 'applied', results: [{ version: 1 }] };
const position = (index: number, term: number, ordinal = 0) => ({ index: LogIndex(index), term: Term(term), ordinal });
const newPendingWrites = () => new PendingWrites(LogIndex(0));

function collectOutcomes(start: (done: (recorded: WriteOutcome) => void) => void): WriteOutcome[] {
  const seen: WriteOutcome[] = [];
  start((recorded) => seen.push(recorded));
  return seen;
}

test('resolves a write with the result at its ordinal when its entry is applied', () => {
  const pendingWrites = newPendingWrites();
  const seen = collectOutcomes((done) => pendingWrites.wait(position(1, 1, 1), done));
  expect(seen).toEqual([]);
  pendingWrites.entryApplied(LogIndex(1), Term(1), [
    { kind: 'conflict', expect: { kind: 'token-alive', tokenId: 't' } },
    applied,
  ]);
  expect(seen).toEqual([applied]);
});

test('reports not-appended if another entry is committed at the index', () => {
  const pendingWrites = newPendingWrites();
  const seen = collectOutcomes((done) => pendingWrites.wait(position(1, 1), done));
  pendingWrites.entryApplied(LogIndex(1), Term(2), [applied]);
  expect(seen[0]?.kind).toBe('not-appended');
});

test('reports an unknown outcome if a snapshot covers the index', () => {
  const pendingWrites = newPendingWrites();
  const seen = collectOutcomes((done) => pendingWrites.wait(position(5, 1), done));
  pendingWrites.snapshotInstalled(LogIndex(9));
  expect(seen[0]?.kind).toBe('unknown');
});

test('finds the result if the leader’s response arrives after apply', () => {
  const pendingWrites = newPendingWrites();
  pendingWrites.entryApplied(LogIndex(1), Term(1), [applied]);
  expect(collectOutcomes((done) => pendingWrites.wait(position(1, 1), done))).toEqual([applied]);
});

test.each([
  { after: cachedApplyResultsMax - 1, kind: 'applied' },
  { after: cachedApplyResultsMax, kind: 'unknown' },
])('a wait that starts $after entries late reports $kind', ({ after, kind }) => {
  const pendingWrites = newPendingWrites();
  for (let index = 1; index <= 1 + after; index++) pendingWrites.entryApplied(LogIndex(index), Term(1), [applied]);
  expect(collectOutcomes((done) => pendingWrites.wait(position(1, 1), done))[0]?.kind).toBe(kind);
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

test('matches a control entry by both index and term', () => {
  const pendingWrites = newPendingWrites();
  const seen: boolean[] = [];
  pendingWrites.whenControl(LogIndex(2), Term(1), (isOurs) => seen.push(isOurs));
  pendingWrites.committed(LogIndex(1), Term(1));
  expect(seen).toEqual([]);
  pendingWrites.committed(LogIndex(2), Term(2));
  expect(seen).toEqual([false]);
});
