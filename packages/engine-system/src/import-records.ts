import type { ReadableState } from '@lockstep/contract/state';
import { type ImportRecord, importRecordCodec } from './facts.generated.ts';

// Each namespace's system mount records what `lockstep import vault` has copied: mounts, and objects outside them such
// as policies and entities. The contents of a mount have no records, because the mount's state tells which server owns
// them.

export const importRecordPrefix = 'imported/';

export function importRecordKey(path: string): string {
  return `${importRecordPrefix}${path}`;
}

/** Returns the record of an object by its API path, or of a mount by its path with a trailing slash. */
export function readImportRecord(system: Pick<ReadableState, 'get'>, path: string): ImportRecord | undefined {
  const stored = system.get(importRecordKey(path));
  return stored === undefined ? undefined : importRecordCodec.decode(stored);
}
