// LevelDB in memory, with the batches that a power failure can lose.
import { EventEmitter } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { waitForSync, withDiskDelay } from './files.ts';
import { currentProcess, loop } from './virtual-time.ts';

const require = createRequire(import.meta.url);
const abstract = createRequire(require.resolve('level'))('abstract-level');

/** A key in Latin-1, so that strings compare as bytes, and its value. A deletion has no value. */
export type Row = readonly [key: string, value: Buffer | undefined];
type Write = { readonly key: Buffer; readonly value?: Buffer | undefined };
type WriteOptions = { readonly sync?: boolean };
type Range = { readonly [bound in 'gt' | 'gte' | 'lt' | 'lte']?: Buffer } & { reverse: boolean; limit: number };

/** A sorted map. */
export class Table {
  keys: string[] = [];
  values = new Map<string, Buffer>();
  /** For each batch since the last sync, the rows that undo it. */
  unsynced: (readonly Row[])[] = [];

  /** A fault: lookups in snapshots miss the keys with this prefix, although scans return them. */
  lostPrefix: string | undefined;
  /** Whether a fault has changed a stored value. */
  isDamaged = false;
  #isShared = false;

  /** Returns a snapshot. The next write copies the rows. */
  share(): Table {
    this.#isShared = true;
    return Object.assign(new Table(), { keys: this.keys, values: this.values, lostPrefix: this.lostPrefix });
  }

  get(key: Buffer | string): Buffer | undefined {
    const value = this.values.get(Buffer.from(key).toString('latin1'));
    return value && Buffer.from(value);
  }

  /** Returns the position of the first key that is not less than `key`. */
  find(key: string): number {
    let low = 0;
    for (let high = this.keys.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((this.keys[middle] ?? '') < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the row that `row` replaced. */
  set([key, value]: Row): Row {
    if (this.#isShared) {
      this.keys = [...this.keys];
      this.values = new Map(this.values);
      this.#isShared = false;
    }
    const old = this.values.get(key);
    if (old === undefined && value !== undefined) this.keys.splice(this.find(key), 0, key);
    if (old !== undefined && value === undefined) this.keys.splice(this.find(key), 1);
    if (value === undefined) this.values.delete(key);
    else this.values.set(key, value);
    return [key, old];
  }
}

/** The databases of the current run, by directory. */
export const tables = new Map<string, Table>();

/** Reports the start of each fsync of a database. */
export const diskEvents = new EventEmitter<{ sync: [machine: unknown] }>().setMaxListeners(0);

/** Loses some of the last unsynced batches of each database below `directory`. */
export function losePower(directory: string): void {
  for (const [path, table] of tables) {
    if (!path.startsWith(directory)) continue;
    const lost = table.unsynced.splice(loop.random.chance(0.5) ? 0 : loop.random.below(table.unsynced.length + 1));
    for (const row of lost.flat().toReversed()) table.set(row);
    table.unsynced = [];
  }
}

export function installMemoryLevel(): void {
  require('level').Level = openLevel;
}

export function openTable(path: string): Table {
  // A directory without this file is new, even if an earlier one had its path.
  const table = (existsSync(`${path}/CURRENT`) ? tables.get(path) : undefined) ?? new Table();
  tables.set(path, table);
  mkdirSync(path, { recursive: true });
  writeFileSync(`${path}/CURRENT`, 'MANIFEST');
  writeFileSync(`${path}/MANIFEST`, '');
  return table;
}

/** Implements the part of abstract-level's private API that the Raft log uses. Callers use it as a constructor. */
function openLevel(path: string, options: object): object {
  const level = new abstract.AbstractLevel({ encodings: { buffer: true }, getSync: true }, options);
  const table = openTable(path);
  return Object.assign(level, {
    _getSync: (key: Buffer) => table.get(key),
    _put: (key: Buffer, value: Buffer, write: WriteOptions) => writeRows(table, [toRow({ key, value })], write),
    _del: (key: Buffer, write: WriteOptions) => writeRows(table, [toRow({ key })], write),
    _batch: (writes: Write[], write: WriteOptions) => writeRows(table, writes.map(toRow), write),
    _chainedBatch: () => {
      const rows: Row[] = [];
      return Object.assign(new abstract.AbstractChainedBatch(level), {
        _put: (key: Buffer, value: Buffer) => rows.push(toRow({ key, value })),
        _del: (key: Buffer) => rows.push(toRow({ key })),
        _write: (write: WriteOptions) => writeRows(table, rows, write),
      });
    },
    _iterator: (range: Range) => {
      const rows = readRange(table, range);
      return Object.assign(new abstract.AbstractIterator(level, range), {
        _next: async () => rows.shift(),
        _nextv: withDiskDelay((size: number) => rows.splice(0, size)),
        _all: withDiskDelay(() => rows.splice(0)),
      });
    },
    approximateSize: async () => 0,
    compactRange: async () => undefined,
  });
}

/** Copies a write at once, as LevelDB does. The Raft log reuses its buffers. */
export const toRow = ({ key, value }: Write): Row => [key.toString('latin1'), value && Buffer.from(value)];

const writeRows = withDiskDelay(async (table: Table, rows: readonly Row[], { sync }: WriteOptions) => {
  applyRows(table, rows);
  if (sync === true) await syncTable(table);
});

export function applyRows(table: Table, rows: readonly Row[]): void {
  for (const [key, value] of rows) loop.trace.update(key).update(value ?? '');
  table.unsynced.push(rows.map((row) => table.set(row)));
}

export async function syncTable(table: Table): Promise<void> {
  const last = table.unsynced.at(-1);
  diskEvents.emit('sync', currentProcess.getStore()?.machine);
  await waitForSync();
  if (last !== undefined) table.unsynced.splice(0, table.unsynced.indexOf(last) + 1);
}

export function readRange(table: Table, { gt, gte, lt, lte, reverse, limit }: Range): Buffer[][] {
  const find = (key: Buffer | undefined, suffix = ''): number | undefined =>
    key && table.find(key.toString('latin1') + suffix);
  const keys = table.keys.slice(find(gte) ?? find(gt, '\0'), find(lt) ?? find(lte, '\0'));
  return (reverse ? keys.toReversed() : keys)
    .slice(0, limit >= 0 ? limit : undefined)
    .map((key) => [Buffer.from(key, 'latin1'), Buffer.from(table.values.get(key) ?? [])]);
}
