import { LogIndex, type Term } from '@lockstep/contract/ids';
import type { Entry, HardState } from '../raft/types.ts';
import { decodeLogRecord } from './entry-records.ts';
import type { LogDatabase } from './log-database.ts';
import { createCorruptionError, LogEntryKeyEncoder, decodeLogIndexFromKey, type LogMeta } from './log-records.ts';
import { LogSizeIndex } from './log-sizes.ts';
import type { StoredLog } from './log-store.ts';
import type { SyncedLogState } from './synced-log-state-file.ts';

/**
 * Maximum bytes of recent entries kept in memory when the log opens. Enough to serve most followers without disk reads.
 */
export const cachedLogTailBytesMax: number = 8 * 1024 * 1024;
/** Records read per iterator call while the log is validated on open. */
const logRecoveryRecordsPerRead = 1024;

/** The state that the store needs to resume writing at the end of the log. */
export interface RecoveredLog {
  readonly stored: StoredLog;
  /** Checksum of the last record and term of the last entry. For an empty log, both come from the metadata. */
  readonly lastChecksum: number;
  readonly lastTerm: Term;
  /** First index of each record, ascending. The first record may include compacted entries. */
  readonly starts: readonly number[];
  readonly sizes: LogSizeIndex;
  /** Start indexes of compacted records that were not yet deleted when the process exited. */
  readonly pendingDeletes: readonly number[];
}

/**
 * Reads the whole log and throws if any of these checks fails:
 *
 * - Indexes are contiguous and terms never decrease.
 * - The checksum chain is valid.
 * - The log reaches the commit index and the last index recorded as synced.
 *
 * A corrupt log is never repaired by truncation, because that could discard acknowledged entries.
 */
export async function recoverLog(
  database: LogDatabase,
  found: { readonly meta: LogMeta; readonly hardState: HardState; readonly mark: SyncedLogState },
): Promise<RecoveredLog> {
  const { meta, hardState, mark } = found;
  const scan = new LogScan(meta);
  const from = await findFirstRecord(database, meta.snapshot.index);
  await forEachRecord(database, from, (key, value) => scan.addRecord(decodeLogIndexFromKey(key), value));
  if (hardState.commit > scan.lastIndex) {
    throw createCorruptionError(
      'log',
      `it ends at ${scan.lastIndex}, but entries up to ${hardState.commit} were committed`,
    );
  }
  validateAgainstMarker(scan.lastIndex, hardState, mark);
  const commit = LogIndex(Math.max(hardState.commit, meta.snapshot.index));
  return {
    stored: {
      hardState: { ...hardState, commit },
      snapshot: meta.snapshot,
      membership: meta.membership,
      appliedMembershipIndex: meta.appliedMembershipIndex,
      firstIndex: LogIndex(meta.snapshot.index + 1),
      lastIndex: LogIndex(scan.lastIndex),
      termRuns: scan.termRuns,
      tail: scan.tail(),
    },
    lastChecksum: scan.lastChecksum,
    lastTerm: scan.lastTerm,
    starts: scan.starts,
    sizes: scan.sizes,
    pendingDeletes: await listRecordsBefore(database, from),
  };
}

/**
 * Calls `visit` in order for each log entry whose index is above `through`. The log must already be validated. `visit`
 * must copy any entry that it keeps.
 */
export async function forEachLogEntryAfter(
  database: LogDatabase,
  through: LogIndex,
  visit: (entry: Entry) => void,
): Promise<void> {
  await forEachRecord(database, await findFirstRecord(database, through), (key, value) => {
    for (const entry of decodeLogRecord(decodeLogIndexFromKey(key), value).entries)
      if (entry.index > through) visit(entry);
  });
}

/** Yields each entry of a validated log whose index is above `through`, for a caller that must wait between entries. */
export async function* iterateLogEntriesAfter(database: LogDatabase, through: LogIndex): AsyncGenerator<Entry> {
  const range = { gte: encodeKey(await findFirstRecord(database, through)), lt: entryKeysEnd };
  for await (const page of database.scan(range))
    for (const [key, value] of page)
      yield* decodeLogRecord(decodeLogIndexFromKey(key), value).entries.filter(({ index }) => index > through);
}

/** Validates log records in order, and collects their terms and the most recent entries. */
class LogScan {
  readonly termRuns: { firstIndex: LogIndex; term: Term }[] = [];
  readonly starts: number[] = [];
  readonly sizes: LogSizeIndex;
  lastIndex: number;
  lastTerm: Term;
  lastChecksum: number;
  #tail: Entry[] = [];
  #tailStart = 0;
  #tailBytes = 0;

  constructor(meta: LogMeta) {
    this.sizes = new LogSizeIndex(meta.snapshot.index);
    this.lastIndex = meta.snapshot.index;
    this.lastTerm = meta.snapshot.term;
    this.lastChecksum = meta.chain;
  }

  addRecord(first: LogIndex, value: Uint8Array): void {
    const isFirst = this.starts.length === 0;
    if (isFirst ? first > this.lastIndex + 1 : first !== this.lastIndex + 1) {
      throw createCorruptionError('log', `entry ${first} follows entry ${this.lastIndex}: those between are missing`);
    }
    const { entries, checksum, chain } = decodeLogRecord(first, value);
    if (chain !== this.lastChecksum)
      throw createCorruptionError('log', `entry ${first} does not belong to the log before it`);
    this.starts.push(first);
    this.lastChecksum = checksum;
    for (const entry of entries) if (entry.index > this.lastIndex) this.#append(entry);
  }

  #append(entry: Entry): void {
    const { index, term } = entry;
    if (term < this.lastTerm) {
      throw createCorruptionError('log', `entry ${index} has term ${term}, below its predecessor's ${this.lastTerm}`);
    }
    if (this.termRuns.at(-1)?.term !== term) this.termRuns.push({ firstIndex: index, term });
    this.lastIndex = index;
    this.lastTerm = term;
    this.sizes.add(entry);
    this.#addToTail(entry);
  }

  tail(): readonly Entry[] {
    return this.#tail.slice(this.#tailStart);
  }

  #addToTail(entry: Entry): void {
    this.#tail.push(entry);
    this.#tailBytes += entry.data.length;
    while (this.#tailBytes > cachedLogTailBytesMax) {
      this.#tailBytes -= this.#tail[this.#tailStart]?.data.length ?? 0;
      this.#tailStart++;
    }
    if (this.#tailStart < this.#tail.length / 2) return;
    this.#tail = this.#tail.slice(this.#tailStart);
    this.#tailStart = 0;
  }
}

function validateAgainstMarker(lastIndex: number, hardState: HardState, mark: SyncedLogState): void {
  if (lastIndex < mark.lastIndex) {
    throw createCorruptionError(
      'log',
      `it ends at ${lastIndex}, but entries up to ${mark.lastIndex} were durable: a synced tail is lost`,
    );
  }
  if (hardState.term < mark.term) {
    throw createCorruptionError('hard state', `its term is ${hardState.term}, but ${mark.term} was durable`);
  }
  if (hardState.term === mark.term && mark.vote !== 0 && hardState.vote !== mark.vote) {
    throw createCorruptionError('hard state', `it lost a vote for node ${mark.vote} in term ${mark.term}`);
  }
}

async function forEachRecord(
  database: LogDatabase,
  from: number,
  visit: (key: Uint8Array, value: Uint8Array) => void,
): Promise<void> {
  const options = { gte: encodeKey(from), lt: entryKeysEnd, pageRecordsMax: logRecoveryRecordsPerRead };
  for await (const page of database.scan(options)) for (const [key, value] of page) visit(key, value);
}

/** Exclusive upper bound of the entry keys, which all start with `l`. */
const entryKeysEnd: Uint8Array = Buffer.from('m');

/**
 * Returns the start index of the record that contains entry `through + 1`. A compaction may end in the middle of a
 * record.
 */
async function findFirstRecord(database: LogDatabase, through: number): Promise<number> {
  const next = through + 1;
  const range = { gte: encodeKey(0), lt: encodeKey(next + 1), reverse: true, limit: 1 };
  for await (const page of database.scan(range)) {
    for (const [key, value] of page) {
      const start = decodeLogIndexFromKey(key);
      if (start + decodeLogRecord(start, value).entries.length > next) return start;
    }
  }
  return next;
}

async function listRecordsBefore(database: LogDatabase, start: number): Promise<readonly number[]> {
  const starts: number[] = [];
  for await (const page of database.scan({ gte: encodeKey(0), lt: encodeKey(start) }))
    for (const [key] of page) starts.push(decodeLogIndexFromKey(key));
  return starts;
}

function encodeKey(index: number): Uint8Array {
  return Uint8Array.from(new LogEntryKeyEncoder().encode(index));
}
