import { expect, test } from 'vitest';
import { applyEntry, createKeyValueState } from './key-value.ts';
import {
  encodeStateMachineEntry,
  encodeBackupRestoreEntry,
  encodeTransaction,
  type Transaction,
} from './machine-entry.ts';
import { simulate, getFaultAndLoadConfig } from './simulate.ts';

const write = (id: string, key: string, value: string, overrides: Partial<Transaction> = {}): Transaction => ({
  id,
  client: 'c1',
  request: 0,
  key,
  expected: undefined,
  value,
  ...overrides,
});

test('a restore writes every key in one entry and preserves client sessions', () => {
  const state = createKeyValueState();
  const transactions = [write('t1', 'k0', 'first', { request: 1 }), write('t2', 'k1', 'other')];
  const data = encodeStateMachineEntry({ index: 1, term: 1 }, 5, transactions.map(encodeTransaction));
  applyEntry(state, { index: 1, term: 1, type: 'transactions', data });
  const restore = encodeBackupRestoreEntry([write('r1.k0', 'k0', 'r1=old'), write('r1.k1', 'k1', 'r1=')]);
  expect(applyEntry(state, { index: 2, term: 1, type: 'control', data: restore })).toMatchObject([
    { transaction: { id: 'r1.k0' }, outcome: { kind: 'written', version: 2 } },
    { transaction: { id: 'r1.k1' }, outcome: { kind: 'written', version: 2 } },
  ]);
  expect([...state.values]).toEqual([
    ['k0', { version: 2, value: 'r1=old' }],
    ['k1', { version: 2, value: 'r1=' }],
  ]);
  const again = encodeStateMachineEntry({ index: 3, term: 1 }, 6, [
    encodeTransaction(write('t3', 'k0', 'first', { request: 1 })),
  ]);
  expect(applyEntry(state, { index: 3, term: 1, type: 'transactions', data: again })).toMatchObject([
    { isRepeat: true, outcome: { version: 1 } },
  ]);
});

/** Returns the first `count` seeds that enable restores. */
function findRestoreSeeds(count: number): readonly number[] {
  const found: number[] = [];
  for (let seed = 1; found.length < count; seed++) if (getFaultAndLoadConfig({ seed }).restoreMs > 0) found.push(seed);
  return found;
}

test('restores under faults keep nodes consistent and the history linearizable', () => {
  let restored = 0;
  for (const seed of findRestoreSeeds(3)) {
    const { failure, counts } = simulate({ seed, seconds: 12 });
    expect([seed, failure]).toEqual([seed, undefined]);
    restored += counts.restored;
  }
  expect(restored).toBeGreaterThan(3);
});

test('restores can be disabled', () => {
  for (const seed of findRestoreSeeds(1)) {
    const simplified = { without: ['restores'] };
    expect(getFaultAndLoadConfig({ seed, simplified }).restoreMs).toBe(0);
    expect(simulate({ seed, seconds: 5, simplified }).counts.restored).toBe(0);
  }
});
