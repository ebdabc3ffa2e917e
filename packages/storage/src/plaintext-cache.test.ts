import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { absentValueMarker, PlaintextCache, cacheEntryOverheadBytes } from './plaintext-cache.ts';
import type { VersionedValue } from './stored-value.ts';

const rowBytes = cacheEntryOverheadBytes + 2 + 10;
const createValue = (version: number): VersionedValue => ({ value: new Uint8Array(10).fill(version), version });
const key = (index: number): string => `k${index}`;

describe('cache reads', () => {
  test('return the same object while the values fit in half the capacity', () => {
    const cache = new PlaintextCache(rowBytes * 8);
    const cells = [1, 2, 3, 4].map(createValue);
    cells.forEach((cell, index) => cache.add(key(index), cell));
    cells.forEach((cell, index) => expect(cache.get(key(index))).toBe(cell));
    expect(cache.bytes).toBe(rowBytes * 4);
  });

  test('miss values that were evicted because they were not read recently', () => {
    const cache = new PlaintextCache(rowBytes * 8);
    cache.add(key(0), createValue(1));
    cache.add(key(1), createValue(2));
    for (let index = 2; index < 10; index++) {
      expect(cache.get(key(0))?.version).toBe(1);
      cache.add(key(index), createValue(3));
    }
    expect(cache.get(key(0))?.version).toBe(1);
    expect(cache.get(key(1))).toBeUndefined();
  });

  test('miss a value larger than half the capacity', () => {
    const cache = new PlaintextCache(2 * rowBytes);
    cache.add(key(0), createValue(1));
    expect(cache.get(key(0))?.version).toBe(1);
    cache.add(key(0), { value: new Uint8Array(11), version: 2 });
    expect(cache.get(key(0))).toBeUndefined();
    expect(cache.bytes).toBe(0);
  });
});

describe('a write', () => {
  test('replaces cached values with a copy and evicts deleted keys', () => {
    const cache = new PlaintextCache(rowBytes * 8);
    const large = new Uint8Array(1_000).fill(7);
    cache.add(key(0), createValue(1));
    cache.add(key(1), absentValueMarker);
    cache.onWrite(key(0), { value: large.subarray(0, 10), version: 5 });
    cache.onWrite(key(1), createValue(6));
    cache.onWrite(key(2), createValue(7));
    expect(cache.get(key(0))).toEqual({ value: new Uint8Array(10).fill(7), version: 5 });
    expect(cache.get(key(0))?.value.buffer.byteLength).toBe(10);
    expect(cache.get(key(1))?.version).toBe(6);
    expect(cache.get(key(2))).toBeUndefined();
    cache.onWrite(key(0), undefined);
    expect(cache.get(key(0))).toBeUndefined();
  });
});

test('never returns a stale value and tracks its size under random operations', async () => {
  const step = fc.record({ of: fc.nat(8), does: fc.constantFrom('add', 'read', 'write', 'delete'), size: fc.nat(300) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const cache = new PlaintextCache(rowBytes * 6);
      const stored = new Map<string, VersionedValue>();
      steps.forEach(({ of: keyIndex, does, size }, index) => {
        const cell = { value: new Uint8Array(size), version: index + 1 };
        if (does === 'add') cache.add(key(keyIndex), cell);
        if (does === 'write') cache.onWrite(key(keyIndex), cell);
        if (does === 'delete') cache.onWrite(key(keyIndex), undefined);
        if (does === 'delete') stored.delete(key(keyIndex));
        else if (does !== 'read') stored.set(key(keyIndex), cell);
        const found = cache.get(key(keyIndex));
        if (found !== undefined) expect(found).toEqual(stored.get(key(keyIndex)));
        expect(cache.bytes).toBeLessThanOrEqual(rowBytes * 6);
      });
      for (let keyIndex = 0; keyIndex < 9; keyIndex++) cache.delete(key(keyIndex));
      expect(cache.bytes).toBe(0);
    }),
  );
});

test.each(['add', 'onWrite'] as const)('%s does not retain the buffer that a value is a view of', (method) => {
  const cache = new PlaintextCache(rowBytes * 8);
  cache.add(key(0), absentValueMarker);
  cache[method](key(0), { value: Buffer.alloc(1024 * 1024, 7).subarray(100, 110), version: 1 });
  const { value } = cache.get(key(0)) ?? expect.unreachable();
  expect([...value]).toEqual([...createValue(7).value]);
  expect(value.buffer.byteLength).toBe(10);
});
