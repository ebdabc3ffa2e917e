import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { StateRollback } from '@lockstep/contract/rollback';
import { memoizeParser, type ReadableState, type WritableState } from '@lockstep/contract/state';
import {
  type EventBlock,
  eventBlockCodec,
  type EventBlocks,
  eventBlocksCodec,
  type EventRecord,
} from './facts.generated.ts';

/**
 * Maximum size of the replayable event history. It holds over 100,000 events: minutes at full write load, otherwise
 * days.
 */
export const eventHistoryBytesMax: number = 16 * 1024 * 1024;

/** Log index and time of the last snapshot restore. Both are 0 if there was none. */
export interface LastSnapshotRestore {
  readonly restoredIndex: number;
  readonly restoredMs: number;
}

/** A position in the event history: just after event number `count` of the log entry at `index`. */
export interface EventPosition {
  readonly index: number;
  readonly count: number;
}

type Epochs = Pick<StateRollback, 'epochs'>;

/** The snapshot restore and the forced recoveries that the history has been through. */
type EventTimeline = LastSnapshotRestore & { readonly rollback: Epochs };

/**
 * Formats an event ID, such as `1204-1`. A forced recovery uses log indexes again, so a later position ends with the ID
 * of its epoch.
 */
export function formatEventPosition({ index, count }: EventPosition, { epochs }: Epochs): string {
  // The position before an entry's first event depends only on the earlier entries.
  const epoch = epochs.findLast(({ firstIndex }) => firstIndex <= (count === 0 ? index - 1 : index));
  return epoch === undefined ? `${index}-${count}` : `${index}-${count}-${epoch.id}`;
}

const blocksKey = 'blocks';
const blockKey = (number: number): string => `block/${String(number).padStart(15, '0')}`;
const noBlocks: EventBlocks = {
  first: 0,
  next: 0,
  bytes: 0,
  droppedIndex: 0,
  droppedCount: 0,
  firstSinceRestore: 0,
  restoredMs: 0,
};
const parseBlocks = memoizeParser((bytes) => eventBlocksCodec.decode(bytes));
const parseBlock = memoizeParser((bytes) => eventBlockCodec.decode(bytes));

type PointState = Pick<ReadableState, 'get' | 'rewoundMs'>;

/**
 * Stores a log entry's events as one block during apply, and drops the oldest blocks if the history exceeds `bytesMax`.
 */
export function appendEvents(
  state: WritableState,
  entry: EventBlock,
  restore: LastSnapshotRestore,
  bytesMax: number = eventHistoryBytesMax,
): void {
  if (entry.events.length === 0) return;
  const before = readEventHistoryBounds(state, restore);
  const bytes = eventBlockCodec.encode(entry);
  state.put(blockKey(before.next), bytes);
  let bounds: EventBlocks = {
    ...before,
    next: before.next + 1,
    bytes: before.bytes + bytes.length,
  };
  while (bounds.bytes > bytesMax && bounds.first < before.next) bounds = dropFirst(state, bounds);
  state.put(blocksKey, eventBlocksCodec.encode(bounds));
}

function dropFirst(state: Pick<WritableState, 'get' | 'delete'>, bounds: EventBlocks): EventBlocks {
  const key = blockKey(bounds.first);
  const stored = state.get(key);
  if (stored === undefined) throw new Error(`event block ${bounds.first} is missing`);
  state.delete(key);
  const rest = { ...bounds, first: bounds.first + 1, bytes: bounds.bytes - stored.length };
  if (bounds.first < bounds.firstSinceRestore) return rest;
  const { index, events } = eventBlockCodec.decode(stored);
  return { ...rest, droppedIndex: index, droppedCount: events.length };
}

/** Completes an event's metadata with values from the result of the write, such as a new version number. */
export function fillEventMetadataFromWriteResult(record: EventRecord, result: JsonObject | undefined): EventRecord {
  if (record.fromResult.length === 0) return record;
  const resolved = record.fromResult.map(({ name, text }) => {
    const value = result?.[text];
    return { name, text: typeof value === 'string' ? value : JSON.stringify(value ?? '') };
  });
  return { ...record, metadata: [...record.metadata, ...resolved], fromResult: [] };
}

/** Reads the range of events that are still stored. Events from before the last snapshot restore are excluded. */
export function readEventHistoryBounds(
  state: PointState,
  { restoredIndex, restoredMs }: LastSnapshotRestore,
): EventBlocks {
  const stored = state.get(blocksKey);
  const bounds = stored === undefined ? noBlocks : parseBlocks(stored);
  if (bounds.restoredMs === restoredMs) return bounds;
  return { ...bounds, firstSinceRestore: bounds.next, droppedIndex: restoredIndex, droppedCount: 0, restoredMs };
}

/** Returns the oldest position from which a subscriber can resume without missing events. */
export function getOldestEventPosition(state: PointState, restore: LastSnapshotRestore): EventPosition {
  const { droppedIndex, droppedCount } = readEventHistoryBounds(state, restore);
  return { index: droppedIndex, count: droppedCount };
}

/** Returns the position from which a subscriber receives every later event, and no earlier one. */
export function getNewestEventPosition(state: PointState, restore: LastSnapshotRestore): EventPosition {
  const { first, firstSinceRestore, next } = readEventHistoryBounds(state, restore);
  if (next === Math.max(first, firstSinceRestore)) return getOldestEventPosition(state, restore);
  const { index, events } = requireBlock(state, next - 1);
  return { index, count: events.length };
}

export function isEventPositionBefore(one: EventPosition, other: EventPosition): boolean {
  return one.index < other.index || (one.index === other.index && one.count < other.count);
}

function requireBlock(state: PointState, number: number): EventBlock {
  const stored = state.get(blockKey(number));
  if (stored === undefined) throw new Error(`event block ${number} is missing`);
  return parseBlock(stored);
}

/**
 * Returns the first stored block of events after `position`, if any. Throws `failed-precondition` if some events after
 * `position` are no longer stored.
 */
export function findEventBlockAfter(
  state: PointState,
  position: EventPosition,
  restore: EventTimeline,
): EventBlock | undefined {
  const [first] = iterateEventBlocksAfter(state, position, restore);
  return first;
}

/** Like {@link findEventBlockAfter}, for all later blocks. The state must not change during the iteration. */
export function* iterateEventBlocksAfter(
  state: PointState,
  position: EventPosition,
  restore: EventTimeline,
): Generator<EventBlock & { readonly rewoundMs: number }, void> {
  const bounds = readEventHistoryBounds(state, restore);
  requireRetained(bounds, position, restore);
  let low = Math.max(bounds.first, bounds.firstSinceRestore);
  let high = bounds.next;
  // Check the two newest blocks before the binary search, because most subscribers are nearly up to date.
  if (high > low && isBehind(requireBlock(state, high - 1), position)) return;
  if (high - 1 > low && isBehind(requireBlock(state, high - 2), position)) low = high - 1;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (isBehind(requireBlock(state, middle), position)) low = middle + 1;
    else high = middle;
  }
  for (; low < bounds.next; low++) yield { ...requireBlock(state, low), rewoundMs: state.rewoundMs(blockKey(low)) };
}

function isBehind({ index, events }: EventBlock, position: EventPosition): boolean {
  return index < position.index || (index === position.index && events.length <= position.count);
}

function requireRetained(
  { droppedIndex, droppedCount }: EventBlocks,
  position: EventPosition,
  timeline: EventTimeline,
): void {
  const oldest = { index: droppedIndex, count: droppedCount };
  if (!isEventPositionBefore(position, oldest)) return;
  const format = (at: EventPosition): string => formatEventPosition(at, timeline.rollback);
  throw new LockstepError(
    'failed-precondition',
    `events after ${format(position)} are no longer stored: resume after ${format(oldest)}`,
  );
}
