import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeId } from '@lockstep/contract/ids';
import { afterEach, describe, expect, test } from 'vitest';
import { copyOpenLog } from './copy-open-log.fixture.ts';
import { openLevelLog } from './level-log.ts';
import { logStoreQueueLengthMax } from './level-log-store.ts';
import {
  createBatch,
  compactLog,
  createEntries,
  createEntry,
  createHardState,
  readRange,
  saveMembership,
  summarizeLog,
  createSnapshotMeta,
  threeVoters,
  membershipWithLearner,
  writeBatches,
} from './log-samples.fixture.ts';
import type { LogStore, StoredLog } from './log-store.ts';
import { createEmptyMemoryLogImage, MemoryLog, type MemoryLogImage } from './memory-log.fixture.ts';

/** A test disk that holds one log. */
interface Disk {
  readonly open: () => Promise<{ stored: StoredLog; store: LogStore }>;
  /** Returns a copy of the disk as a crash would leave it, without closing the log. */
  readonly crash: () => Promise<Disk>;
}

const cleanups: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

function createMemoryDisk(image: MemoryLogImage = createEmptyMemoryLogImage(threeVoters)): Promise<Disk> {
  let current: MemoryLog | undefined;
  return Promise.resolve({
    open: () => {
      current = new MemoryLog(current?.durableImage() ?? image, { schedule: (work) => void setImmediate(work) });
      return Promise.resolve({ stored: current.stored(), store: current });
    },
    crash: () => createMemoryDisk(current?.durableImage() ?? image),
  });
}

async function createLevelDisk(copyOf?: string): Promise<Disk> {
  const directory = await mkdtemp(join(tmpdir(), 'level-log-'));
  cleanups.push(() => rm(directory, { recursive: true, force: true }));
  if (copyOf !== undefined) await copyOpenLog(copyOf, directory);
  return {
    open: async () => {
      const opened = await openLevelLog({
        directory,
        clusterId: 'c1',
        node: NodeId(1),
        format: { incarnation: 77, membership: threeVoters },
        onFatal: (error) => expect.unreachable(error.message),
      });
      cleanups.push(() => opened.store.close());
      return opened;
    },
    crash: () => createLevelDisk(directory),
  };
}

describe.each([
  { name: 'memory', disk: createMemoryDisk },
  { name: 'level', disk: () => createLevelDisk() },
])('the $name log store', ({ disk: newDisk }) => {
  test('a new log is empty, in term 0, with the membership it was formatted with', async () => {
    const disk = await newDisk();
    const { stored } = await disk.open();
    expect(summarizeLog(stored)).toEqual({ first: 1, last: 0, runs: '', tail: '' });
    expect(stored.hardState).toEqual(createHardState(0, 0, 0));
    expect(stored.membership).toEqual(threeVoters);
  });

  test('acknowledged writes survive a crash', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    await writeBatches(store, createBatch({ entries: createEntries(1, 3), hardState: createHardState(1, 2, 0) }));
    await writeBatches(store, createBatch({ entries: createEntries(4, 5, 2), hardState: createHardState(2, 3, 3) }));
    const { stored } = await (await disk.crash()).open();
    expect(summarizeLog(stored)).toEqual({ first: 1, last: 5, runs: '1:1 4:2', tail: '1:1 2:1 3:1 4:2 5:2' });
    expect(stored.hardState).toEqual(createHardState(2, 3, 3));
    expect(stored.tail[4]).toEqual(createEntry(5, 2));
  });

  test('round-trips empty entries and entries of every type', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    const types = ['noop', 'transactions', 'membership', 'control'] as const;
    const written = types.map((type, position) => ({ ...createEntry(position + 1, 1, position), type }));
    await writeBatches(store, createBatch({ entries: written }));
    expect(await readRange(store, { from: 1, until: 5 })).toEqual(written);
    expect((await (await disk.crash()).open()).stored.tail).toEqual(written);
  });

  test('truncation removes the whole old suffix, even if the new one is shorter', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    await writeBatches(store, createBatch({ entries: createEntries(1, 9), hardState: createHardState(1, 0, 2) }));
    await writeBatches(store, createBatch({ truncateFrom: createEntry(4, 2).index, entries: createEntries(4, 5, 2) }));
    expect(await readRange(store, { from: 3, until: 10 })).toEqual([
      createEntry(3, 1),
      createEntry(4, 2),
      createEntry(5, 2),
    ]);
    const { stored, store: reopened } = await (await disk.crash()).open();
    expect(summarizeLog(stored)).toMatchObject({ last: 5, runs: '1:1 4:2' });
    await writeBatches(reopened, createBatch({ entries: createEntries(6, 6, 3) }));
    expect(await readRange(reopened, { from: 6, until: 8 })).toEqual([createEntry(6, 3)]);
  });

  test('applies the batches of one write in order', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    const first = createBatch({ entries: createEntries(1, 6), hardState: createHardState(1, 1, 0) });
    const second = createBatch({
      truncateFrom: createEntry(4, 2).index,
      entries: createEntries(4, 4, 2),
      hardState: createHardState(2, 0, 0),
    });
    await writeBatches(store, first, second);
    const { stored } = await (await disk.crash()).open();
    expect(summarizeLog(stored)).toMatchObject({ last: 4, runs: '1:1 4:2' });
    expect(stored.hardState).toEqual(createHardState(2, 0, 0));
  });

  test('replaces the whole log on truncation at the first index', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    await writeBatches(store, createBatch({ entries: createEntries(1, 3) }));
    await writeBatches(store, createBatch({ truncateFrom: createEntry(1, 2).index, entries: createEntries(1, 2, 2) }));
    expect(summarizeLog((await (await disk.crash()).open()).stored)).toMatchObject({ first: 1, last: 2, runs: '1:2' });
  });

  test('a read stops at the byte limit or the end of the log, but always includes its first entry', async () => {
    const { store } = await (await newDisk()).open();
    await writeBatches(store, createBatch({ entries: createEntries(1, 5) }));
    const indexes = async (bytesMax: number, until = 9): Promise<unknown> => {
      const found = await readRange(store, { from: 2, until, bytesMax });
      return found === 'compacted' ? found : found.map((one) => one.index);
    };
    expect(await indexes(1)).toEqual([2]);
    expect(await indexes(39)).toEqual([2]);
    expect(await indexes(40)).toEqual([2, 3]);
    expect(await indexes(1000, 4)).toEqual([2, 3]);
    expect(await indexes(1000)).toEqual([2, 3, 4, 5]);
    expect(await readRange(store, { from: 6, until: 9 })).toEqual([]);
  });

  test('compaction durably discards the prefix and keeps later entries', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    await writeBatches(
      store,
      createBatch({
        entries: [...createEntries(1, 600), ...createEntries(601, 1300, 2)],
        hardState: createHardState(2, 0, 1300),
      }),
    );
    await compactLog(store, createSnapshotMeta(1299, 2));
    expect(await readRange(store, { from: 1299, until: 1301 })).toBe('compacted');
    expect(await readRange(store, { from: 1300, until: 1301 })).toEqual([createEntry(1300, 2)]);
    const crashed = await disk.crash();
    const { stored, store: reopened } = await crashed.open();
    expect(summarizeLog(stored)).toEqual({ first: 1300, last: 1300, runs: '1300:2', tail: '1300:2' });
    expect(stored.snapshot).toEqual(createSnapshotMeta(1299, 2));
    await writeBatches(reopened, createBatch({ entries: createEntries(1301, 1302, 2) }));
    await compactLog(reopened, createSnapshotMeta(1302, 2));
    expect(summarizeLog((await (await crashed.crash()).open()).stored)).toMatchObject({ first: 1303, last: 1302 });
  });

  test('compaction to an already compacted index changes nothing', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    await writeBatches(store, createBatch({ entries: createEntries(1, 5), hardState: createHardState(1, 0, 5) }));
    await compactLog(store, createSnapshotMeta(4, 1));
    await compactLog(store, createSnapshotMeta(2, 1));
    expect((await (await disk.crash()).open()).stored.snapshot.index).toBe(4);
  });

  test('a snapshot replaces the whole log, and later entries follow it', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    const joint = { ...threeVoters, votersOutgoing: [NodeId(9)], autoLeave: true };
    await writeBatches(store, createBatch({ entries: createEntries(1, 8), hardState: createHardState(1, 0, 2) }));
    await writeBatches(
      store,
      createBatch({ snapshot: createSnapshotMeta(6, 3, joint), hardState: createHardState(3, 0, 6) }),
    );
    await writeBatches(store, createBatch({ entries: createEntries(7, 7, 4) }));
    expect(await readRange(store, { from: 6, until: 9 })).toBe('compacted');
    const { stored } = await (await disk.crash()).open();
    expect(summarizeLog(stored)).toEqual({ first: 7, last: 7, runs: '7:4', tail: '7:4' });
    expect(stored.membership).toEqual(joint);
    expect(stored.appliedMembershipIndex).toBe(6);
  });

  test('a saved membership survives compaction to an earlier index, and a later snapshot replaces it', async () => {
    const disk = await newDisk();
    const { store } = await disk.open();
    const four = membershipWithLearner;
    await writeBatches(store, createBatch({ entries: createEntries(1, 9), hardState: createHardState(1, 0, 9) }));
    await saveMembership(store, four, 7);
    await compactLog(store, createSnapshotMeta(5, 1));
    const crashed = await disk.crash();
    const { stored, store: reopened } = await crashed.open();
    expect([stored.membership, stored.appliedMembershipIndex]).toEqual([four, 7]);
    await compactLog(reopened, createSnapshotMeta(8, 1, four));
    expect((await (await crashed.crash()).open()).stored.appliedMembershipIndex).toBe(8);
  });

  test('invokes callbacks asynchronously and in order', async () => {
    const { store } = await (await newDisk()).open();
    const completions: string[] = [];
    const done = (name: string) => () => void completions.push(name);
    store.write([createBatch({ entries: createEntries(1, 3) })], done('write'));
    store.read({ from: createEntry(1, 1).index, until: createEntry(4, 1).index, bytesMax: 99 }, (found) =>
      completions.push(`read ${found.length}`),
    );
    store.compact(createSnapshotMeta(2, 1), done('compact'));
    store.read({ from: createEntry(1, 1).index, until: createEntry(4, 1).index, bytesMax: 99 }, (found) =>
      completions.push(found === 'compacted' ? found : 'entries'),
    );
    store.saveMembership(threeVoters, createEntry(3, 1).index, done('membership'));
    expect(completions).toEqual([]);
    await writeBatches(store, createBatch({ hardState: createHardState(1, 0, 3), mustSync: false }));
    expect(completions).toEqual(['write', 'read 3', 'compact', 'compacted', 'membership']);
  });

  test('throws when the call queue overflows', async () => {
    const { store } = await (await newDisk()).open();
    const startRead = (): void =>
      store.read({ from: createEntry(1, 1).index, until: createEntry(2, 1).index, bytesMax: 9 }, () => undefined);
    await writeBatches(store, createBatch({ entries: createEntries(1, 1) }));
    for (let call = 0; call < logStoreQueueLengthMax; call++) startRead();
    expect(startRead).toThrow(/at most 1024 calls/);
    await readRange(store, { from: 1, until: 2 }).catch(() => undefined);
  });

  test('stats count writes and fsyncs', async () => {
    const { store } = await (await newDisk()).open();
    const before = store.stats();
    await writeBatches(store, createBatch({ entries: createEntries(1, 3) }));
    await writeBatches(store, createBatch({ hardState: createHardState(1, 0, 1), mustSync: false }));
    const after = store.stats();
    expect([after.writes - before.writes, after.syncs - before.syncs]).toEqual([2, 1]);
    expect(after.oldestPendingMs).toBe(0);
  });
});
