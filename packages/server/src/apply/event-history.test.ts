import { MemoryState } from '@lockstep/contract/memory-state';
import { expect, test } from 'vitest';
import type { EventRecord } from './facts.generated.ts';
import {
  findEventBlockAfter,
  formatEventPosition,
  type EventPosition,
  appendEvents,
  readEventHistoryBounds,
} from './event-history.ts';

const createEvent = (path: string): EventRecord => ({
  type: 'kv-v2/data-write',
  mountPath: 'secret/',
  accessor: 'kv_1',
  path,
  dataPath: '',
  metadata: [],
  fromResult: [],
  namespace: '',
});

const noRestore = { restoredIndex: 0, restoredMs: 0, rollback: { epochs: [] } };

/** Builds an event history from a map of log index to event count. */
function createHistory(counts: { readonly [index: number]: number }, bytesMax?: number): MemoryState {
  const state = new MemoryState();
  for (const [index, count] of Object.entries(counts)) {
    const events = Array.from({ length: count }, (_, at) => createEvent(`${index}/${at + 1}`));
    state.transact(Number(index), (writable) =>
      appendEvents(writable, { index: Number(index), timeMs: 1, events }, noRestore, bytesMax),
    );
  }
  return state;
}

const after = (state: MemoryState, index: number, count: number): number | undefined =>
  findEventBlockAfter(state.readable, { index, count }, noRestore)?.index;

test('finds the next event after any position', () => {
  const state = createHistory({ 3: 2, 7: 1, 8: 0, 20: 3 });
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
  expect(findEventBlockAfter(new MemoryState().readable, { index: 4, count: 0 }, noRestore)).toBeUndefined();
});

test('drops the oldest events at the size limit and reports where to resume', async () => {
  const counts = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [at + 1, 2]));
  const state = createHistory(counts, 1_000);
  const { first, next, bytes, droppedIndex, droppedCount } = readEventHistoryBounds(state.readable, noRestore);
  expect([next, bytes <= 1_000, next - first > 5, droppedCount]).toEqual([100, true, true, 2]);
  expect(await state.readable.keys({ prefix: 'block/', limit: 200 })).toHaveLength(next - first);
  const position: EventPosition = { index: droppedIndex, count: droppedCount };
  expect(findEventBlockAfter(state.readable, position, noRestore)?.index).toBe(droppedIndex + 1);
  expect(() => findEventBlockAfter(state.readable, { ...position, count: 1 }, noRestore)).toThrow(
    `resume after ${droppedIndex}-2`,
  );
});

test('retains the newest entry even if it exceeds the size limit', () => {
  const state = createHistory({ 1: 1, 2: 50 }, 1_000);
  expect([readEventHistoryBounds(state.readable, noRestore).first, after(state, 1, 1)]).toEqual([1, 2]);
});

test.each([50, 2_000])('events of a restored snapshot are not served, before or after a new event at %i', (index) => {
  const state = createHistory({ 899: 1, 900: 1, 901: 1 }, 150);
  const restore = { ...noRestore, restoredIndex: 40, restoredMs: 7 };
  const next = (from: number): unknown =>
    findEventBlockAfter(state.readable, { index: from, count: 0 }, restore)?.index;
  expect(next(41)).toBeUndefined();
  state.transact(index, (writable) =>
    appendEvents(writable, { index, timeMs: 8, events: [createEvent('a')] }, restore, 150),
  );
  expect([next(40), next(index + 1)]).toEqual([index, undefined]);
  expect(() => next(39)).toThrow('resume after 40-0');
});

test('an event ID names the epoch that wrote its entry, and does not change in later epochs', () => {
  const epochs = [
    { id: 'a', firstIndex: 10 },
    { id: 'b', firstIndex: 20 },
  ];
  const format = (index: number, count: number): string => formatEventPosition({ index, count }, { epochs });
  expect([format(9, 2), format(10, 0), format(11, 0), format(19, 1), format(21, 1)]).toEqual([
    '9-2',
    '10-0',
    '11-0-a',
    '19-1-a',
    '21-1-b',
  ]);
});
