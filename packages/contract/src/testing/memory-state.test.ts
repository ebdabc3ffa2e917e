import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MemoryState } from './memory-state.ts';

const value = (text: string): Uint8Array => Buffer.from(text);

function createState(...keys: readonly string[]): MemoryState {
  const state = new MemoryState();
  state.transact(1, (writable) => {
    for (const key of keys) writable.put(key, value(key));
  });
  return state;
}

describe('keys', () => {
  it('sorts by UTF-8 bytes, not UTF-16 code units', async () => {
    // U+FFFD sorts before U+1F600 in UTF-8 byte order, but after it in JavaScript's UTF-16 order.
    const state = createState('k/\u{1f600}', 'k/\ufffd', 'k/Z', 'k/a', 'k/');
    const keys = await state.readable.keys({ prefix: 'k/', limit: 10 });
    expect(keys).toEqual(['k/', 'k/Z', 'k/a', 'k/\ufffd', 'k/\u{1f600}']);
  });

  it('honors prefix, from and limit', async () => {
    const state = createState('a/1', 'a/2', 'a/3', 'a', 'b/1');
    expect(await state.readable.keys({ prefix: 'a/', limit: 2 })).toEqual(['a/1', 'a/2']);
    expect(await state.readable.keys({ prefix: 'a/', from: 'a/2', limit: 2 })).toEqual(['a/2', 'a/3']);
    expect(await state.readable.keys({ prefix: 'a/', from: 'a/20', limit: 2 })).toEqual(['a/3']);
    expect(await state.readable.keys({ prefix: 'a/', from: 'b', limit: 2 })).toEqual([]);
    expect(await state.readable.keys({ prefix: '', limit: 9 })).toHaveLength(5);
    expect(await state.readable.keys({ prefix: 'a/', limit: 0 })).toEqual([]);
  });

  it('returns entries in byte order for arbitrary keys', async () => {
    await fc.assert(
      fc.property(fc.uniqueArray(fc.string({ unit: 'grapheme', maxLength: 6 })), (keys) => {
        const listed = createState(...keys)
          .entries()
          .map(([key]) => Buffer.from(key));
        expect(listed).toEqual(listed.toSorted((a, b) => Buffer.compare(a, b)));
        expect(listed).toHaveLength(keys.length);
      }),
    );
  });
});

describe('transact', () => {
  it('rolls back if the callback throws', () => {
    const state = createState('a', 'b');
    const before = state.entries();
    expect(() =>
      state.transact(2, (writable) => {
        writable.put('c', value('c'));
        writable.delete('a');
        throw new Error('apply failed');
      }),
    ).toThrow('apply failed');
    expect(state.entries()).toEqual(before);
    expect(state.readable.version('a')).toBe(1);
  });

  it('reads its own writes and deletions', () => {
    const seen = createState('a').transact(2, (writable) => {
      writable.put('b', value('new'));
      writable.delete('a');
      return [writable.get('a'), writable.get('b'), writable.get('c')];
    });
    expect(seen).toEqual([undefined, value('new'), undefined]);
  });

  it('sets the version of written keys to the log index, and of deleted keys to 0', () => {
    const state = createState('a', 'b', 'c');
    state.transact(7, (writable) => {
      writable.put('a', value('a'));
      writable.delete('b');
    });
    expect(['a', 'b', 'c', 'd'].map((key) => state.readable.version(key))).toEqual([7, 0, 1, 0]);
    expect(state.size).toBe(2);
  });

  it('returns the result of the callback', () => {
    expect(createState().transact(1, () => 42)).toBe(42);
  });
});
