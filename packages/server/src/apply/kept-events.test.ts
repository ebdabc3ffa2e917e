import { MemoryState } from '@lockstep/contract/memory-state';
import { expect, test } from 'vitest';
import type { EventRecord } from './facts.generated.ts';
import { blockAfter, type EventPosition, keepEvents, readBlocks } from './kept-events.ts';

const happened = (path: string): EventRecord => ({
  type: 'kv-v2/data-write',
  mountPath: 'secret/',
  accessor: 'kv_1',
  path,
  dataPath: '',
  metadata: [],
  fromResult: [],
});

const never = { restoredIndex: 0, restoredMs: 0 };

/** Builds an event history from a map of log index to event count. */
function kept(counts: { readonly [index: number]: number }, bytesMax?: number): MemoryState {
  const state = new MemoryState();
  for (const [index, count] of Object.entries(counts)) {
    const events = Array.from({ length: count }, (_, at) => happened(`${index}/${at + 1}`));
    state.transact(Number(index), (writable) =>
      keepEvents(writable, { index: Number(index), timeMs: 1, events }, never, bytesMax),
    );
  }
  return state;
}

const after = (state: MemoryState, index: number, count: number): number | undefined =>
  blockAfter(state.readable, { index, count }, never)?.index;

test('finds the next event after any position', () => {
  const state = kept({ 3: 2, 7: 1, 8: 0, 20: 3 });
  const found = [
    [0, 0],
    [3, 1],
    [3, 2],
    [5, 0],
    [7, 1],
    [20, 2],
    [20, 3],
    [21, 0],
  ].map(([index = 0, count = 0]) => after(state, index, count));
  expect(found).toEqual([3, 3, 7, 7, 20, 20, undefined, undefined]);
  expect(blockAfter(new MemoryState().readable, { index: 4, count: 0 }, never)).toBeUndefined();
});

test('drops the oldest events at the size limit and reports where to resume', async () => {
  const counts = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [at + 1, 2]));
  const state = kept(counts, 1_000);
  const { first, next, bytes, droppedIndex, droppedCount } = readBlocks(state.readable, never);
  expect([next, bytes <= 1_000, next - first > 5, droppedCount]).toEqual([100, true, true, 2]);
  expect(await state.readable.keys({ prefix: 'block/', limit: 200 })).toHaveLength(next - first);
  const place: EventPosition = { index: droppedIndex, count: droppedCount };
  expect(blockAfter(state.readable, place, never)?.index).toBe(droppedIndex + 1);
  expect(() => blockAfter(state.readable, { ...place, count: 1 }, never)).toThrow(`resume after ${droppedIndex}-2`);
});

test('retains the newest entry even if it exceeds the size limit', () => {
  const state = kept({ 1: 1, 2: 50 }, 1_000);
  expect([readBlocks(state.readable, never).first, after(state, 1, 1)]).toEqual([1, 2]);
});

test.each([50, 2_000])('events of a restored snapshot are not served, before or after a new event at %i', (index) => {
  const state = kept({ 899: 1, 900: 1, 901: 1 }, 150);
  const restore = { restoredIndex: 40, restoredMs: 7 };
  const next = (from: number): unknown => blockAfter(state.readable, { index: from, count: 0 }, restore)?.index;
  expect(next(41)).toBeUndefined();
  state.transact(index, (writable) =>
    keepEvents(writable, { index, timeMs: 8, events: [happened('a')] }, restore, 150),
  );
  expect([next(40), next(index + 1)]).toEqual([index, undefined]);
  expect(() => next(39)).toThrow('resume after 40-0');
});
