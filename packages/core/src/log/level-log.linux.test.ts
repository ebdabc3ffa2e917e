import { spawnSync } from 'node:child_process';
import { cp, mkdtemp, open, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeId } from '@lockstep/contract/ids';
import { Level } from 'level';
import { afterEach, describe, expect, test } from 'vitest';
import { copyOpenLog } from './copy-open-log.fixture.ts';
import { defaultLogStorageTuning, type LevelLogOptions, type OpenedLog, openLevelLog } from './level-log.ts';
import { storedEntryBytesMax } from './entry-records.ts';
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
  const directory = await mkdtemp(join(tmpdir(), 'level-log-'));
  cleanups.push(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

async function openIn(directory: string, options: Partial<LevelLogOptions> = {}): Promise<OpenedLog> {
  const opened = await openLevelLog({
    directory,
    clusterId: 'c1',
    node: NodeId(1),
    format: { incarnation: 77, membership: threeVoters },
    onFatal: (error) => expect.unreachable(error.message),
    ...options,
  });
  cleanups.push(() => opened.store.close());
  return opened;
}

/** Copies the directory to capture the state that a process crash would leave. */
async function takeCrashImage(directory: string): Promise<string> {
  const copy = await newDirectory();
  await copyOpenLog(directory, copy);
  return copy;
}

async function newestLogFile(directory: string): Promise<string> {
  const names = (await readdir(directory)).filter((name) => name.endsWith('.log'));
  return join(directory, names.toSorted().at(-1) ?? 'none');
}

async function getDirectorySize(directory: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(directory)) {
    // LevelDB may delete files concurrently.
    const found = await stat(join(directory, name)).catch(() => undefined);
    bytes += found?.size ?? 0;
  }
  return bytes;
}

async function flipBit(file: string, offset: number): Promise<void> {
  const handle = await open(file, 'r+');
  const byte = Buffer.alloc(1);
  await handle.read(byte, 0, 1, offset);
  byte[0] = (byte[0] ?? 0) ^ 4;
  await handle.write(byte, 0, 1, offset);
  await handle.close();
}

/** Creates a crash image with `count` individually written 700-byte entries, in term 1 with a vote for node 2. */
async function createImage(count: number): Promise<string> {
  const directory = await newDirectory();
  const { store } = await openIn(directory);
  await writeBatches(store, createBatch({ hardState: createHardState(1, 2, 0) }));
  for (let index = 1; index <= count; index++)
    await writeBatches(store, createBatch({ entries: [createEntry(index, 1, 700)] }));
  return takeCrashImage(directory);
}

async function changeDatabase(
  directory: string,
  change: (database: Level<Buffer, Buffer>) => Promise<void>,
): Promise<void> {
  const options = { keyEncoding: 'buffer', valueEncoding: 'buffer', compression: false };
  const database = new Level<Buffer, Buffer>(directory, options);
  await database.open();
  await change(database);
  await database.close();
}

function entryKey(index: number): Buffer {
  const key = Buffer.alloc(9, 'l');
  key.writeBigUInt64BE(BigInt(index), 1);
  return key;
}

describe('corruption detection', () => {
  test('reports the file and offset of a flipped bit in the middle of the write-ahead log', async () => {
    const image = await createImage(100);
    const file = await newestLogFile(image);
    await flipBit(file, 35_000);
    await expect(openIn(image)).rejects.toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(
        new RegExp(
          `^${file} is corrupt at offset 3[45]\\d{3}: .*another write begins at 3[56]\\d{3}; .*remove it from the cluster and let it join again`,
        ),
      ),
    });
  });

  test('detects a flipped bit anywhere before the last record', async () => {
    const image = await createImage(12);
    // Use a MARKER file that records only 11 entries as synced, so that losing the last entry is not reported as
    // corruption.
    await cp(join(await createImage(11), 'MARKER'), join(image, 'MARKER'));
    const file = await newestLogFile(image);
    const original = await readFile(file);
    const lastRecord = original.length - 700 - 60;
    for (let offset = 0; offset < original.length; offset += 389) {
      const changed = Buffer.from(original);
      changed[offset] = (changed[offset] ?? 0) ^ (1 << (offset % 8));
      await writeFile(file, changed);
      const attempt = openIn(await takeCrashImage(image));
      if (offset < lastRecord) await expect(attempt, `offset ${offset}`).rejects.toMatchObject({ code: 'corrupt' });
      else expect((await attempt).stored.lastIndex).toBe(11);
    }
  });

  test('does not treat a zeroed page in the middle as padding', async () => {
    const image = await createImage(60);
    const file = await newestLogFile(image);
    const bytes = await readFile(file);
    bytes.fill(0, 8192, 12_288);
    await writeFile(file, bytes);
    await expect(openIn(image)).rejects.toThrow(/is corrupt at offset \d+/);
  });

  test('detects a missing write by its sequence number', async () => {
    const image = await createImage(6);
    const file = await newestLogFile(image);
    const bytes = await readFile(file);
    // Size in bytes of a write-ahead log record that holds one test entry.
    const record = 7 + 12 + 1 + 1 + 9 + 2 + 717;
    const start = bytes.length - 3 * record;
    await writeFile(file, Buffer.concat([bytes.subarray(0, start), bytes.subarray(start + record)]));
    await expect(openIn(image)).rejects.toThrow(/found sequence number \d+, expected \d+/);
  });

  test('detects a lost synced tail with the marker file', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory);
    for (let index = 1; index <= 5; index++)
      await writeBatches(store, createBatch({ entries: [createEntry(index, 1, 700)] }));
    await store.close();
    const file = await newestLogFile(directory);
    await truncate(file, (await stat(file)).size - 1500);
    await expect(openIn(directory)).rejects.toThrow(
      'log is corrupt: it ends at 2, but entries up to 5 were durable: a synced tail is lost',
    );
  });

  test('detects a lost vote even before the marker interval has elapsed', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory);
    await writeBatches(store, createBatch({ hardState: createHardState(4, 0, 0) }));
    const before = (await stat(await newestLogFile(directory))).size;
    await writeBatches(store, createBatch({ hardState: createHardState(4, 3, 0) }));
    const image = await takeCrashImage(directory);
    await truncate(await newestLogFile(image), before);
    await expect(openIn(image)).rejects.toThrow('hard state is corrupt: it lost a vote for node 3 in term 4');
    const emptied = await takeCrashImage(directory);
    await truncate(await newestLogFile(emptied), 0);
    await expect(openIn(emptied)).rejects.toThrow(/it is empty, but a marker file exists/);
  });

  test('detects missing, modified and moved entries, and entries from another log', async () => {
    const image = await createImage(9);
    const after = async (change: (database: Level<Buffer, Buffer>) => Promise<void>): Promise<string> => {
      const copy = await takeCrashImage(image);
      await changeDatabase(copy, change);
      return openIn(copy).then(
        () => 'opened',
        (error: Error) => error.message.split(';')[0] ?? '',
      );
    };
    expect(await after((database) => database.del(entryKey(4)))).toBe(
      'log is corrupt: entry 5 follows entry 3: those between are missing',
    );
    expect(
      await after(async (database) => {
        const value = await database.get(entryKey(4));
        value[300] = 1;
        await database.put(entryKey(4), value);
      }),
    ).toBe('log entry 4 is corrupt: checksum mismatch');
    expect(await after(async (database) => database.put(entryKey(5), await database.get(entryKey(4))))).toBe(
      'log entry 5 is corrupt: checksum mismatch',
    );
    const otherDirectory = await newDirectory();
    const { store } = await openIn(otherDirectory);
    await writeBatches(store, createBatch({ entries: createEntries(1, 4) }));
    await writeBatches(store, createBatch({ entries: createEntries(5, 5) }));
    await store.close();
    let foreign: Buffer = Buffer.alloc(0);
    await changeDatabase(otherDirectory, async (database) => {
      foreign = await database.get(entryKey(5));
    });
    expect(await after((database) => database.put(entryKey(5), foreign))).toBe(
      'log is corrupt: entry 5 does not belong to the log before it',
    );
  });

  test('detects a commit index past the end, and a missing marker or metadata', async () => {
    const image = await createImage(3);
    const committed = await newDirectory();
    const { store } = await openIn(committed);
    await writeBatches(store, createBatch({ hardState: createHardState(1, 0, 4) }));
    await expect(openIn(await takeCrashImage(committed))).rejects.toThrow(
      'it ends at 0, but entries up to 4 were committed',
    );

    const noMarker = await takeCrashImage(image);
    await rm(join(noMarker, 'MARKER'));
    await expect(openIn(noMarker)).rejects.toThrow(/its marker file is missing/);

    const badMarker = await takeCrashImage(image);
    await flipBit(join(badMarker, 'MARKER'), 20);
    await flipBit(join(badMarker, 'MARKER'), 4096 + 20);
    await expect(openIn(badMarker)).rejects.toThrow(/neither of its slots can be read/);

    for (const key of ['h', 'm']) {
      const copy = await takeCrashImage(image);
      await changeDatabase(copy, (database) => database.del(Buffer.from(key)));
      await expect(openIn(copy)).rejects.toThrow('its meta record or its hard state is missing');
    }
    const empty = await newDirectory();
    await cp(join(image, 'MARKER'), join(empty, 'MARKER'));
    await expect(openIn(empty)).rejects.toThrow(/it is empty, but a marker file exists/);
  });
});

describe('recovery without corruption', () => {
  test('accepts a file truncated within its last record', async () => {
    const image = await createImage(50);
    const file = await newestLogFile(image);
    await truncate(file, (await stat(file)).size - 300);
    // A torn write was never synced, so use a MARKER file that records only the preceding 49 entries as synced.
    await cp(join(await createImage(49), 'MARKER'), join(image, 'MARKER'));
    const { stored, store } = await openIn(image);
    expect(stored.lastIndex).toBe(49);
    await writeBatches(store, createBatch({ entries: [createEntry(50, 1)] }));
    expect(summarizeLog((await openIn(await takeCrashImage(image))).stored).last).toBe(50);
  });

  test('accepts a torn write whose fragments only partly reached the disk', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory);
    await writeBatches(store, createBatch({ entries: [createEntry(1, 1)] }));
    const marker = await readFile(join(directory, 'MARKER'));
    await writeBatches(store, createBatch({ entries: [createEntry(2, 1, 200_000)] }));
    const image = await takeCrashImage(directory);
    await writeFile(join(image, 'MARKER'), marker);
    const file = await newestLogFile(image);
    const bytes = await readFile(file);
    bytes.fill(0, 40_960, 45_056);
    await writeFile(file, bytes);
    expect((await openIn(image)).stored.lastIndex).toBe(1);
  });

  test('accepts a write whose header crosses a block boundary at any offset', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory);
    await writeBatches(store, createBatch({ entries: [createEntry(1, 1)] }));
    // Bytes added to each entry: fragment header, batch header, operation tag, key, two lengths and entry header.
    const overhead = 7 + 12 + 1 + 1 + 9 + 3 + 17;
    const block = 32 * 1024;
    let index = 1;
    for (let left = 0; left <= 20; left++) {
      const { size } = await stat(await newestLogFile(directory));
      const bytes = block - (size % block) - left - overhead;
      await writeBatches(store, createBatch({ entries: [createEntry(++index, 1, bytes)] }));
      expect((await stat(await newestLogFile(directory))).size % block).toBe((block - left) % block);
      await writeBatches(store, createBatch({ entries: [createEntry(++index, 1, 50)] }));
    }
    expect((await openIn(await takeCrashImage(directory))).stored.lastIndex).toBe(index);
  });

  test('accepts a marker file with one unreadable slot', async () => {
    const image = await createImage(3);
    await flipBit(join(image, 'MARKER'), 20);
    expect((await openIn(image)).stored.lastIndex).toBe(3);
  });

  test('accepts a log that Raft truncated below the marker index', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory, { now: () => 0 });
    await writeBatches(store, createBatch({ entries: createEntries(1, 40), hardState: createHardState(1, 1, 3) }));
    await writeBatches(
      store,
      createBatch({
        truncateFrom: createEntry(5, 2).index,
        entries: createEntries(5, 6, 2),
        hardState: createHardState(2, 0, 3),
      }),
    );
    expect((await openIn(await takeCrashImage(directory))).stored.lastIndex).toBe(6);
  });

  test('deletes compacted entries left behind by a crash', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory, { layout: { ...defaultLogStorageTuning, recordEntriesMax: 1 } });
    await writeBatches(store, createBatch({ entries: createEntries(1, 2000), hardState: createHardState(1, 0, 2000) }));
    await compactLog(store, createSnapshotMeta(1990, 1));
    const image = await takeCrashImage(directory);
    const { stored, store: reopened } = await openIn(image);
    expect(summarizeLog(stored)).toMatchObject({ first: 1991, last: 2000 });
    while ((await listEntryKeys(image)).some((index) => index < 1991)) {
      await writeBatches(reopened, createBatch({ hardState: createHardState(1, 0, 2000) }));
    }
    expect((await openIn(await takeCrashImage(image))).stored.firstIndex).toBe(1991);
  });

  test('updates the marker after writes stop', async () => {
    const directory = await newDirectory();
    const { store } = await openIn(directory);
    await writeBatches(store, createBatch({ entries: createEntries(1, 3) }));
    const readMarkerIndex = async (): Promise<number> => {
      const bytes = await readFile(join(directory, 'MARKER'));
      return Math.max(...[32, 4096 + 32].map((at) => (at < bytes.length ? Number(bytes.readBigUInt64LE(at)) : 0)));
    };
    await expect.poll(readMarkerIndex, { interval: 5 }).toBe(3);
  });
});

/** Lists the indexes of all record keys, using a copy of the database. */
async function listEntryKeys(directory: string): Promise<readonly number[]> {
  const copy = await takeCrashImage(directory);
  const found: number[] = [];
  await changeDatabase(copy, async (database) => {
    for (const key of await database.keys({ gte: entryKey(0), lt: Buffer.from('m') }).all()) {
      found.push(Number(key.readBigUInt64BE(1)));
    }
  });
  return found;
}

test('compaction reclaims disk space and keeps later entries', async () => {
  const directory = await newDirectory();
  const layout = { ...defaultLogStorageTuning, writeBufferBytes: 1_000_000, reclaimBytesMin: 4_000_000 };
  const { store } = await openIn(directory, { layout });
  const last = 1_000;
  for (let index = 1; index <= last; index++)
    await writeBatches(
      store,
      createBatch({ hardState: createHardState(1, 2, index - 1), entries: [createEntry(index, 1, 16_000)] }),
    );
  await expect.poll(() => getDirectorySize(directory)).toBeGreaterThan(15_000_000);
  await compactLog(store, createSnapshotMeta(last - 2, 1));
  await expect.poll(() => getDirectorySize(directory)).toBeLessThan(2_000_000);
  expect(await readRange(store, { from: last - 1, until: last + 1 })).toMatchObject([
    { index: last - 1 },
    { index: last },
  ]);
  await store.close();
  expect((await openIn(directory)).stored).toMatchObject({ firstIndex: last - 1, lastIndex: last });
});

describe('a directory belongs to one node and one process', () => {
  test('rejects an empty directory without the format option', async () => {
    const directory = await newDirectory();
    const options = { directory, clusterId: 'c1', node: NodeId(1), onFatal: () => undefined };
    await expect(openLevelLog(options)).rejects.toMatchObject({ code: 'not-initialized' });
  });

  test('rejects a log that is already open or belongs to another cluster or node', async () => {
    const directory = await newDirectory();
    const { store, identity } = await openIn(directory);
    expect(identity).toEqual({ clusterId: 'c1', node: 1, incarnation: 77 });
    await expect(openIn(directory)).rejects.toThrow(/can't be opened: .*lock/i);
    await store.close();
    await expect(openIn(directory, { clusterId: 'c2' })).rejects.toThrow('belongs to cluster "c1", not to "c2"');
    await expect(openIn(directory, { node: NodeId(2) })).rejects.toThrow('belongs to node 1, not to 2');
    const again = await openIn(directory, { format: { incarnation: 88, membership: threeVoters } });
    expect(again.identity.incarnation).toBe(77);
  });
});

test('an entry at the size limit is written, one byte more is fatal', async () => {
  const fatal: Error[] = [];
  const { store } = await openIn(await newDirectory(), { onFatal: (error) => fatal.push(error) });
  await writeBatches(store, createBatch({ entries: [createEntry(1, 1, storedEntryBytesMax)] }));
  expect(fatal).toEqual([]);
  await new Promise<void>((resolve) => {
    store.write([createBatch({ entries: [createEntry(2, 1, storedEntryBytesMax + 1)] })], () =>
      expect.unreachable('answered'),
    );
    void store.close().then(resolve);
  });
  expect(fatal.map((error) => error.message)).toEqual([expect.stringContaining('log entry 2 is over 4194304 bytes')]);
});

const hasPrlimit = spawnSync('prlimit', ['--version']).status === 0;

test('a failed write calls onFatal once, stops acknowledgements and loses no acknowledged entry', async (context) => {
  if (!hasPrlimit) context.skip('prlimit is not installed');
  const directory = await newDirectory();
  const script = join(import.meta.dirname, 'write-until-full.fixture.ts');
  const child = spawnSync('prlimit', ['--fsize=300000', process.execPath, script, directory], {
    encoding: 'utf8',
    timeout: 15_000,
  });
  const events = child.stdout.trim().split('\n');
  expect(child.status, child.stderr).toBe(74);
  const acknowledged = events.filter((event) => event.startsWith('acknowledged')).length;
  expect(acknowledged).toBeGreaterThan(100);
  expect(events.slice(acknowledged)).toEqual([
    expect.stringMatching(/^fatal log store failed and is permanently closed: .*(File too large|EFBIG)/i),
    'closing',
  ]);
  const { stored } = await openIn(directory);
  expect(stored.lastIndex).toBeGreaterThanOrEqual(acknowledged);
});

test.each([
  [
    'a gap',
    (store: LogStore) => void writeBatches(store, createBatch({ entries: createEntries(4, 4) })),
    /entry 4 appended where the log expects 3/,
  ],
  [
    'a decreasing term',
    (store: LogStore) => void writeBatches(store, createBatch({ entries: createEntries(3, 3, 0) })),
    /term 0, below/,
  ],
  [
    'a truncation before the first index',
    (store: LogStore) => void writeBatches(store, createBatch({ truncateFrom: createEntry(1, 1).index })),
    /can't be truncated at 1/,
  ],
  [
    'a compaction with the wrong term',
    (store: LogStore) => void compactLog(store, createSnapshotMeta(2, 9)),
    /names term 9, not 1/,
  ],
  [
    'a compaction past the end',
    (store: LogStore) => void compactLog(store, createSnapshotMeta(9, 1)),
    /entry 9 is not in the log/,
  ],
  [
    'an entry that changed on the disk',
    (store: LogStore) => void readRange(store, { from: 2, until: 3 }),
    /entry 1 is corrupt: checksum mismatch/,
  ],
])('%s is fatal and changes nothing', async (_name, act, message) => {
  const directory = await newDirectory();
  const { store: first } = await openIn(directory);
  await writeBatches(first, createBatch({ entries: createEntries(1, 2), hardState: createHardState(1, 0, 2) }));
  await compactLog(first, createSnapshotMeta(1, 1));
  const fatal: string[] = [];
  await first.close();
  const { store } = await openIn(directory, { onFatal: (error) => fatal.push(error.message) });
  if (String(message).includes('checksum')) await corruptTableEntry(directory);
  act(store);
  await expect.poll(() => fatal).toEqual([expect.stringMatching(message)]);
  store.write([createBatch({ entries: createEntries(3, 3) })], () => expect.unreachable('answered'));
  await store.close();
});

/** Corrupts entry 2 in a table file while the log is open. LevelDB returns the corrupt value without an error. */
async function corruptTableEntry(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    if (!name.endsWith('.ldb')) continue;
    const at = (await readFile(join(directory, name))).indexOf(Buffer.from(createEntry(2, 1).data));
    if (at >= 0) await flipBit(join(directory, name), at + 3);
  }
}
