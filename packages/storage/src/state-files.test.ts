// Tests the state against missing, truncated and corrupt files of the real database.
import { randomBytes } from 'node:crypto';
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import { createKeyring } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { storageKeyBytesMax } from './limits.ts';
import { findDatabaseFile, flipBit } from './raw-database.fixture.ts';
import { isCorruptionError, StateDatabase, databaseWriteBufferBytes } from './state-database.ts';
import { openStateDb, type StateDb } from './state-db.ts';
import { inspectCurrentDatabase } from './state-directory.ts';
import { StateViewReader } from './state-view-reader.ts';

const random = createPooledRandom();
const keyring = createKeyring({ clusterId: 'c1', nowMs: 1, random });
const sealer = new RecordSealer({ keyring, use: 'state', random });
const kv = MountId('kv');

let folder: string;
let directory: string;
let path: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-files-'));
  directory = join(folder, 'state');
  path = join(directory, 'state-1');
});
afterEach(() => rmSync(folder, { recursive: true }));

async function open(at = directory): Promise<StateDb & AsyncDisposable> {
  const state = await openStateDb({
    directory: at,
    clusterId: 'c1',
    values: () => sealer,
    hashKey: () => keyring.getStableKey('state-hash'),
    onFatal: (error) => expect.unreachable(String(error)),
  });
  return Object.assign(state, { [Symbol.asyncDispose]: () => state.close() });
}

async function put(state: StateDb, keys: readonly string[], bytes = 100): Promise<number> {
  state.applyEntry(LogIndex(state.appliedIndex + 1), (writer) => {
    for (const key of keys) writer.mount(kv).put(key, randomBytes(bytes));
  });
  return await state.sync();
}

const listKeys = (state: StateDb): Promise<readonly string[]> => state.mountState(kv).keys({ prefix: '', limit: 1000 });
const names = Array.from({ length: 200 }, (_, at) => `k${at}`);

async function createClosedState(valueBytes: number): Promise<void> {
  await using state = await open();
  await put(state, names, valueBytes);
}

describe('after a crash', () => {
  /** Returns a copy of the state with entry 1 in one write-ahead log, entry 3 in the next, and perhaps entry 2. */
  async function copyWithTwoLogs({ hasSecondEntry }: { readonly hasSecondEntry: boolean }): Promise<string> {
    const copy = join(folder, 'copy');
    const first = await open();
    await put(first, ['a']);
    if (hasSecondEntry) await put(first, ['b']);
    cpSync(directory, copy, { recursive: true });
    if (!hasSecondEntry) await put(first, ['b']);
    await first.close();
    await using second = await open();
    await put(second, ['c']);
    const log = findDatabaseFile(path, /\.log$/);
    copyFileSync(log, join(copy, 'state-1', basename(log)));
    return copy;
  }

  it('recovers an earlier state if a write-ahead log has lost its end but the next one has not', async () => {
    await using state = await open(await copyWithTwoLogs({ hasSecondEntry: false }));
    expect([state.appliedIndex, await listKeys(state)]).toEqual([1, ['a']]);
  });

  it('changes no file if one cannot be read, and recovers once it can', async () => {
    const copy = await copyWithTwoLogs({ hasSecondEntry: false });
    const unreadable = join(copy, 'state-1', '999999.log');
    symlinkSync(unreadable, unreadable);
    const before = readdirSync(join(copy, 'state-1'));
    await expect(open(copy)).rejects.toMatchObject({ code: 'failed-precondition' });
    expect(readdirSync(join(copy, 'state-1'))).toEqual(before);
    unlinkSync(unreadable);
    await using state = await open(copy);
    expect(await listKeys(state)).toEqual(['a']);
  });

  it('replays two complete write-ahead logs', async () => {
    await using state = await open(await copyWithTwoLogs({ hasSecondEntry: true }));
    expect([state.appliedIndex, await listKeys(state)]).toEqual([3, ['a', 'b', 'c']]);
  });

  it('rejects a database whose manifest lacks its last table', async () => {
    const copy = join(folder, 'copy');
    const first = await open();
    await put(first, ['a']);
    await first.close();
    cpSync(directory, copy, { recursive: true });
    const second = await open();
    await put(second, ['b']);
    await second.close();
    await using third = await open();
    await put(third, ['c']);
    rmSync(findDatabaseFile(join(copy, 'state-1'), /\.log$/));
    const log = findDatabaseFile(path, /\.log$/);
    copyFileSync(log, join(copy, 'state-1', basename(log)));
    await expect(open(copy)).rejects.toMatchObject({
      code: 'corrupt',
      message: expect.stringContaining('has lost writes'),
    });
  });

  it('creates the first database again if it was not complete', async () => {
    mkdirSync(path, { recursive: true });
    writeFileSync(join(directory, 'current'), 'none\n');
    writeFileSync(join(path, 'CURRENT'), 'MANIFEST-000001\n');
    await using state = await open();
    expect([state.appliedIndex, readFileSync(join(directory, 'current'), 'utf8')]).toEqual([0, 'state-1\n']);
  });
});

it('rejects a write-ahead log with a flipped bit before synced writes', async () => {
  const copy = join(folder, 'copy');
  await using state = await open();
  for (const name of names.slice(0, 40)) await put(state, [name], 5000);
  cpSync(directory, copy, { recursive: true });
  flipBit(findDatabaseFile(join(copy, 'state-1'), /\.log$/));
  const opening = open(copy).then((opened) => opened.close().then(() => opened.appliedIndex));
  await expect(opening).rejects.toMatchObject({ code: 'corrupt' });
  // docs/cluster/disk.md describes this way to an earlier state, from which the node replays its log.
  rmSync(join(copy, 'state-1', 'SYNCED'));
  await using earlier = await open(copy);
  expect(await listKeys(earlier)).toEqual(names.slice(0, earlier.appliedIndex).toSorted());
});

it('rejects a manifest with a flipped bit in the length of a record, and keeps the tables', async () => {
  await createClosedState(100);
  const listTables = (): readonly string[] => readdirSync(path).filter((name) => name.endsWith('.sst'));
  const older = listTables();
  await createClosedState(100);
  const newer = listTables().filter((name) => !older.includes(name));
  const manifest = findDatabaseFile(path, /^MANIFEST/);
  const content = readFileSync(manifest);
  // A record has a checksum of 4 bytes, a length of 2 and a type of 1.
  // Only a record that adds a table is this long.
  const offsets: number[] = [];
  for (let at = 0; at < content.length; at += 7 + content.readUInt16LE(at + 4)) offsets.push(at);
  const last = offsets.findLast((at) => content.readUInt16LE(at + 4) > 60) ?? 0;
  content.writeUInt8(content.readUInt8(last + 5) ^ 16, last + 5);
  writeFileSync(manifest, content);
  const outcome = await open().then(
    (opened) => opened.close().then(() => `opened at entry ${opened.appliedIndex}`),
    (error: unknown) => (isCorruptionError(error) ? 'corrupt' : error),
  );
  expect([outcome, listTables()]).toEqual(['corrupt', expect.arrayContaining([...newer])]);
});

it('keeps the tables if it rejects a database that has lost writes', async () => {
  const copy = join(folder, 'copy');
  const copyPath = join(copy, 'state-1');
  await createClosedState(100);
  cpSync(directory, copy, { recursive: true });
  await createClosedState(100);
  const table = findDatabaseFile(path, /\.sst$/);
  copyFileSync(table, join(copyPath, basename(table)));
  await using state = await open();
  await put(state, ['c']);
  rmSync(findDatabaseFile(copyPath, /\.log$/));
  const log = findDatabaseFile(path, /\.log$/);
  copyFileSync(log, join(copyPath, basename(log)));
  await expect(open(copy)).rejects.toMatchObject({ message: expect.stringContaining('has lost writes') });
  expect(readdirSync(copyPath)).toContain(basename(table));
});

it('syncs even if it cannot record the synced batch', async () => {
  await using state = await open();
  mkdirSync(join(path, 'SYNCED'));
  expect(await put(state, ['a'])).toBe(1);
});

const truncate = (file: string): void => truncateSync(file, 5);

it.each([
  [/^CURRENT$/, rmSync],
  [/^CURRENT$/, flipBit],
  [/^MANIFEST/, rmSync],
  [/^MANIFEST/, flipBit],
  [/^MANIFEST/, truncate],
  [/^OPTIONS/, truncate],
  [/\.sst$/, rmSync],
  [/\.sst$/, truncate],
])('refuses to open, and keeps the tables, if %s is damaged (case %#)', async (pattern, damage) => {
  await createClosedState(100);
  damage(findDatabaseFile(path, pattern));
  const listTables = (): readonly string[] => readdirSync(path).filter((name) => name.endsWith('.sst'));
  const tables = listTables();
  await expect(open()).rejects.toMatchObject({ code: 'corrupt' });
  expect(listTables()).toEqual(tables);
});

describe.each([
  ['a flipped bit in a table', 500, /\.sst$/, flipBit],
  ['a flipped bit in a blob file', 5000, /\.blob$/, flipBit],
  ['a missing blob file', 5000, /\.blob$/, rmSync],
])('%s', (_name, valueBytes, pattern, damage) => {
  beforeEach(async () => {
    await createClosedState(valueBytes);
    damage(findDatabaseFile(path, pattern));
  });

  it.each<[string, (state: StateDb) => Promise<unknown>]>([
    ['a read', async (state) => names.map((name) => state.mountState(kv).get(name))],
    ['a list', listKeys],
    ['the scrub', (state) => state.integrity.scan(async () => 'continue').then(() => listKeys(state))],
  ])('marks the state as corrupt in %s', async (_, read) => {
    await using state = await open();
    await expect(read(state)).rejects.toMatchObject({ code: 'unavailable' });
    expect(state.integrity.corruption).toBeDefined();
  });

  it('fails the inspection before a recovery', async () => {
    await expect(inspectCurrentDatabase(directory, 'c1')).rejects.toMatchObject({ code: 'corrupt' });
  });
});

it('marks the state as corrupt, and keeps running, if a compaction finds a corrupt table', async () => {
  await createClosedState(500);
  flipBit(findDatabaseFile(path, /\.sst$/));
  await using state = await open();
  // These keys follow the table's last key, so that no read touches the corrupt block.
  for (let round = 0; state.integrity.corruption === undefined && round < 100; round++)
    await put(
      state,
      [0, 1, 2, 3].map((at) => `z${round}-${at}`),
      databaseWriteBufferBytes / 8,
    );
  expect(state.integrity.corruption).toContain('checksum mismatch');
  // The log must keep the entries that the database has discarded.
  expect(await state.sync()).toBeLessThan(state.appliedIndex);
});

it('fails a scrub if a lookup returns an older value than a scan', async () => {
  await createClosedState(100);
  const database = new StateDatabase(path);
  const old = database.snapshot();
  const state = await open();
  await put(state, ['k7']);
  const snapshot = database.snapshot();
  const faulty = {
    scanRecords: snapshot.scanRecords.bind(snapshot),
    get: (key: string) => (key.endsWith('/k7') ? old : snapshot).get(key),
  };
  const reader = new StateViewReader(faulty, { clusterId: 'c1', checksLookups: true });
  expect(() => reader.read(reader.read(0).data.length)).toThrow('a lookup and a scan return different values');
  await database.close();
  await state.close();
});

it('encodes a block of a view again after a scan has failed halfway', async () => {
  await createClosedState(100);
  await using database = new StateDatabase(path);
  const snapshot = database.snapshot();
  let isFailing = false;
  const faulty = {
    get: snapshot.get.bind(snapshot),
    *scanRecords(range: { prefix: string; afterKey: string }) {
      yield* snapshot.scanRecords(range).take(isFailing ? 3 : Number.POSITIVE_INFINITY);
      if (isFailing) throw new Error('read error');
    },
  };
  const reader = new StateViewReader(faulty, { clusterId: 'c1', checksLookups: false });
  const offset = reader.read(0).data.length;
  const { data } = reader.read(offset);
  isFailing = true;
  expect(() => reader.read(offset)).toThrow('read error');
  isFailing = false;
  expect(Buffer.compare(reader.read(offset).data, data)).toBe(0);
});

it('reads and lists keys of the maximum length, and finds no longer ones', async () => {
  await using state = await open();
  const stem = 'x'.repeat(storageKeyBytesMax - 1);
  await put(state, [`${stem}a`, `${stem}b`, `${'x'.repeat(1000)}y`]);
  const view = state.mountState(kv);
  const tooLong = `${stem}a${'a'.repeat(5000)}`;
  expect(await view.keys({ prefix: stem, limit: 9 })).toEqual([`${stem}a`, `${stem}b`]);
  expect(await view.keys({ prefix: stem, from: tooLong, limit: 9 })).toEqual([`${stem}b`]);
  expect([await view.keys({ prefix: tooLong, limit: 9 }), view.get(tooLong)]).toEqual([[], undefined]);
});
