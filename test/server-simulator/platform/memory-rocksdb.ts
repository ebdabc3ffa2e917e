// The part of the RocksDB binding that the state uses, on the tables of memory-level.ts.
import { rmSync } from 'node:fs';
import { withDiskDelay } from './files.ts';
import { applyRows, openTable, readRange, type Row, syncTable, type Table, toRow } from './memory-level.ts';

interface RangeOptions {
  readonly start: Buffer;
  readonly end: Buffer;
  readonly limit?: number;
  readonly exclusiveStart?: boolean;
}

export const RocksDatabase = {
  config: (): void => undefined,
  open: (path: string, { disableWAL }: { readonly disableWAL: boolean }): object => {
    const table = openTable(path);
    return {
      store: { table },
      getBinarySync: (key: string) => table.get(key),
      getDBIntProperty: () => 0,
      getDBProperty: () => '',
      compact: withDiskDelay(() => syncTable(table)),
      syncWal: withDiskDelay(() => syncTable(table)),
      // RocksDB flushes when its last handle closes. Only a bulk load, which has one handle, depends on that.
      close: () => disableWAL && table.unsynced.splice(0),
      destroy: () => rmSync(path, { recursive: true, force: true }),
    };
  },
};

/** A batch of writes, or a snapshot. */
export class Transaction {
  readonly #table: Table;
  readonly #rows: Row[] = [];

  constructor({ table }: { readonly table: Table }, { disableSnapshot = false } = {}) {
    this.#table = disableSnapshot ? table : table.share();
  }

  putSync(key: string, value: Buffer): void {
    this.#rows.push(toRow({ key: Buffer.from(key), value }));
  }

  removeSync(key: string): void {
    this.#rows.push(toRow({ key: Buffer.from(key) }));
  }

  readonly commit = withDiskDelay(() => applyRows(this.#table, this.#rows));

  abort(): void {}

  getBinarySync(key: string): Buffer | undefined {
    const { lostPrefix } = this.#table;
    return lostPrefix !== undefined && key.startsWith(lostPrefix) ? undefined : this.#table.get(key);
  }

  getRange({ start, end, limit = -1, exclusiveStart = false }: RangeOptions): readonly object[] {
    const range = { [exclusiveStart ? 'gt' : 'gte']: start, lt: end, limit, reverse: false };
    return readRange(this.#table, range).map(([key, value]) => ({ key: key?.toString(), value }));
  }
}
