import { describe, expect, test } from 'vitest';
import {
  createBatch,
  compactLog,
  createEntries,
  createEntry,
  createHardState,
  saveMembership,
  createSnapshotMeta,
  threeVoters,
} from './log-samples.fixture.ts';
import {
  createEmptyMemoryLogImage,
  MemoryLog,
  type MemoryLogOptions,
  type MemoryLogOperation,
} from './memory-log.fixture.ts';

interface Disk {
  readonly log: MemoryLog;
  readonly work: { readonly run: () => void; readonly kind: MemoryLogOperation }[];
  readonly next: () => void;
}

function createDisk(options: Partial<MemoryLogOptions> = {}): Disk {
  const work: { run: () => void; kind: MemoryLogOperation }[] = [];
  const schedule = (run: () => void, kind: MemoryLogOperation): void => void work.push({ run, kind });
  const log = new MemoryLog(createEmptyMemoryLogImage(threeVoters), { schedule, ...options });
  return { log, work, next: () => work.shift()?.run() };
}

const indexes = (log: MemoryLog, unsyncedKept?: number): readonly number[] =>
  log.durableImage(unsyncedKept).entries.map((one) => one.index);

describe('MemoryLog', () => {
  test('writes become durable only when the scheduler runs an fsync', () => {
    const { log, work, next } = createDisk();
    const completions: string[] = [];
    log.write([createBatch({ hardState: createHardState(1, 0, 0), mustSync: false })], () =>
      completions.push('unsynced'),
    );
    log.write([createBatch({ entries: createEntries(1, 2) })], () => completions.push('synced'));
    expect(work.map(({ kind }) => kind)).toEqual(['write']);
    next();
    expect([completions, log.durableImage().hardState.term, log.unsyncedCount()]).toEqual([['unsynced'], 0, 2]);
    expect(work.map(({ kind }) => kind)).toEqual(['sync']);
    next();
    expect([completions, log.durableImage().hardState.term, indexes(log)]).toEqual([['unsynced', 'synced'], 1, [1, 2]]);
    expect(log.unsyncedCount()).toBe(0);
  });

  test('a crash keeps the requested number of unsynced changes, oldest first', () => {
    const { log, next } = createDisk();
    log.write([createBatch({ entries: createEntries(1, 4) })], () => undefined);
    next();
    log.write([createBatch({ hardState: createHardState(2, 0, 1), mustSync: false })], () => undefined);
    next();
    log.write(
      [createBatch({ truncateFrom: createEntry(3, 2).index, entries: createEntries(3, 3, 2) })],
      () => undefined,
    );
    expect(
      [0, 1, 2, 9].map((retained) => [log.durableImage(retained).hardState.term, ...indexes(log, retained)]),
    ).toEqual([
      [0, 1, 2, 3, 4],
      [2, 1, 2, 3, 4],
      [2, 1, 2, 3],
      [2, 1, 2, 3],
    ]);
    next();
    expect(indexes(log)).toEqual([1, 2, 3]);
  });

  test('later writes do not change an image', () => {
    const { log, next } = createDisk();
    log.write([createBatch({ entries: createEntries(1, 2) })], () => undefined);
    next();
    const image = log.durableImage();
    log.write(
      [createBatch({ truncateFrom: createEntry(1, 2).index, entries: createEntries(1, 1, 2) })],
      () => undefined,
    );
    next();
    expect(image.entries).toEqual(createEntries(1, 2));
    expect(new MemoryLog(image, { schedule: () => undefined }).stored().lastIndex).toBe(2);
  });

  test('a failed write calls onFatal once and stops all writes and callbacks', () => {
    const fatal: string[] = [];
    const { log, work, next } = createDisk({ onFatal: (error) => fatal.push(error.message) });
    const failIfCalled = (): void => expect.unreachable('answered');
    log.failNextWrite(new Error('disk full'));
    log.write([createBatch({ entries: createEntries(1, 1) })], failIfCalled);
    log.write([createBatch({ entries: createEntries(2, 2) })], failIfCalled);
    next();
    void compactLog(log, createSnapshotMeta(1, 1)).then(failIfCalled);
    void saveMembership(log, threeVoters, 1).then(failIfCalled);
    expect([fatal, work.length]).toEqual([['disk full'], 0]);
    expect(indexes(log)).toEqual([]);
    expect(indexes(log, 1)).toEqual([1]);
  });

  test('invokes no callbacks after close', async () => {
    const { log, next } = createDisk();
    log.write([createBatch({ entries: createEntries(1, 1) })], () => expect.unreachable('answered'));
    await log.close();
    next();
    expect(indexes(log)).toEqual([]);
  });

  test('uses the injected clock for its statistics', () => {
    let nowMs = 100;
    const { log, next } = createDisk({ now: () => nowMs });
    log.write([createBatch({ entries: createEntries(1, 1) })], () => undefined);
    nowMs = 130;
    expect(log.stats().oldestPendingMs).toBe(30);
    next();
    expect(log.stats()).toEqual({ lastSyncMs: 30, oldestPendingMs: 0, completedCalls: 1, writes: 1, syncs: 1 });
  });
});

describe('MemoryLog throws on', () => {
  test.each([
    [
      'a gap',
      [createBatch({ entries: createEntries(1, 2) }), createBatch({ entries: createEntries(4, 4) })],
      /entry 4 appended where the log expects 3/,
    ],
    [
      'an overwrite without truncation',
      [createBatch({ entries: createEntries(1, 2) }), createBatch({ entries: createEntries(2, 2) })],
      /entry 2 appended/,
    ],
    [
      'a decreasing term',
      [createBatch({ entries: createEntries(1, 2, 3) }), createBatch({ entries: createEntries(3, 3, 2) })],
      /has term 2, below/,
    ],
    [
      'a truncation before the first index',
      [createBatch({ snapshot: createSnapshotMeta(5, 1) }), createBatch({ truncateFrom: createEntry(5, 1).index })],
      /can't be truncated at 5/,
    ],
  ])('%s', (_name, batches, message) => {
    const { log } = createDisk();
    expect(() => log.write(batches, () => undefined)).toThrow(message);
  });

  test('a compaction past the end', () => {
    const { log } = createDisk();
    expect(() => log.compact(createSnapshotMeta(1, 1), () => undefined)).toThrow(/passes the end of the log/);
  });
});
