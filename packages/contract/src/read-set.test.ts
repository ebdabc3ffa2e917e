import { expect, it } from 'vitest';
import { MountId } from './ids.ts';
import { MemoryState } from './testing/memory-state.ts';
import { ignoreConflicts, ignoreUpdates, keysPerDecisionMax, ReadSet } from './read-set.ts';
import { emptyValue } from './state.ts';

const mount = MountId('m');
const write = { facts: ['fact'], reply: {} };
const unchanged = (key: string, version: number) => ({ kind: 'unchanged', mount, key, version });

/** Tracks a state in which the key `a` has version 1. */
function setUp() {
  const memory = new MemoryState();
  const put = (key: string, index: number): void => memory.transact(index, (state) => state.put(key, emptyValue));
  put('a', 1);
  const reads = new ReadSet();
  return { memory, put, reads, state: reads.track(mount, memory.readable) };
}

it('expects each key once, at the version of its first read, until the set is taken', () => {
  const { put, reads, state } = setUp();
  for (const key of ['a', 'b']) {
    state.get(key);
    put(key, 2);
    state.get(key);
  }
  expect(reads.takeForDecision(mount, write)).toEqual([unchanged('a', 1), unchanged('b', 0)]);
  state.get('b');
  expect(reads.takeForDecision(mount, write)).toEqual([unchanged('b', 2)]);
});

it('keeps only the bound of a counter', () => {
  const { reads, state } = setUp();
  state.get('a');
  const below = { kind: 'below', key: 'a', limit: 5 } as const;
  expect(reads.takeForDecision(mount, { ...write, expects: [below] })).toEqual([{ ...below, mount }]);
});

it.each([
  ['a plain read', { reply: {} }, []],
  ['a decision that ignores conflicts', { ...write, ignoresConflicts: 'a reason' }, []],
  ['a credential that is not stored', { reply: {}, isUntracked: true }, [unchanged('a', 1)]],
])('derives the expectations of %s', (_name, decision, expects) => {
  const { reads, state } = setUp();
  state.get('a');
  expect(reads.takeForDecision(mount, decision)).toEqual(expects);
});

it('omits ignored reads, and existence checks of keys that exist', () => {
  const { reads, state } = setUp();
  ignoreConflicts(state, 'a reason').get('b');
  for (const key of ['a', 'c']) ignoreUpdates(state, 'a reason').get(key);
  expect(reads.takeForDecision(mount, write)).toEqual([unchanged('c', 0)]);
});

it('conflicts if a key is deleted between the existence check and the read', () => {
  const { memory, reads, state } = setUp();
  ignoreUpdates(state, 'a reason').get('a');
  reads.take([]);
  memory.transact(2, (writable) => writable.delete('a'));
  state.get('a');
  expect(reads.takeForDecision(mount, write)).toEqual([unchanged('a', 1)]);
});

it('limits the keys of a write, but not those of a plain read', () => {
  const { reads, state } = setUp();
  const readTooMany = (): void => {
    for (let index = 0; index <= keysPerDecisionMax; index++) state.get(String(index));
  };
  readTooMany();
  expect(reads.takeForDecision(mount, { reply: {} })).toEqual([]);
  readTooMany();
  expect(() => reads.takeForDecision(mount, write)).toThrow(expect.objectContaining({ code: 'too-large' }));
});
