import { emptyValue } from '@lockstep/contract/state';
import { LogEntryWriteBuffer } from '@lockstep/storage/entry-writer';
import { FullKeyTable } from '@lockstep/storage/full-keys';

/** Returns the write buffer of an entry that is applied to an empty state. */
export function createEmptyStateWriter(version: number): LogEntryWriteBuffer {
  return new LogEntryWriteBuffer(version, { load: () => undefined, hash: () => emptyValue }, new FullKeyTable());
}
