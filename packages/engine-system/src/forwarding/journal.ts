import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { type StoredJournal, storedJournalCodec } from './facts.generated.ts';

// While a mount is switched, its journal lists the paths that clients wrote at the old Vault through this cluster.

/** The journal is a ring of this many paths. Its reader polls several times a second. Apply depends on the number: never change it. */
export const journalSlots = 4_096;

type Readable = Pick<ReadableState, 'get'>;

/** Changes with every write that is noted. */
export function journalKey(mount: string): string {
  return `journal/${mount}`;
}

function slotKey(mount: string, position: number): string {
  return `written/${position % journalSlots}/${mount}`;
}

/** Undefined if the mount has no journal. */
export function readJournal(state: Readable, mount: string): StoredJournal | undefined {
  const stored = state.get(journalKey(mount));
  return stored === undefined ? undefined : storedJournalCodec.decode(stored);
}

/** The distinct paths after the first `count` writes. Undefined if the ring no longer has all of them. */
export function writtenAfter(state: Readable, mount: string, count: number): readonly string[] | undefined {
  const length = (readJournal(state, mount)?.count ?? -1) - count;
  if (length < 0 || length > journalSlots) return undefined;
  const decoder = new TextDecoder();
  return [...new Set(Array.from({ length }, (_, at) => decoder.decode(state.get(slotKey(mount, count + at)))))];
}

export function startJournal(state: WritableState, mount: string, id: string): undefined {
  endJournal(state, mount);
  state.put(journalKey(mount), storedJournalCodec.encode({ id, count: 0 }));
}

export function appendToJournal(state: WritableState, mount: string, path: string): undefined {
  const journal = readJournal(state, mount);
  if (journal === undefined) return;
  state.put(slotKey(mount, journal.count), new TextEncoder().encode(path));
  state.put(journalKey(mount), storedJournalCodec.encode({ ...journal, count: journal.count + 1 }));
}

export function endJournal(state: WritableState, mount: string): undefined {
  const journal = readJournal(state, mount);
  if (journal === undefined) return;
  for (let at = 0; at < Math.min(journal.count, journalSlots); at++) state.delete(slotKey(mount, at));
  state.delete(journalKey(mount));
}
