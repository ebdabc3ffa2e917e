import { expect, it } from 'vitest';
import { MountId } from './ids.ts';
import { MemoryState } from './testing/memory-state.ts';
import { ignoreConflicts, ignoreUpdates, ReadSet } from './read-set.ts';
import { StateOverlay } from './state-overlay.ts';
import { emptyValue, type ReadableState } from './state.ts';

// `storage/state-db.test.ts` compares the overlay's contents with those of the stored state.
const mount = MountId('m');
const value = Buffer.from('new');
const keys = ['stored', 'written', 'absent'];

it.each<[string, (overlay: StateOverlay) => Pick<ReadableState, 'get'>, readonly string[], string?]>([
  ['a handler', (overlay) => overlay.read(mount), keys],
  ['apply', (overlay) => overlay.write(mount), []],
  ['ignoreConflicts', (overlay) => ignoreConflicts(overlay.read(mount), 'test'), []],
  ['ignoreUpdates', (overlay) => ignoreUpdates(overlay.read(mount), 'test'), ['absent']],
  ['an overlay that ignores conflicts', (overlay) => overlay.read(mount), ['stored', 'absent'], 'test'],
])('derives the expectations of %s from the stored versions', (_, open, expected, ignoresConflicts?: string) => {
  const memory = new MemoryState();
  const reads = new ReadSet();
  for (const key of ['stored', 'written']) memory.transact(1, (state) => state.put(key, emptyValue));
  const overlay = new StateOverlay({ state: (id: MountId) => reads.track(id, memory.readable) }, { ignoresConflicts });
  overlay.write(mount, 0).put('written', value);
  expect(keys.map(open(overlay).get)).toEqual([emptyValue, value, undefined]);
  expect(reads.take([])).toEqual(
    expected.map((key) => ({ kind: 'unchanged', mount, key, version: memory.readable.version(key) })),
  );
});
