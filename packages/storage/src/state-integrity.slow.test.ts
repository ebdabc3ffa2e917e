import { createHash, type KeyObject } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LogIndex, MountId, NodeId, Term } from '@lockstep/contract/ids';
import type { OpenSnapshot } from '@lockstep/core/port';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import { createKeyring } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import { digestBytes, StateRecordHasher } from './state-record-hasher.ts';
import { findDatabaseFile, flipBit, type RawDatabase, withRawDatabase } from './raw-database.fixture.ts';
import { type LogEntryWriteBuffer, openStateDb, type StateDb } from './state-db.ts';
import { chooseDigestCheckpointIndex, StateHash, recentStateDigestsMax } from './state-hash.ts';
import type { StateDbOptions } from './state-options.ts';

const random = createPooledRandom();
const clusterId = 'c1';
const keyring = createKeyring({ clusterId, nowMs: 1, random });
const sealer = new RecordSealer({ keyring, use: 'state', random });
const hashKey = (): KeyObject => keyring.getStableKey('state-hash');
const kv = MountId('kv');
const rethrow = (error: unknown): never => {
  throw error;
};

const folders: string[] = [];
const opened: StateDb[] = [];
function createDirectory(): string {
  const created = mkdtempSync(join(tmpdir(), 'lockstep-integrity-'));
  folders.push(created);
  return join(created, 'state');
}
async function open(directory: string, change: Partial<StateDbOptions> = {}): Promise<StateDb> {
  const fixed = { directory, clusterId, values: () => sealer, hashKey, onFatal: rethrow, onSnapshotFailure: rethrow };
  const state = await openStateDb({ ...fixed, ...change });
  opened.push(state);
  return state;
}
async function close(state: StateDb): Promise<void> {
  opened.splice(opened.indexOf(state), 1);
  await state.close();
}
afterEach(async () => {
  for (const state of opened.splice(0)) await state.close();
  for (const created of folders.splice(0)) rmSync(created, { recursive: true });
});

const apply = (state: StateDb, fold: (writer: LogEntryWriteBuffer) => void): void =>
  state.applyEntry(LogIndex(state.appliedIndex + 1), fold);
const put = (state: StateDb, key: string, value: string): void =>
  apply(state, (writer) => writer.mount(kv).put(key, Buffer.from(value)));
const noThrottle = (): Promise<'continue'> => Promise.resolve('continue');

/** Computes the expected state digest from a Map. */
function computeModelDigest(model: ReadonlyMap<string, { value: string; version: number }>): Buffer {
  const hasher = new StateRecordHasher(hashKey());
  const digest = Buffer.alloc(digestBytes);
  for (const [key, { value, version }] of model)
    hasher.toggle(digest, `s/root/kv/${key}`, { value: Buffer.from(value), version });
  return digest;
}

type Step =
  | { readonly kind: 'put'; readonly key: string; readonly value: string; readonly isUndone: boolean }
  | { readonly kind: 'delete'; readonly key: string; readonly isUndone: boolean };

const key = fc.constantFrom('a', 'b', 'c', 'd/e', 'ä', '😀');
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({
    kind: fc.constant('put' as const),
    key,
    value: fc.string({ maxLength: 30 }),
    isUndone: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('delete' as const), key, isUndone: fc.boolean() }),
);

describe('the incremental digest', () => {
  it('matches the contents after random writes, deletions, rollbacks and restarts', async () => {
    const run = fc.record({
      entries: fc.array(fc.array(step, { maxLength: 4 }), { maxLength: 12 }),
      restartAt: fc.nat(12),
    });
    await fc.assert(
      fc.property(run, async ({ entries, restartAt }) => {
        const directory = createDirectory();
        let state = await open(directory);
        const model = new Map<string, { value: string; version: number }>();
        for (const [at, steps] of entries.entries()) {
          if (at === restartAt) {
            await close(state);
            state = await open(directory);
          }
          apply(state, (writer) => {
            for (const operation of steps) {
              writer.begin();
              if (operation.kind === 'put') writer.mount(kv).put(operation.key, Buffer.from(operation.value));
              else writer.mount(kv).delete(operation.key);
              if (operation.isUndone) writer.rollback();
              else writer.commit();
              if (operation.isUndone) continue;
              if (operation.kind === 'put') model.set(operation.key, { value: operation.value, version: at + 1 });
              else model.delete(operation.key);
            }
          });
          expect(state.integrity.digestAt(at + 1)).toEqual(computeModelDigest(model));
        }
        expect(await state.integrity.scan(noThrottle)).toBe(true);
        expect(state.integrity.corruption).toBeUndefined();
        await close(state);
      }),
      { numRuns: 25 },
    );
  });

  it('omits the writes of an abandoned entry', async () => {
    const state = await open(createDirectory());
    const writer = state.beginEntry(LogIndex(1));
    writer.mount(kv).put('abandoned', Buffer.alloc(256 * 1024));
    state.storeEntry(LogIndex(1), writer).next();
    expect([state.mountState(kv).get('abandoned'), state.integrity.digest]).toEqual([
      undefined,
      computeModelDigest(new Map()),
    ]);
    put(state, 'b', 'c');
    expect(state.integrity.digest).toEqual(computeModelDigest(new Map([['b', { value: 'c', version: 1 }]])));
  });

  it('differs for another key, value or version, and under another cluster’s key', () => {
    const otherKeyring = createKeyring({ clusterId: 'c2', nowMs: 1, random });
    const own = new StateRecordHasher(hashKey());
    const other = new StateRecordHasher(otherKeyring.getStableKey('state-hash'));
    const hashRecord = (
      hasher: StateRecordHasher,
      key: string,
      cell: { value: Uint8Array; version: number },
    ): string => {
      const digest = Buffer.alloc(digestBytes);
      hasher.toggle(digest, key, cell);
      return digest.toString('hex');
    };
    const cell = { value: Buffer.from('v'), version: 2 ** 33 + 1 };
    const digests = [
      hashRecord(own, 'ab', cell),
      hashRecord(own, 'a', { ...cell, value: Buffer.from('bv') }),
      hashRecord(own, 'ab', { ...cell, value: Buffer.from('w') }),
      hashRecord(own, 'ab', { ...cell, version: 1 }),
      hashRecord(other, 'ab', cell),
    ];
    expect(new Set(digests).size).toBe(digests.length);
    expect(hashRecord(own, 'ab', cell)).toEqual(digests[0]);
    const large = { value: Buffer.alloc(300_000, 7), version: 1 };
    expect(hashRecord(own, 'large', large)).toEqual(hashRecord(new StateRecordHasher(hashKey()), 'large', large));
  });

  it('uses the documented SHA-256 envelope construction', () => {
    const digest = Buffer.alloc(digestBytes);
    new StateRecordHasher(hashKey()).toggle(digest, 'ä', { value: Buffer.from('xyz'), version: 2 ** 32 + 5 });
    const lengths = Buffer.alloc(16);
    for (const [at, number] of [2, 5, 1, 3].entries()) lengths.writeUInt32LE(number, 4 * at);
    const key = hashKey().export();
    const contents = Buffer.concat([key, lengths, Buffer.from('äxyz'), key]);
    expect(digest).toEqual(createHash('sha256').update(contents).digest());
  });

  it('is retained for exactly recentStateDigestsMax entries', () => {
    const hash = new StateHash({ digest: Buffer.alloc(digestBytes), applied: 0 });
    for (let index = 1; index <= recentStateDigestsMax + 5; index++) {
      hash.recordChange(hashKey(), `k${index}`, { before: undefined, after: { value: Buffer.of(1), version: index } });
      hash.finishEntry(index);
    }
    expect(hash.digestAt(recentStateDigestsMax + 6)).toBeUndefined();
    expect(hash.digestAt(6)).toBeDefined();
    expect(hash.digestAt(5)).toBeUndefined();
    expect(hash.digestAt(recentStateDigestsMax + 5)).toEqual(hash.digest);
  });

  it.each([
    [0, 0, 0],
    [5, 5, 5],
    [0, 1, 1],
    [5, 9, 8],
    [8, 15, 12],
    [1000, 1100, 1024],
    [4095, 9000, 8192],
  ])('is checkpointed for the range (%d, %d] at index %d', (from, through, at) => {
    expect(chooseDigestCheckpointIndex(from, through)).toBe(at);
  });

  it('is recovered by a scan despite concurrent writes', async () => {
    const directory = createDirectory();
    const first = await open(directory);
    for (let n = 0; n < 40; n++) put(first, `k${n % 7}`, `v${n}`);
    await close(first);
    // Simulate a state written by a version without digests.
    await withRawDatabase(directory, (database) => database.del('m/digest'));
    const state = await open(directory);
    put(state, 'k1', 'before the scan');
    expect(state.integrity.isDigestKnown).toBe(false);
    expect(state.integrity.checkpoint()).toBeUndefined();
    let applied = 0;
    const throttle = async (): Promise<'continue'> => {
      put(state, `k${applied % 9}`, `during ${applied++}`);
      return 'continue';
    };
    expect(await state.integrity.scan(throttle)).toBe(true);
    expect(applied).toBeGreaterThan(0);
    put(state, 'k2', 'after the scan');
    expect(state.integrity.isDigestKnown).toBe(true);
    await close(state);
    const reopened = await open(directory);
    expect(reopened.integrity.isDigestKnown).toBe(true);
    expect(await reopened.integrity.scan(noThrottle)).toBe(true);
    expect(reopened.integrity.corruption).toBeUndefined();
  });

  it('is ignored if it was stored for an earlier index', async () => {
    const directory = createDirectory();
    const first = await open(directory);
    put(first, 'a', '1');
    await close(first);
    let old: Uint8Array | undefined;
    await withRawDatabase(directory, async (database) => {
      old = database.get('m/digest');
    });
    const second = await open(directory);
    put(second, 'a', '2');
    await close(second);
    await withRawDatabase(directory, (database) => database.put('m/digest', old ?? new Uint8Array(0)));
    expect((await open(directory)).integrity.isDigestKnown).toBe(false);
  });
});

describe('a scan', () => {
  const rows = 30;
  async function openModifiedState(change: (database: RawDatabase) => Promise<void>): Promise<StateDb> {
    const directory = createDirectory();
    const first = await open(directory);
    for (let n = 0; n < rows; n++) put(first, `k${n}`, n % 3 === 0 ? '' : `v${n}`);
    await close(first);
    await withRawDatabase(directory, change);
    return open(directory);
  }
  const at = (n: number): string => `s/root/kv/k${n}`;

  it.each<[string, (database: RawDatabase) => Promise<void>, RegExp]>([
    ['a missing key', (database) => database.del(at(4)), /on disk differs from what was written/],
    [
      'an extra key',
      async (database) => database.put('s/root/kv/k', database.get(at(3)) ?? new Uint8Array(0)),
      /on disk differs from what was written/,
    ],
    [
      'a changed version of an empty value',
      async (database) => {
        const stored = Uint8Array.from(database.get(at(3)) ?? []);
        await database.put(at(3), stored.with(-1, (stored.at(-1) ?? 0) ^ 1));
      },
      /on disk differs from what was written/,
    ],
    [
      'a blanked value',
      async (database) => database.put(at(4), database.get(at(3)) ?? new Uint8Array(0)),
      /on disk differs from what was written/,
    ],
    [
      'a flipped bit in a value',
      async (database) => {
        const stored = Uint8Array.from(database.get(at(4)) ?? []);
        await database.put(at(4), stored.with(-1, (stored.at(-1) ?? 0) ^ 1));
      },
      /failed its integrity check|does not open|decrypt/,
    ],
    [
      'a value moved to another key',
      async (database) => database.put(at(4), database.get(at(5)) ?? new Uint8Array(0)),
      /failed its integrity check|does not open|decrypt/,
    ],
  ])('finds %s', async (_name, change, message) => {
    const state = await openModifiedState(change);
    expect(state.integrity.corruption).toBeUndefined();
    expect(await state.integrity.scan(noThrottle)).toBe(true);
    expect(state.integrity.corruption).toMatch(message);
    expect(() => put(state, 'x', '1')).toThrow(/corrupt/);
  });

  it('passes on an intact state, and aborts on request or on a sealed node', async () => {
    const state = await openModifiedState(() => Promise.resolve());
    expect(await state.integrity.scan(noThrottle)).toBe(true);
    expect(await state.integrity.scan(() => Promise.resolve('stop'))).toBe(false);
    expect(state.integrity.corruption).toBeUndefined();
    await close(state);
    const sealed = await open(createDirectory(), { values: () => undefined, hashKey: () => undefined });
    expect(await sealed.integrity.scan(noThrottle)).toBe(false);
  });
});

const fromCallback = <T>(call: (done: (value: T) => void) => void): Promise<T> =>
  new Promise((resolve) => call(resolve));

const openSnapshot = (state: StateDb): Promise<OpenSnapshot | undefined> =>
  fromCallback((done) => state.sender.open({ node: NodeId(2) }, done));

async function takeSnapshot(state: StateDb): Promise<SnapshotMeta> {
  const taken = await openSnapshot(state);
  const membership = { voters: [NodeId(1)], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
  return { id: taken?.id ?? '', index: taken?.index ?? LogIndex(0), term: Term(1), membership };
}

/** Copies a snapshot to another state and installs it. */
async function transferSnapshot(from: StateDb, to: StateDb, meta: SnapshotMeta): Promise<boolean> {
  const { id } = meta;
  for (;;) {
    const offset = to.receivedBytes(id);
    const chunk = await fromCallback<{ data: Uint8Array; total: number } | undefined>((done) =>
      from.sender.read({ id, offset, bytesMax: 100_000 }, done),
    );
    if (chunk === undefined) throw new Error('no chunk');
    if (chunk.data.length > 0) await fromCallback((done) => to.receiveSnapshot({ id, offset, ...chunk }, done));
    if (to.receivedBytes(id) >= chunk.total) break;
  }
  return fromCallback((done) => to.installSnapshot(meta, done));
}

describe('a snapshot', () => {
  it('transfers the digest, even to a sealed node', async () => {
    const state = await open(createDirectory());
    for (let n = 0; n < 20; n++) put(state, `k${n}`, `v${n}`);
    const meta = await takeSnapshot(state);
    for (const sealed of [false, true]) {
      const keys = sealed ? { values: () => undefined, hashKey: () => undefined } : {};
      const other = await open(createDirectory(), keys);
      expect(await transferSnapshot(state, other, meta)).toBe(true);
      expect(other.integrity.digest).toEqual(state.integrity.digest);
    }
  });

  it('of a corrupt state is rejected by an unsealed node', async () => {
    const directory = createDirectory();
    const first = await open(directory);
    for (let n = 0; n < 20; n++) put(first, `k${n}`, n === 3 ? '' : `v${n}`);
    await close(first);
    await withRawDatabase(directory, (database) => database.del('s/root/kv/k4'));
    // A sealed node cannot verify its state. Its snapshot therefore includes the corruption.
    const state = await open(directory, { values: () => undefined, hashKey: () => undefined });
    const failures: string[] = [];
    const other = await open(createDirectory(), { onSnapshotFailure: (error) => failures.push(String(error)) });
    expect(await transferSnapshot(state, other, await takeSnapshot(state))).toBe(false);
    expect(failures.join()).toMatch(/does not match its digest/);
    expect(other.appliedIndex).toBe(0);
  });

  it.each([
    ['missing record', (database: RawDatabase) => database.del('s/root/kv/k4'), /on disk differs from what/],
    [
      'modified value',
      (database: RawDatabase) => database.put('s/root/kv/k4', Buffer.from('changed')),
      /failed its integrity check|decrypt|a sealed record does not open/,
    ],
  ])('fails on a corrupt state and marks it as corrupt: %s', async (_, change, reason) => {
    const directory = createDirectory();
    const first = await open(directory);
    for (let n = 0; n < 20; n++) put(first, `k${n}`, `v${n}`);
    await close(first);
    await withRawDatabase(directory, change);
    const reasons = [] as string[];
    const failures = [] as string[];
    const state = await open(directory, {
      onCorruption: (found) => reasons.push(found),
      onSnapshotFailure: (error) => failures.push(String(error)),
    });
    const other = await open(createDirectory());
    await expect(transferSnapshot(state, other, await takeSnapshot(state))).rejects.toThrow('no chunk');
    expect([reasons.join(), state.integrity.corruption]).toEqual([
      expect.stringMatching(reason),
      expect.stringMatching(reason),
    ]);
    expect(failures.join()).toMatch(reason);
  });
});

describe('a corrupt state', () => {
  it('can be replaced by an older snapshot and stays valid after a restart', async () => {
    const directory = createDirectory();
    const reasons = [] as string[];
    const good = await open(createDirectory());
    const bad = await open(directory, {
      onCorruption: (reason) => reasons.push(reason),
      onSnapshotFailure: () => undefined,
    });
    for (const state of [good, bad]) put(state, 'a', '1');
    const meta = await takeSnapshot(good);
    put(bad, 'a', '2');
    put(bad, 'b', '3');
    bad.integrity.markCorrupt('first reason');
    bad.integrity.markCorrupt('second reason');
    expect(reasons).toEqual(['first reason']);
    expect(bad.integrity.checkpoint()).toBeUndefined();
    expect(await openSnapshot(bad)).toBeUndefined();
    expect(await transferSnapshot(good, bad, meta)).toBe(true);
    expect([bad.appliedIndex, bad.integrity.corruption]).toEqual([1, undefined]);
    expect(bad.integrity.digest).toEqual(good.integrity.digest);
    expect(bad.mountState(kv).get('b')).toBeUndefined();
    put(bad, 'a', '2');
    await close(bad);
    const reopened = await open(directory);
    expect([reopened.appliedIndex, reopened.integrity.corruption]).toEqual([2, undefined]);
    expect(await reopened.integrity.scan(noThrottle)).toBe(true);
    expect(reopened.integrity.corruption).toBeUndefined();
  });

  it('fails to open, or with resetIfCorrupt is replaced by an empty state that rejects entries', async () => {
    const directory = createDirectory();
    const first = await open(directory);
    put(first, 'a', 'x');
    await close(first);
    flipBit(findDatabaseFile(join(directory, 'state-1'), /^MANIFEST/));
    await expect(open(directory)).rejects.toMatchObject({ code: 'corrupt' });
    const reset = await open(directory, { resetIfCorrupt: true });
    expect([reset.appliedIndex, reset.integrity.corruption]).toEqual([0, expect.stringContaining('checksum mismatch')]);
    expect(() => put(reset, 'a', '1')).toThrow(/corrupt/);
    await close(reset);
    const reopened = await open(directory);
    expect(reopened.integrity.corruption).toContain('checksum mismatch');
    expect(existsSync(join(directory, 'set-aside'))).toBe(true);
    const good = await open(createDirectory());
    put(good, 'a', '1');
    expect(await transferSnapshot(good, reopened, await takeSnapshot(good))).toBe(true);
    expect(reopened.integrity.corruption).toBeUndefined();
    expect(existsSync(join(directory, 'set-aside'))).toBe(false);
  });
});
