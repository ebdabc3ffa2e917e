import type { LogIndex } from '@lockstep/contract/ids';
import type { EncodedWriteBatch } from './state-database.ts';
import type { LastRestoreRecord } from './state-records.ts';

/**
 * The connection from a `StateDb` to a `StateReplica` in another thread. Calls must arrive in order. The promises never
 * reject: they resolve when the replica has completed the step, or when its thread has exited.
 */
export interface ReplicaLink {
  /** Returns true once the replica's thread has exited, which closes its databases. */
  readonly hasExited: () => boolean;
  /** Opens a database. Reads do not use it until `activate`. */
  readonly open: (path: string) => Promise<void>;
  /** Switches to the opened database. Resolves once the replica has closed the previous one. */
  readonly activate: (position: ReplicaPosition) => Promise<void>;
  readonly apply: (writes: PackedEntryWrites) => void;
}

/** The position in the log from which a replica receives writes. */
export interface ReplicaPosition {
  readonly applied: LogIndex;
  readonly restored: LastRestoreRecord | undefined;
}

/** The writes of one log entry, in a form that is cheap to copy to another thread. The values are encrypted. */
export interface PackedEntryWrites {
  readonly index: LogIndex;
  readonly keys: readonly string[];
  /** Size of each key's value in bytes, or 0 for a deletion. A stored value is never empty. */
  readonly sizes: readonly number[];
  /** The concatenated values. */
  readonly values: Uint8Array;
}

export function packEntryWrites(index: LogIndex, writes: EncodedWriteBatch): PackedEntryWrites {
  const sizes = [...writes.values()].map((stored) => stored?.length ?? 0);
  const values = new Uint8Array(sizes.reduce((sum, size) => sum + size, 0));
  let offset = 0;
  for (const stored of writes.values()) {
    if (stored === undefined) continue;
    values.set(stored, offset);
    offset += stored.length;
  }
  return { index, keys: [...writes.keys()], sizes, values };
}
