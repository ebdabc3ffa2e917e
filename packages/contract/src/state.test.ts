import { describe, expect, it } from 'vitest';
import { MemoryState } from './memory-state.ts';
import { memoizeParser, trackReadVersions } from './state.ts';

it('a memoized parser runs once per value, and again after a rewrite', () => {
  let runs = 0;
  const parse = memoizeParser((bytes) => ({ text: Buffer.from(bytes).toString(), run: (runs += 1) }));
  const state = new MemoryState();
  const read = (): unknown => parse(state.readable.get('k') ?? new Uint8Array(0));
  const write = (text: string): void => state.transact(1, (writable) => writable.put('k', Buffer.from(text)));
  write('a');
  expect([read(), read()]).toEqual([
    { text: 'a', run: 1 },
    { text: 'a', run: 1 },
  ]);
  write('a');
  expect(read()).toEqual({ text: 'a', run: 2 });
});

describe('trackReadVersions', () => {
  it('reports the version of the first read despite later writes', () => {
    const memory = new MemoryState();
    memory.transact(1, (state) => state.put('a', Buffer.from('one')));
    const seen = trackReadVersions(memory.readable);
    expect(Buffer.from(seen.get('a') ?? []).toString()).toBe('one');
    expect(seen.get('b')).toBeUndefined();
    memory.transact(2, (state) => {
      state.put('a', Buffer.from('two'));
      state.put('b', Buffer.from('two'));
    });
    expect([seen.version('a'), seen.version('b'), seen.version('c')]).toEqual([1, 0, 0]);
  });
});
