import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { type StoredJournal, storedJournalCodec } from './facts.generated.ts';

// The write journal is used while a mount is being migrated from Vault. It records the path of every write that this
// cluster forwards to Vault.

/**
 * Number of paths in the write journal's ring buffer. Never change it: storage keys are derived from it, so nodes with
 * different values would diverge.
 */
export const writeJournalCapacity = 4_096;

type Readable = Pick<ReadableState, 'get'>;

/** Returns the storage key of a mount's write journal header, which holds the journal's ID and write count. */
export function writeJournalStorageKey(mount: string): string {
  return `journal/${mount}`;
}

function slotKey(mount: string, position: number): string {
  return `written/${position % writeJournalCapacity}/${mount}`;
}

/** Returns the ID and write count of a mount's write journal, or undefined if the mount has no journal. */
export function readWriteJournalHeader(state: Readable, mount: string): StoredJournal | undefined {
  const stored = state.get(writeJournalStorageKey(mount));
  return stored === undefined ? undefined : storedJournalCodec.decode(stored);
}

/**
 * Returns the distinct paths in the journal, skipping its first `count` writes. Returns undefined if some of the
 * requested entries have been overwritten.
 */
export function listPathsWrittenAfter(state: Readable, mount: string, count: number): readonly string[] | undefined {
  const length = (readWriteJournalHeader(state, mount)?.count ?? -1) - count;
  if (length < 0 || length > writeJournalCapacity) return undefined;
  const decoder = new TextDecoder();
  return [...new Set(Array.from({ length }, (_, at) => decoder.decode(state.get(slotKey(mount, count + at)))))];
}

export function startWriteJournal(state: WritableState, mount: string, id: string): undefined {
  deleteWriteJournal(state, mount);
  state.put(writeJournalStorageKey(mount), storedJournalCodec.encode({ id, count: 0 }));
}

export function appendToWriteJournal(state: WritableState, mount: string, path: string): undefined {
  const journal = readWriteJournalHeader(state, mount);
  if (journal === undefined) return;
  state.put(slotKey(mount, journal.count), new TextEncoder().encode(path));
  state.put(writeJournalStorageKey(mount), storedJournalCodec.encode({ ...journal, count: journal.count + 1 }));
}

export function deleteWriteJournal(state: WritableState, mount: string): undefined {
  const journal = readWriteJournalHeader(state, mount);
  if (journal === undefined) return;
  for (let at = 0; at < Math.min(journal.count, writeJournalCapacity); at++) state.delete(slotKey(mount, at));
  state.delete(writeJournalStorageKey(mount));
}
