import type { WritableState } from '@lockstep/contract/state';
import { expect, test } from 'vitest';
import {
  appendToWriteJournal,
  deleteWriteJournal,
  writeJournalCapacity,
  startWriteJournal,
  listPathsWrittenAfter,
} from './journal.ts';

test('returns no partial list after an overflow, and deletes all keys when the journal ends', () => {
  const values = new Map<string, Uint8Array>();
  const state: WritableState = {
    get: (key) => values.get(key),
    put: (key, value) => void values.set(key, value),
    delete: (key) => void values.delete(key),
    wake: () => expect.unreachable(),
    rewoundMs: () => 0,
    putNew: () => expect.unreachable(),
    setCondition: () => expect.unreachable(),
  };
  startWriteJournal(state, 'secret/', 'id');
  const paths = Array.from({ length: writeJournalCapacity + 1 }, (_, at) => `data/${at}`);
  for (const path of paths) appendToWriteJournal(state, 'secret/', path);
  expect(listPathsWrittenAfter(state, 'secret/', 0)).toBeUndefined();
  expect(listPathsWrittenAfter(state, 'secret/', 1)).toEqual(paths.slice(1));
  deleteWriteJournal(state, 'secret/');
  expect(values.size).toBe(0);
});
