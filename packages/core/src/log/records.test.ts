import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { NodeId } from '@lockstep/contract/ids';
import { Level } from 'level';
import { afterEach, describe, expect, test } from 'vitest';
import { copyOpenLog } from './copy-open-log.fixture.ts';
import { defaultLogStorageTuning, type LogStorageTuning, type OpenedLog, openLevelLog } from './level-log.ts';
import { logRecordBytesMax, entriesPerLogRecordMax } from './limits.ts';
import {
  createBatch,
  compactLog,
  createEntries,
  createEntry,
  createHardState,
  readRange,
  summarizeLog,
  createSnapshotMeta,
  threeVoters,
  writeBatches,
} from './log-samples.fixture.ts';
import type { LogStore } from './log-store.ts';

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

async function newDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'records-'));
  cleanups.push(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

async function openIn(directory: string, layout: LogStorageTuning = defaultLogStorageTuning): Promise<OpenedLog> {
  const opened = await openLevelLog({
    directory,
    clusterId: 'c1',
    node: NodeId(1),
    format: { incarnation: 77, membership: threeVoters },
    onFatal: (error) => expect.unreachable(error.message),
    layout,
  });
  cleanups.push(() => opened.store.close());
  return opened;
}

/** Opens a copy of the directory to simulate a restart after a crash. */
async function reopenAfterCrash(directory: string): Promise<OpenedLog> {
  const copy = await newDirectory();
  await copyOpenLog(directory, copy);
  return openIn(copy);
}

function openRawDatabase(directory: string): Level<Buffer, Buffer> {
  return new Level<Buffer, Buffer>(directory, { keyEncoding: 'buffer', valueEncoding: 'buffer', compression: false });
}

/** Lists the start index and size of each record in a closed log. */
async function listRecords(directory: string): Promise<readonly (readonly [start: number, bytes: number])[]> {
  const database = openRawDatabase(directory);
  const found = await database.iterator({ gte: Buffer.from('l'), lt: Buffer.from('m') }).all();
  await database.close();
  return found.map(([key, value]) => [Number(key.readBigUInt64BE(1)), value.length]);
}

/** Creates a log with three records: entries 1–4 and 5–8 in term 1, and entries 9–12 in term 2. */
async function createThreeRecordLog(): Promise<{ readonly directory: string; readonly store: LogStore }> {
  const directory = await newDirectory();
  const { store } = await openIn(directory);
  await writeBatches(store, createBatch({ entries: createEntries(1, 4) }));
  await writeBatches(store, createBatch({ entries: createEntries(5, 8) }));
  await writeBatches(store, createBatch({ entries: createEntries(9, 12, 2), hardState: createHardState(2, 0, 0) }));
  return { directory, store };
}

describe('a write', () => {
  test('stores the entries of all its batches in one record', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory);
    await writeBatches(
      store,
      createBatch({ entries: createEntries(1, 3) }),
      createBatch({ entries: createEntries(4, 5, 2) }),
    );
    await writeBatches(store, createBatch({ entries: createEntries(6, 6, 2) }));
    await store.close();
    const found = await listRecords(directory);
    expect(found.map(([start]) => start)).toEqual([1, 6]);
    expect((await openIn(directory)).stored.tail).toEqual([...createEntries(1, 3), ...createEntries(4, 6, 2)]);
  });

  test('stores one record per entry if the layout requires it', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory, { ...defaultLogStorageTuning, recordEntriesMax: 1 });
    await writeBatches(store, createBatch({ entries: createEntries(1, 3) }));
    await store.close();
    expect((await listRecords(directory)).map(([start]) => start)).toEqual([1, 2, 3]);
    expect((await openIn(directory)).stored.lastIndex).toBe(3);
  });

  test('splits records at the size limits', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory);
    const half = logRecordBytesMax / 2;
    await writeBatches(
      store,
      createBatch({ entries: [createEntry(1, 1, half), createEntry(2, 1, half), createEntry(3, 1, 1)] }),
    );
    await writeBatches(
      store,
      createBatch({
        entries: Array.from({ length: entriesPerLogRecordMax + 1 }, (_, at) => createEntry(4 + at, 1, 0)),
      }),
    );
    await writeBatches(
      store,
      createBatch({
        entries: [createEntry(5000, 1), createEntry(5001, 1)].map((one, at) => ({
          ...one,
          index: createEntry(4 + entriesPerLogRecordMax + 1 + at, 1).index,
        })),
      }),
    );
    await store.close();
    const starts = (await listRecords(directory)).map(([start]) => start);
    expect(starts).toEqual([1, 3, 4, 4 + entriesPerLogRecordMax, 5 + entriesPerLogRecordMax]);
    expect((await openIn(directory)).stored.lastIndex).toBe(6 + entriesPerLogRecordMax);
  });
});

describe('a record of several entries', () => {
  test.each([9, 8, 7, 6, 5, 4, 3, 2, 1])('can be truncated at %i and appended to, also after a crash', async (from) => {
    const { directory, store } = await createThreeRecordLog();
    await writeBatches(
      store,
      createBatch({ truncateFrom: createEntry(from, 3).index, entries: createEntries(from, from + 1, 3) }),
    );
    const retained = createEntries(1, 12)
      .map((one) => (one.index > 8 ? createEntry(one.index, 2) : one))
      .filter((one) => one.index < from);
    const expected = [...retained, ...createEntries(from, from + 1, 3)];
    expect(await readRange(store, { from: 1, until: 20 })).toEqual(expected);
    const { stored, store: reopened } = await reopenAfterCrash(directory);
    expect(stored.tail).toEqual(expected);
    await writeBatches(reopened, createBatch({ entries: createEntries(from + 2, from + 3, 4) }));
    expect(await readRange(reopened, { from, until: 20 })).toEqual([
      ...createEntries(from, from + 1, 3),
      ...createEntries(from + 2, from + 3, 4),
    ]);
  });

  test.each([1, 3, 4, 5, 8, 11, 12])(
    'is kept until all its entries are compacted (compaction to %i)',
    async (index) => {
      const { directory, store } = await createThreeRecordLog();
      await compactLog(store, createSnapshotMeta(index, index > 8 ? 2 : 1));
      expect(await readRange(store, { from: index, until: 13 })).toBe('compacted');
      const left = await readRange(store, { from: index + 1, until: 13 });
      expect(left === 'compacted' ? left : left.map((one) => one.index)).toEqual(
        Array.from({ length: 12 - index }, (_, offset) => index + 1 + offset),
      );
      const { stored, store: reopened } = await reopenAfterCrash(directory);
      expect([stored.firstIndex, stored.lastIndex]).toEqual([index + 1, 12]);
      await writeBatches(reopened, createBatch({ entries: createEntries(13, 13, 2) }));
      await compactLog(reopened, createSnapshotMeta(13, 2));
      await reopened.close();
      await store.close();
      const starts = (await listRecords(directory)).map(([start]) => start);
      expect(starts.every((start) => start > index - 4)).toBe(true);
    },
  );

  test.each([6, 7, 8, 9, 10])('can be truncated at %i after partial compaction', async (from) => {
    const { directory, store } = await createThreeRecordLog();
    await compactLog(store, createSnapshotMeta(5, 1));
    await writeBatches(
      store,
      createBatch({ truncateFrom: createEntry(from, 3).index, entries: createEntries(from, from, 3) }),
    );
    const expected = [...createEntries(6, 8), ...createEntries(9, 12, 2)]
      .filter((one) => one.index < from)
      .concat(createEntries(from, from, 3));
    expect(await readRange(store, { from: 6, until: 20 })).toEqual(expected);
    const { stored } = await reopenAfterCrash(directory);
    expect(stored.tail).toEqual(expected);
    expect(stored.firstIndex).toBe(6);
  });

  test.each([6, 8, 12, 20])('is discarded when the log is reset to a snapshot at %i', async (index) => {
    const { directory, store } = await createThreeRecordLog();
    await writeBatches(
      store,
      createBatch({ snapshot: createSnapshotMeta(index, 3), hardState: createHardState(3, 0, index) }),
    );
    const first = await reopenAfterCrash(directory);
    expect(summarizeLog(first.stored)).toMatchObject({ first: index + 1, last: index, runs: '' });
    await writeBatches(store, createBatch({ entries: createEntries(index + 1, index + 2, 3) }));
    expect((await reopenAfterCrash(directory)).stored.tail).toEqual(createEntries(index + 1, index + 2, 3));
  });

  test('can be read from any index, within the byte limit', async () => {
    const { store } = await createThreeRecordLog();
    const all = [...createEntries(1, 8), ...createEntries(9, 12, 2)];
    for (let from = 1; from <= 12; from++)
      for (let until = from + 1; until <= 13; until++)
        expect(await readRange(store, { from, until })).toEqual(all.slice(from - 1, until - 1));
    expect(await readRange(store, { from: 3, until: 13, bytesMax: 50 })).toEqual(all.slice(2, 4));
  });
});

describe('log format versions', () => {
  /** A format 1 log in hex. It has entries 1 (compacted) to 4, and entry 4 is a `control` entry in term 2. */
  const formatOne: readonly (readonly [key: string, value: string])[] = [
    ['68', 'f1837399020000000000000000000000000000000300000000000000'],
    ['6c0000000000000002', '69ba19164cfd5de501010000000000000002020202'],
    ['6c0000000000000003', '96b7597269ba191601010000000000000003030303'],
    ['6c0000000000000004', '49f8728396b7597203020000000000000004040404'],
    [
      '6d',
      '6efd1d44017b226964656e74697479223a7b22636c75737465724964223a226331222c226e6f6465223a312c22696e63' +
        '61726e6174696f6e223a37377d2c22736e617073686f74223a7b226964223a22736e617073686f742d31222c22696e64' +
        '6578223a312c227465726d223a312c226d656d62657273686970223a7b22766f74657273223a5b312c322c335d2c2276' +
        '6f746572734f7574676f696e67223a5b5d2c226c6561726e657273223a5b5d2c226c6561726e6572734e657874223a5b' +
        '5d2c226175746f4c65617665223a66616c73657d7d2c22636861696e223a333834383134323135362c226d656d626572' +
        '73686970223a7b22766f74657273223a5b312c322c335d2c22766f746572734f7574676f696e67223a5b5d2c226c6561' +
        '726e657273223a5b5d2c226c6561726e6572734e657874223a5b5d2c226175746f4c65617665223a66616c73657d2c22' +
        '6170706c6965644d656d62657273686970496e646578223a317d',
    ],
  ];
  const formatOneMarker = '314d4b4ce79f648d0300000000000000020000000000000000000000000000000400000000000000';

  async function formatOneLog(): Promise<string> {
    const directory = await newDirectory();
    const database = openRawDatabase(directory);
    for (const [key, value] of formatOne)
      await database.put(Buffer.from(key, 'hex'), Buffer.from(value, 'hex'), { sync: true });
    await database.close();
    await writeFile(join(directory, 'MARKER'), Buffer.from(formatOneMarker, 'hex'));
    return directory;
  }

  async function formatByte(directory: string): Promise<number | undefined> {
    const database = openRawDatabase(directory);
    const meta = await database.get(Buffer.from('m'));
    await database.close();
    return meta?.[4];
  }

  test.each([1, 3])('rejects format %i without changing the log', async (format) => {
    const directory = await formatOneLog();
    const database = openRawDatabase(directory);
    const meta = Buffer.from(formatOne.at(-1)?.[1] ?? '', 'hex');
    meta[4] = format;
    meta.writeUInt32LE(crc32(meta.subarray(4), crc32(Buffer.from('m'))), 0);
    await database.put(Buffer.from('m'), meta, { sync: true });
    await database.close();
    await expect(openIn(directory)).rejects.toMatchObject({
      code: 'failed-precondition',
      message: `log has format ${format}; this build supports 2`,
    });
    expect(await formatByte(directory)).toBe(format);
  });
});
