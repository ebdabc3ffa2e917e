import { spawnSync } from 'node:child_process';
import type { KeyObject } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { LogIndex, MountId, NamespaceId, NodeId, Term, qualifyMountId } from '@lockstep/contract/ids';
import { memoizeParser, type ReadableState, type WritableState } from '@lockstep/contract/state';
import { StateOverlay } from '@lockstep/contract/state-overlay';
import type { OpenSnapshot } from '@lockstep/core/port';
import type { SnapshotMeta } from '@lockstep/core/raft/types';
import { Keyring, createKeyring, generateSymmetricKey } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import { DiskBudget } from './disk-budget.ts';
import { storageKeyBytesMax, stateValueBytesMax } from './limits.ts';
import { keysPerRangeQueryMax } from './range-keys.ts';
import { withRawDatabase } from './raw-database.fixture.ts';
import { SnapshotParser } from './snapshot-file.ts';
import { type LogEntryWriteBuffer, openStateDb, type StateDb } from './state-db.ts';
import { buildDatabase } from './state-builder.ts';
import { StateDatabase } from './state-database.ts';
import { StateReplica } from './state-replica.ts';
import type { StateDbOptions } from './state-options.ts';
import { setCurrentDatabase } from './state-directory.ts';

const random = createPooledRandom();
const clusterId = 'c1';
const keyring: Keyring = createKeyring({ clusterId, nowMs: 1, random });
const sealer = new RecordSealer({ keyring, use: 'state', random });
const hashKey = (): KeyObject => keyring.getStableKey('state-hash');
const kv = MountId('kv');
const rethrow = (error: unknown): never => {
  throw error;
};

const folders: string[] = [];
const opened: StateDb[] = [];
const createDirectory = (): string => {
  const created = mkdtempSync(join(tmpdir(), 'lockstep-state-'));
  folders.push(created);
  return join(created, 'state');
};
async function open(directory: string, change: Partial<StateDbOptions> = {}): Promise<StateDb> {
  const options = {
    directory,
    clusterId,
    values: () => sealer,
    hashKey,
    onFatal: rethrow,
    onSnapshotFailure: rethrow,
    ...change,
  };
  const state = await openStateDb(options);
  opened.push(state);
  return state;
}
afterEach(async () => {
  for (const state of opened.splice(0)) await state.close();
  for (const created of folders.splice(0)) rmSync(created, { recursive: true });
});

const text = (bytes: Uint8Array | undefined): string | undefined =>
  bytes === undefined ? undefined : Buffer.from(bytes).toString();
const getKvState = (state: StateDb): ReadableState => state.mountState(kv);
const apply = (state: StateDb, fold: (writer: LogEntryWriteBuffer) => void): void =>
  state.applyEntry(LogIndex(state.appliedIndex + 1), fold);
const put = (state: StateDb, entries: Readonly<Record<string, string>>): void =>
  apply(state, (writer) => {
    for (const [key, value] of Object.entries(entries)) writer.mount(kv).put(key, Buffer.from(value));
  });
const fromCallback = <T>(call: (done: (value: T) => void) => void): Promise<T> =>
  new Promise((resolve) => call(resolve));
const takeSnapshot = async (state: StateDb): Promise<SnapshotMeta> => {
  const reader = { node: NodeId(2) };
  const taken = await fromCallback<OpenSnapshot | undefined>((done) => state.sender.open(reader, done));
  const membership = {
    voters: [NodeId(1), NodeId(2)],
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    memberList: { index: LogIndex(1), epoch: 0, members: [], removed: [{ node: NodeId(3), pin: 'ab' }] },
  };
  return { id: taken!.id, index: taken!.index, term: Term(3), membership };
};
type Chunk = { readonly data: Uint8Array; readonly total: number };
const readChunk = (state: StateDb, id: string, offset: number): Promise<Chunk | undefined> =>
  fromCallback((done) => state.sender.read({ id, offset, bytesMax: 1000 }, done));
async function download(id: string, from: StateDb): Promise<{ bytes: Buffer; totals: Set<number> }> {
  const totals = new Set<number>();
  for (let bytes = Buffer.alloc(0); ;) {
    const { data, total } = (await readChunk(from, id, bytes.length))!;
    bytes = Buffer.concat([bytes, data]);
    totals.add(total);
    if (bytes.length === total) return { bytes, totals };
  }
}
const receive = (state: StateDb, id: string, data: Uint8Array, offset = 0): Promise<boolean> =>
  fromCallback((done) => state.receiveSnapshot({ id, offset, data, total: offset + data.length }, done));
/** Copies the missing part of a snapshot between two states in chunks. */
async function transferSnapshot(id: string, from: StateDb, to: StateDb): Promise<void> {
  for (;;) {
    const offset = to.receivedBytes(id);
    const chunk = (await readChunk(from, id, offset))!;
    if (offset === chunk.total) return;
    expect(await fromCallback((done) => to.receiveSnapshot({ id, offset, ...chunk }, done))).toBe(true);
  }
}
const install = (state: StateDb, meta: SnapshotMeta): Promise<boolean> =>
  fromCallback((done) => state.installSnapshot(meta, done));

describe('applyEntry', () => {
  it('requires consecutive indexes', async () => {
    const state = await open(createDirectory());
    expect(() => state.applyEntry(LogIndex(2), () => undefined)).toThrow(/entry 2 is applied after 0/);
    put(state, {});
    expect(() => state.applyEntry(LogIndex(1), () => undefined)).toThrow(/entry 1 is applied after 1/);
  });

  it('makes writes visible immediately and persists them across a restart', async () => {
    const directory = createDirectory();
    const state = await open(directory);
    put(state, { a: 'one', empty: '' });
    expect([
      text(getKvState(state).get('a')),
      text(getKvState(state).get('empty')),
      getKvState(state).get('none'),
    ]).toEqual(['one', '', undefined]);
    put(state, { a: 'two' });
    expect(text(getKvState(state).get('a'))).toBe('two');
    await opened.pop()!.close();
    const restarted = await open(directory);
    expect(restarted.appliedIndex).toBe(2);
    expect([text(getKvState(restarted).get('a')), text(getKvState(restarted).get('empty'))]).toEqual(['two', '']);
  });

  it('rolls back one transaction without affecting the others', async () => {
    const state = await open(createDirectory());
    put(state, { kept: 'old', gone: 'old' });
    apply(state, (writer) => {
      const mount = writer.mount(kv);
      mount.put('time', Buffer.from('1'));
      writer.begin();
      mount.put('kept', Buffer.from('first'));
      writer.commit();
      writer.begin();
      mount.put('kept', Buffer.from('second'));
      mount.put('kept', Buffer.from('third'));
      mount.put('new', Buffer.from('x'));
      mount.delete('gone');
      mount.delete('time');
      expect([text(mount.get('kept')), mount.get('gone'), writer.version(kv, 'gone')]).toEqual(['third', undefined, 0]);
      writer.rollback();
      expect([text(mount.get('kept')), text(mount.get('gone')), mount.get('new')]).toEqual(['first', 'old', undefined]);
      expect([writer.version(kv, 'kept'), writer.version(kv, 'gone'), writer.version(kv, 'new')]).toEqual([2, 1, 0]);
    });
    expect(await getKvState(state).keys({ prefix: '', limit: 10 })).toEqual(['gone', 'kept', 'time']);
    expect(text(getKvState(state).get('kept'))).toBe('first');
  });

  it('gives `putNew` the digest of `put`, also for a key that the entry has deleted', async () => {
    const digests = [];
    for (const method of ['put', 'putNew'] as const) {
      const state = await open(createDirectory());
      put(state, { deleted: 'one' });
      apply(state, (writer) => {
        writer.mount(kv).delete('deleted');
        for (const key of ['deleted', 'new', 'new']) writer.mount(kv)[method](key, Buffer.from('two'));
      });
      expect(text(getKvState(state).get('new'))).toBe('two');
      digests.push(state.integrity.digestAt(2) ?? expect.unreachable());
    }
    expect(digests[1]).toEqual(digests[0]);
  });

  it('has no effect if the callback throws', async () => {
    const state = await open(createDirectory());
    const boom = new Error('boom');
    expect(() =>
      apply(state, (writer) => {
        writer.mount(kv).put('a', Buffer.from('x'));
        throw boom;
      }),
    ).toThrow(boom);
    expect([state.appliedIndex, getKvState(state).get('a')]).toEqual([0, undefined]);
  });

  it('rejects nested and unbalanced transactions', async () => {
    const state = await open(createDirectory());
    expect(() => apply(state, (writer) => writer.commit())).toThrow(/requires an open transaction/);
    expect(() => apply(state, (writer) => writer.rollback())).toThrow(/requires an open transaction/);
    expect(() =>
      apply(state, (writer) => {
        writer.begin();
        return writer.begin();
      }),
    ).toThrow(/is still open/);
    expect(() => apply(state, (writer) => writer.begin())).toThrow(/unfinished transaction/);
  });

  it('rejects writes and reads on a sealed node', async () => {
    let isSealed = false;
    const state = await open(createDirectory(), { values: () => (isSealed ? undefined : sealer) });
    put(state, { a: 'x' });
    isSealed = true;
    const sealed = expect.objectContaining({ code: 'sealed' });
    expect(() => put(state, { a: 'y' })).toThrow(sealed);
    expect(() => getKvState(state).get('a')).toThrow(sealed);
    expect(() => getKvState(state).version('a')).toThrow(sealed);
    state.clearPlaintext();
    isSealed = false;
    expect([text(getKvState(state).get('a')), state.appliedIndex]).toEqual(['x', 1]);
  });
});

describe('key and value limits', () => {
  const tryPut = async (key: string, value: Uint8Array): Promise<unknown> => {
    const state = await open(createDirectory());
    try {
      apply(state, (writer) => writer.mount(kv).put(key, value));
    } catch (error) {
      return error;
    }
    return getKvState(state).get(key)?.length;
  };

  it('a key has 1 to keyBytesMax bytes of well-formed text', async () => {
    expect(await tryPut('', Buffer.from('x'))).toMatchObject({ code: 'invalid-input' });
    expect(await tryPut('a\ud800', Buffer.from('x'))).toMatchObject({ code: 'invalid-input' });
    expect(await tryPut('é'.repeat(storageKeyBytesMax / 2), Buffer.from('x'))).toBe(1);
    expect(await tryPut(`${'é'.repeat(storageKeyBytesMax / 2)}a`, Buffer.from('x'))).toMatchObject({
      code: 'too-large',
    });
  });

  it('a value has up to stateValueBytesMax bytes', async () => {
    expect(await tryPut('k', Buffer.alloc(stateValueBytesMax))).toBe(stateValueBytesMax);
    expect(await tryPut('k', Buffer.alloc(stateValueBytesMax + 1))).toMatchObject({ code: 'too-large' });
  });

  it('treats a key with a lone surrogate as absent instead of reading its replacement character', async () => {
    const state = await open(createDirectory());
    put(state, { 'a\ufffd': 'x' });
    await state.sync();
    expect(getKvState(state).get('a\ud800')).toBeUndefined();
  });

  it('rejects namespace and mount IDs that are empty or contain a slash', async () => {
    const state = await open(createDirectory());
    expect(() => state.mountState(qualifyMountId(NamespaceId('a/b'), kv))).toThrow(/invalid namespace or mount id/);
    expect(() => state.mountState(MountId(''))).toThrow(/invalid namespace or mount id/);
  });
});

describe('reads', () => {
  it('searches the disk once for a key that entries find absent, and sees a later write to it', async () => {
    const state = await open(createDirectory());
    const readInEntry = (): void => apply(state, (writer) => expect(writer.mount(kv).get('a')).toBeUndefined());
    readInEntry();
    const { getMs } = state.operations;
    readInEntry();
    expect(state.operations.getMs).toBe(getMs);
    apply(state, (writer) => writer.mount(kv).put('a', writer.mount(kv).get('a') ?? Buffer.from('new')));
    expect(text(getKvState(state).get('a'))).toBe('new');
  });

  it('return the index of the last write as the version, for queued, stored and empty values', async () => {
    const directory = createDirectory();
    const state = await open(directory);
    put(state, { a: '1', index: '' });
    put(state, { b: '1' });
    put(state, { a: '2' });
    const versions = (db: StateDb): number[] => ['a', 'b', 'index', 'none'].map((key) => getKvState(db).version(key));
    expect(versions(state)).toEqual([3, 2, 1, 0]);
    await opened.pop()!.close();
    const restarted = await open(directory);
    expect(versions(restarted)).toEqual([3, 2, 1, 0]);
    apply(restarted, (writer) => {
      writer.mount(kv).delete('a');
      writer.mount(kv).put('b', Buffer.alloc(0));
    });
    expect(versions(restarted)).toEqual([0, 4, 1, 0]);
  });

  it('return the same array until the value changes', async () => {
    const state = await open(createDirectory());
    put(state, { a: 'one', b: 'x' });
    await state.sync();
    let parses = 0;
    const parse = memoizeParser((bytes) => ({ n: ++parses, text: text(bytes) }));
    const read = (): unknown => parse(getKvState(state).get('a')!);
    expect(read()).toBe(read());
    put(state, { b: 'y' });
    expect(read()).toEqual({ n: 1, text: 'one' });
    put(state, { a: 'two' });
    expect(read()).toEqual({ n: 2, text: 'two' });
    await state.sync();
    expect(read()).toEqual({ n: 2, text: 'two' });
  });

  it('are isolated by mount and namespace', async () => {
    const state = await open(createDirectory());
    const other = MountId('kv2');
    const tenant = qualifyMountId(NamespaceId('tenant'), kv);
    apply(state, (writer) => {
      writer.mount(kv).put('a', Buffer.from('kv'));
      writer.mount(other).put('a', Buffer.from('kv2'));
      writer.mount(tenant).put('a', Buffer.from('tenant'));
    });
    const keys = await Promise.all(
      [getKvState(state), state.mountState(other), state.mountState(tenant)].map(async (mount) => [
        text(mount.get('a')),
        await mount.keys({ prefix: '', limit: 9 }),
      ]),
    );
    expect(keys).toEqual([
      ['kv', ['a']],
      ['kv2', ['a']],
      ['tenant', ['a']],
    ]);
  });

  it('list keys in byte order, honoring prefix, start key and limit', async () => {
    const state = await open(createDirectory());
    put(state, { 'p/a': '', 'p/\u{10ffff}x': '', 'p/\uff5e': '', p: '', p0: '', 'p/': '' });
    const all = ['p/', 'p/a', 'p/\uff5e', 'p/\u{10ffff}x'];
    expect(await getKvState(state).keys({ prefix: 'p/', limit: 10 })).toEqual(all);
    await state.sync();
    expect(await getKvState(state).keys({ prefix: 'p/', limit: 10 })).toEqual(all);
    expect(await getKvState(state).keys({ prefix: 'p/', limit: 2 })).toEqual(all.slice(0, 2));
    expect(await getKvState(state).keys({ prefix: 'p/', from: 'p/b', limit: 10 })).toEqual(all.slice(2));
    expect(await getKvState(state).keys({ prefix: 'p/', from: 'q', limit: 10 })).toEqual([]);
    expect(await getKvState(state).keys({ prefix: 'p/', from: 'a', limit: 10 })).toEqual(all);
    expect(await getKvState(state).keys({ prefix: 'p/', limit: 0 })).toEqual([]);
    expect(await getKvState(state).keys({ prefix: '', limit: keysPerRangeQueryMax })).toHaveLength(6);
    await expect(getKvState(state).keys({ prefix: '', limit: keysPerRangeQueryMax + 1 })).rejects.toMatchObject({
      code: 'invalid-input',
    });
  });

  it('list exactly the keys with a prefix that ends at a boundary of UTF-8 or UTF-16', async () => {
    const state = await open(createDirectory());
    const characters = Array.from('\0\x01\x7f\x80\u07ff\u0800\ud7ff\ue000\ufeff\uffff\u{10000}\u{10fffe}\u{10ffff}');
    const keys = characters.flatMap((first) => [first, ...characters.map((second) => first + second)]);
    const putEveryOther = (parity: number): void =>
      put(state, Object.fromEntries(keys.filter((_, at) => at % 2 === parity).map((key) => [key, ''])));
    const listAll = () => Promise.all(keys.map((prefix) => getKvState(state).keys({ prefix, limit: 100 })));
    const expected = keys.map((prefix) => keys.filter((key) => key.startsWith(prefix)));
    putEveryOther(0);
    await state.sync();
    putEveryOther(1);
    expect(await listAll()).toEqual(expected);
    await state.sync();
    expect(await listAll()).toEqual(expected);
    for (const [at, key] of keys.entries())
      expect(await getKvState(state).keys({ prefix: '', from: `${key}\0`, limit: 1 })).toEqual(
        keys.slice(at + 1, at + 2),
      );
  });

  it('match a Map under random writes, syncs and restarts', async () => {
    const key = fc.constantFrom('a', 'b', 'b/1', 'b/2', 'c', 'é');
    const write = fc.tuple(key, fc.option(fc.string({ maxLength: 4 }), { nil: undefined }));
    const entry = fc.record({ writes: fc.array(write, { maxLength: 5 }), sync: fc.boolean(), reopen: fc.boolean() });
    await fc.assert(
      fc.property(fc.array(entry, { maxLength: 12 }), async (entries) => {
        const directory = createDirectory();
        let state = await open(directory);
        const model = new Map<string, { value: string; version: number }>();
        for (const { writes, sync, reopen } of entries) {
          apply(state, (writer) => {
            for (const [k, v] of writes) {
              if (v === undefined) writer.mount(kv).delete(k);
              else writer.mount(kv).put(k, Buffer.from(v));
            }
          });
          for (const [k, v] of writes) {
            if (v === undefined) model.delete(k);
            else model.set(k, { value: v, version: state.appliedIndex });
          }
          if (sync) await state.sync();
          if (reopen) {
            await opened.pop()!.close();
            state = await open(directory);
          }
          const keys = [...model.keys()].toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
          expect(await getKvState(state).keys({ prefix: '', limit: 100 })).toEqual(keys);
          expect(await getKvState(state).keys({ prefix: 'b', limit: 2 })).toEqual(
            keys.filter((k) => k.startsWith('b')).slice(0, 2),
          );
          for (const k of ['a', 'b', 'b/1', 'b/2', 'c', 'é']) {
            expect(text(getKvState(state).get(k))).toBe(model.get(k)?.value);
            expect(getKvState(state).version(k)).toBe(model.get(k)?.version ?? 0);
          }
        }
      }),
      { numRuns: 25 },
    );
  });
});

describe('on disk', () => {
  it('encrypts values and detects moved or modified ones', async () => {
    const directory = createDirectory();
    const state = await open(directory);
    put(state, { poor: 'role: none', rich: 'role: everything' });
    await opened.pop()!.close();
    const bytes = readdirSync(join(directory, 'state-1'))
      .map((name) => readFileSync(join(directory, 'state-1', name)))
      .map((content) => content.includes('everything'));
    expect(bytes).not.toContain(true);
    await withRawDatabase(directory, async (database) => {
      const rich = database.get('s/root/kv/rich')!;
      await database.put('s/root/kv/poor', rich);
      await database.put('s/root/kv/rich', rich.with(-1, rich.at(-1)! ^ 1));
    });
    const restarted = await open(directory);
    // The read that detects the corruption fails with `unavailable`, as do all later reads.
    expect(() => getKvState(restarted).get('poor')).toThrow(expect.objectContaining({ code: 'unavailable' }));
    expect(() => getKvState(restarted).get('rich')).toThrow(expect.objectContaining({ code: 'unavailable' }));
  });

  it('detects a corrupt value during apply, stores nothing and rejects later entries', async () => {
    const directory = createDirectory();
    put(await open(directory), { a: '1' });
    await opened.pop()!.close();
    await withRawDatabase(directory, async (database) => {
      const stored = database.get('s/root/kv/a')!;
      await database.put('s/root/kv/a', stored.with(-1, stored.at(-1)! ^ 1));
    });
    const reasons: string[] = [];
    const state = await open(directory, { onCorruption: (reason) => reasons.push(reason) });
    const swallowing = (writer: LogEntryWriteBuffer): void => {
      try {
        writer.mount(kv).get('a');
      } catch {
        writer.mount(kv).put('faulted', Buffer.from('yes'));
      }
    };
    expect(() => apply(state, swallowing)).toThrow(/copy of the state is corrupt/);
    expect(() => put(state, { b: '1' })).toThrow(/copy of the state is corrupt/);
    expect(() => getKvState(state).get('none')).toThrow(/try another node/);
    await expect(getKvState(state).keys({ prefix: '', limit: 1 })).rejects.toMatchObject({ code: 'unavailable' });
    expect(reasons).toEqual(['a stored value failed its integrity check']);
    await opened.pop()!.close();
    const restarted = await open(directory);
    expect([restarted.appliedIndex, restarted.integrity.corruption]).toEqual([1, reasons[0]]);
  });

  it('rejects a state from another cluster, a bad pointer file and a missing database', async () => {
    const directory = createDirectory();
    put(await open(directory), { a: '1' });
    await opened.pop()!.close();
    await expect(open(directory, { clusterId: 'c2' })).rejects.toThrow(/belongs to cluster c1, not c2/);
    writeFileSync(join(directory, 'current'), 'state-1');
    await expect(open(directory)).rejects.toThrow(/names no database/);
    rmSync(join(directory, 'current'));
    await expect(open(directory)).rejects.toThrow(/no file current/);
    await setCurrentDatabase(directory, 2);
    await expect(open(directory)).rejects.toThrow(/state-2.CURRENT is missing/);
  });

  it('rejects a corrupt applied index', async () => {
    const directory = createDirectory();
    put(await open(directory), { a: '1' });
    await opened.pop()!.close();
    await withRawDatabase(directory, async (database) => {
      const record = database.get('m/applied')!;
      await database.put('m/applied', record.with(-1, record.at(-1)! ^ 4));
    });
    await expect(open(directory)).rejects.toThrow(/applied index record is corrupt/);
  });

  it('restricts access to the owner and to one process at a time', async () => {
    const directory = createDirectory();
    await open(directory);
    expect(statSync(join(directory, 'state-1')).mode & 0o777).toBe(0o700);
    // Threads of one process share the database, so the second attempt needs its own process.
    const script = `import { openCurrentDatabase } from './state-directory.ts'; await openCurrentDatabase(process.argv[1], 'c1');`;
    const other = spawnSync(process.execPath, ['-e', script, directory], {
      cwd: import.meta.dirname,
      encoding: 'utf8',
    });
    expect(other.stderr).toMatch(/already open by another process/);
  });

  it('persists the control record and ignores older ones', async () => {
    const directory = createDirectory();
    const state = await open(directory, { values: () => undefined });
    expect([state.controlIndex, state.controlRecord]).toEqual([0, undefined]);
    state.writeControl(LogIndex(5), Buffer.from('five'));
    state.writeControl(LogIndex(4), Buffer.from('four'));
    expect([state.controlIndex, text(state.controlRecord)]).toEqual([5, 'five']);
    await opened.pop()!.close();
    const restarted = await open(directory);
    expect([restarted.controlIndex, text(restarted.controlRecord), restarted.appliedIndex]).toEqual([5, 'five', 0]);
  });

  it('returns the durable index from sync', async () => {
    const state = await open(createDirectory());
    put(state, { a: '1' });
    const first = state.sync();
    put(state, { a: '2' });
    expect(await first).toBe(1);
    expect(await state.sync()).toBe(2);
    expect(await state.sync()).toBe(2);
  });
});

describe('snapshots', () => {
  const meta = async (state: StateDb): Promise<SnapshotMeta> => {
    put(state, { a: 'one', big: 'x'.repeat(5000), index: '' });
    state.writeControl(LogIndex(1), Buffer.from('control'));
    put(state, { b: 'two' });
    return takeSnapshot(state);
  };

  it('transfer the state to a sealed, empty node', async () => {
    const from = await open(createDirectory());
    const directory = createDirectory();
    const to = await open(directory, { values: () => undefined });
    const snapshot = await meta(from);
    await transferSnapshot(snapshot.id, from, to);
    expect(await install(to, snapshot)).toBe(true);
    expect([to.appliedIndex, to.controlIndex, text(to.controlRecord)]).toEqual([2, 1, 'control']);
    expect(to.installedSnapshot).toEqual(snapshot);
    await opened.pop()!.close();
    const restarted = await open(directory);
    expect(restarted.installedSnapshot).toEqual(snapshot);
    expect(
      ['a', 'b', 'index'].map((key) => [text(getKvState(restarted).get(key)), getKvState(restarted).version(key)]),
    ).toEqual([
      ['one', 1],
      ['two', 2],
      ['', 1],
    ]);
    put(restarted, { c: 'three' });
    expect(await getKvState(restarted).keys({ prefix: '', limit: 9 })).toEqual(['a', 'b', 'big', 'c', 'index']);
  });

  it('replace the existing state and can then be served to other nodes', async () => {
    const from = await open(createDirectory());
    const to = await open(createDirectory());
    const third = await open(createDirectory());
    put(to, { stale: 'x', a: 'stale' });
    expect(text(getKvState(to).get('a'))).toBe('stale');
    const mount = getKvState(to);
    const snapshot = await meta(from);
    await transferSnapshot(snapshot.id, from, to);
    expect(await install(to, snapshot)).toBe(true);
    expect([text(mount.get('a')), mount.get('stale')]).toEqual(['one', undefined]);
    put(to, { after: 'y' });
    expect(await to.sync()).toBe(3);
    const next = await takeSnapshot(to);
    await transferSnapshot(next.id, to, third);
    expect(await install(third, next)).toBe(true);
    expect(text(getKvState(third).get('b'))).toBe('two');
  });

  it('are rejected if a byte is flipped, leaving the state unchanged', async () => {
    const from = await open(createDirectory());
    const snapshot = await meta(from);
    const failures: unknown[] = [];
    const to = await open(createDirectory(), { onSnapshotFailure: (error) => failures.push(error) });
    put(to, { own: 'mine' });
    const { bytes } = await download(snapshot.id, from);
    const total = bytes.length;
    const flip = (offset: number): Buffer => Buffer.from(bytes).fill(bytes[offset]! ^ 2, offset, offset + 1);
    const offsets = [
      ...Array.from({ length: 60 }, (_, i) => i),
      200,
      1000,
      3000,
      total - 60,
      total - 41,
      total - 40,
      total - 33,
      total - 1,
    ];
    for (const offset of offsets) {
      const parser = new SnapshotParser();
      expect(() => [parser.push(flip(offset)), parser.finish(undefined)], `byte ${offset}`).toThrow(/^the snapshot /);
    }
    // Each transfer starts a thread, so try only one byte each of the header, a value and the hash.
    for (const offset of [0, 3000, total - 1]) {
      await receive(to, snapshot.id, flip(offset));
      expect(await install(to, snapshot), `byte ${offset}`).toBe(false);
      expect(to.receivedBytes(snapshot.id)).toBe(0);
    }
    expect(failures).toHaveLength(3);
    expect(readdirSync(join(folders[1]!, 'state')).filter((name) => name.startsWith('state-'))).toEqual(['state-1']);
    expect([to.appliedIndex, text(getKvState(to).get('own')), to.installedSnapshot]).toEqual([1, 'mine', undefined]);
    await transferSnapshot(snapshot.id, from, to);
    expect(await install(to, snapshot)).toBe(true);
  });

  it('are rejected if truncated, missing, stale, from another cluster or under the wrong ID', async () => {
    const from = await open(createDirectory());
    const snapshot = await meta(from);
    const failures: string[] = [];
    const onSnapshotFailure = (error: unknown): void => void failures.push(String(error));
    const to = await open(createDirectory(), { onSnapshotFailure });
    expect(await install(to, snapshot)).toBe(false);
    const { bytes } = await download(snapshot.id, from);
    await receive(to, snapshot.id, bytes.subarray(0, 500));
    expect(await install(to, snapshot)).toBe(false);
    expect(failures.at(-1)).toMatch(/is truncated/);
    const id = `${'2'.padStart(16, '0')}-${'a'.repeat(64)}`;
    await receive(to, id, bytes);
    expect(await install(to, { ...snapshot, id })).toBe(false);
    expect(failures.at(-1)).toMatch(/does not match its id/);
    await receive(to, snapshot.id, bytes);
    expect(await install(to, { ...snapshot, index: LogIndex(9) })).toBe(false);
    expect(failures.at(-1)).toMatch(/has index 2, expected 9/);
    const foreign = await open(createDirectory(), { clusterId: 'c2', onSnapshotFailure });
    await transferSnapshot(snapshot.id, from, foreign);
    expect(await install(foreign, snapshot)).toBe(false);
    expect(failures.at(-1)).toMatch(/belongs to cluster c1/);
    for (let i = 0; i < 3; i++) put(to, {});
    await transferSnapshot(snapshot.id, from, to);
    expect(await install(to, snapshot)).toBe(false);
    expect(failures.at(-1)).toMatch(/index 2 is not newer than applied index 3/);
  });

  it('require chunks in order, and replace an unfinished one', async () => {
    const state = await open(createDirectory(), { onSnapshotFailure: () => undefined });
    expect(await receive(state, 'first', Buffer.from('LKS'))).toBe(true);
    expect(await receive(state, 'first', Buffer.from('S'), 2)).toBe(false);
    expect(await receive(state, 'first', Buffer.from('S'), 4)).toBe(false);
    expect(await receive(state, 'second', Buffer.from('S'), 3)).toBe(false);
    expect(state.receivedBytes('first')).toBe(3);
    expect(await receive(state, 'second', Buffer.from('L'))).toBe(true);
    expect(state.receivedBytes('first')).toBe(0);
    expect(await readChunk(state, 'first', 0)).toBeUndefined();
  });

  it('are refused without space, and deleted when the space runs out', async () => {
    const from = await open(createDirectory());
    const snapshot = await meta(from);
    const directory = createDirectory();
    const diskBudget = new DiskBudget(1000);
    const failures = [] as string[];
    const to = await open(directory, { diskBudget, onSnapshotFailure: (error) => failures.push(String(error)) });
    const first = { id: snapshot.id, offset: 0, ...(await readChunk(from, snapshot.id, 0))! };
    const setFreeBytes = (freeBytes: number): void => diskBudget.update([{ areas: ['state'], freeBytes }]);
    setFreeBytes(first.total);
    expect(await fromCallback((done) => to.receiveSnapshot(first, done))).toBe(false);
    expect(to.spaceShortage.current).toBe('receiving');
    setFreeBytes(100_000);
    expect(await fromCallback((done) => to.receiveSnapshot(first, done))).toBe(true);
    setFreeBytes(1000);
    expect(failures).toEqual([expect.stringContaining('disk space for'), expect.stringContaining('to continue with')]);
    expect([to.receivedBytes(snapshot.id), diskBudget.reservedBytes]).toEqual([0, 0]);
    await expect.poll(() => readdirSync(directory)).not.toContain('state-2');
    setFreeBytes(100_000);
    await transferSnapshot(snapshot.id, from, to);
    expect(await install(to, snapshot)).toBe(true);
    expect([diskBudget.reservedBytes, to.spaceShortage.current]).toEqual([0, undefined]);
  });

  it('close when their state is replaced', async () => {
    const from = await open(createDirectory());
    const failures: string[] = [];
    const to = await open(createDirectory(), { onSnapshotFailure: (error) => failures.push(String(error)) });
    const snapshot = await meta(from);
    const own = await takeSnapshot(to);
    await transferSnapshot(snapshot.id, from, to);
    expect(await install(to, snapshot)).toBe(true);
    expect(await readChunk(to, own.id, 0)).toBeUndefined();
    expect(failures).toEqual([expect.stringContaining('the state was replaced')]);
  });

  it('do not overwrite a newer control record', async () => {
    const from = await open(createDirectory());
    const directory = createDirectory();
    const to = await open(directory);
    const snapshot = await meta(from);
    await transferSnapshot(snapshot.id, from, to);
    const installing = install(to, snapshot);
    to.writeControl(LogIndex(7), Buffer.from('seven'));
    expect(await installing).toBe(true);
    expect([to.controlIndex, text(to.controlRecord)]).toEqual([7, 'seven']);
    await opened.pop()!.close();
    const restarted = await open(directory);
    expect([restarted.controlIndex, text(restarted.controlRecord)]).toEqual([7, 'seven']);
  });

  it('install atomically despite a crash at any step', async () => {
    const from = await open(createDirectory());
    const snapshot = await meta(from);
    const directory = createDirectory();
    const first = await open(directory);
    put(first, { own: 'mine' });
    await transferSnapshot(snapshot.id, from, first);
    await opened.pop()!.close();
    const reopened = async (): Promise<unknown> => {
      const state = await open(directory);
      const seen = [
        state.appliedIndex,
        text(getKvState(state).get('own')),
        text(getKvState(state).get('a')),
        state.installedSnapshot?.id,
      ];
      await opened.pop()!.close();
      return seen;
    };
    const old = [1, 'mine', undefined, undefined];
    const chunks = [(await download(snapshot.id, from)).bytes];
    const target = join(directory, 'state-2');
    const metadata = {
      applied: snapshot.index,
      installed: snapshot,
      control: undefined,
      restored: undefined,
      digest: undefined,
    };
    const build = (): Promise<void> => buildDatabase({ path: target, clusterId, chunks, metadata });
    // Crash while building the new database.
    const half = new StateDatabase(target);
    await half.write([['s/root/kv/own', Buffer.from('half')]]);
    await half.close();
    expect(await reopened()).toEqual(old);
    expect(readdirSync(directory)).not.toContain('state-2');
    // Crash after building the database but before writing the `current` file, which names the active database.
    await build();
    expect(await reopened()).toEqual(old);
    // Crash after writing `current.new`, which names the new database, but before renaming it to `current`.
    await build();
    writeFileSync(join(directory, 'current.new'), 'state-2\n');
    expect(await reopened()).toEqual(old);
    // Crash after the rename but before cleanup.
    await build();
    await setCurrentDatabase(directory, 2);
    expect(await reopened()).toEqual([2, undefined, 'one', snapshot.id]);
    expect(readdirSync(directory).toSorted()).toEqual(['current', 'state-2']);
  });
});

it.each(['before', 'during'])('closes %s the switch to a restored database, and opens again', async (moment) => {
  const source = await open(createDirectory());
  put(source, { a: 'restored' });
  const { bytes } = await download((await takeSnapshot(source)).id, source);
  const directory = createDirectory();
  const state = await open(directory);
  const restored = {
    index: LogIndex(5),
    savedId: 's',
    containments: undefined,
    recoveries: undefined,
    timeMs: 0,
    versionOffset: 0,
    timeOffsetMs: 0,
  };
  const control = { index: LogIndex(5), data: Buffer.from('keyring') };
  const restoring = state.restore({ chunks: Readable.from([bytes]), control, restored }).then(() => 'restored', String);
  const isSwitching = (): boolean => readFileSync(join(directory, 'current'), 'utf8') === 'state-2\n';
  if (moment === 'during') await expect.poll(isSwitching, { interval: 1 }).toBe(true);
  await opened.pop()!.close();
  expect(await restoring).toContain(moment === 'during' ? 'restored' : 'this node is stopping');
  expect(text(getKvState(await open(directory)).get('a'))).toBe(moment === 'during' ? 'restored' : undefined);
});

describe('a node that missed a key rotation', () => {
  it('installs a snapshot whose values it cannot decrypt yet', async () => {
    const rotated = keyring.withVersion({ key: generateSymmetricKey(random), createdMs: 2 });
    const rotatedSealer = new RecordSealer({ keyring: rotated, use: 'state', random });
    const source = await open(createDirectory(), { values: () => rotatedSealer });
    let current = sealer;
    const state = await open(createDirectory(), { values: () => current });
    source.writeControl(LogIndex(1), Buffer.from('rotated keyring'));
    put(source, { a: 'under the new key' });
    const meta = await takeSnapshot(source);
    await transferSnapshot(meta.id, source, state);
    const indexesBeforeAdoption = new Set<number>();
    const observe = (): void => {
      indexesBeforeAdoption.add(state.appliedIndex);
      observer = setImmediate(observe);
    };
    let observer = setImmediate(observe);
    expect(await install(state, meta).finally(() => clearImmediate(observer))).toBe(true);
    // A read of the new state with the old keyring would report corruption.
    expect([...indexesBeforeAdoption]).toEqual([0]);
    expect(text(state.controlRecord)).toBe('rotated keyring');
    current = rotatedSealer;
    expect(text(getKvState(state).get('a'))).toBe('under the new key');
  });
});

describe('a replica', () => {
  /** Attaches a replica whose writes stay queued until `deliver` is called, like the messages to a busy thread. */
  async function attach(state: StateDb): Promise<{ replica: StateReplica; deliver: (count?: number) => void }> {
    const replica = new StateReplica({ values: () => sealer, onCorruption: rethrow, replicaCount: 1 });
    const queued: (() => void)[] = [];
    const deliver = (count = queued.length): void => {
      for (const run of queued.splice(0, count)) run();
    };
    const activated = Promise.withResolvers<void>();
    state.attachReplica({
      hasExited: () => false,
      open: (path) => replica.open(path),
      activate: (position) => {
        deliver();
        return replica.activate(position).then(activated.resolve);
      },
      apply: (writes) => void queued.push(() => replica.apply(writes)),
    });
    await activated.promise;
    return { replica, deliver };
  }

  it('shows exactly the entries that it has received, whatever the database holds', async () => {
    const state = await open(createDirectory());
    const { replica, deliver } = await attach(state);
    const names = ['a', 'b', 'c', 'd'];
    const history: Record<string, string>[] = [{}];
    const steps = fc.constantFrom('put', 'put', 'delete', 'deliver', 'deliver', 'flush', 'refresh', 'evict');
    for (const [step, name] of await fc.sample(fc.tuple(steps, fc.constantFrom(...names)), { numRuns: 1_000 })) {
      const { [name]: _, ...others } = history.at(-1)!;
      if (step === 'put') {
        history.push({ ...others, [name]: String(history.length) });
        put(state, { [name]: history.at(-1)![name]! });
      } else if (step === 'delete') {
        history.push(others);
        apply(state, (writer) => writer.mount(kv).delete(name));
      } else if (step === 'deliver') deliver(2);
      else if (step === 'flush') await state.sync();
      else if (step === 'refresh') replica.refresh();
      else replica.clearPlaintext();
      const expected = history[replica.appliedIndex]!;
      const view = replica.mountState(kv);
      const listing = view.keys({ prefix: '', limit: 10 });
      if (name === 'a') replica.refresh();
      expect(names.map((key) => text(view.get(key)))).toEqual(names.map((key) => expected[key]));
      expect(await listing).toEqual(Object.keys(expected).sort());
    }
    await replica.close();
  });

  it('switches to an installed snapshot, and drops its cached values', async () => {
    const source = await open(createDirectory());
    const state = await open(createDirectory());
    const { replica, deliver } = await attach(state);
    put(state, { a: 'old' });
    deliver();
    const read = (): unknown => ['a', 'b'].map((key) => text(replica.mountState(kv).get(key)));
    expect(read()).toEqual(['old', undefined]);
    put(source, { a: 'new' });
    put(source, { b: 'new' });
    const meta = await takeSnapshot(source);
    await transferSnapshot(meta.id, source, state);
    expect(await install(state, meta)).toBe(true);
    expect(read()).toEqual(['new', 'new']);
    put(state, { a: 'later' });
    deliver();
    expect(read()).toEqual(['later', 'new']);
    await replica.close();
  });
});

it('has the contents that an overlay of the same writes shows at each step', async () => {
  const before = await open(createDirectory());
  const after = await open(createDirectory());
  // UTF-8 and UTF-16 order the last two characters differently.
  const name = fc.string({ unit: fc.constantFrom('a', '\uffee', '\u{1f511}'), minLength: 1, maxLength: 2 });
  const writes = fc.array(fc.tuple(name, fc.option(fc.string())));
  const start = fc.oneof(fc.constant(''), name);
  const ranges = fc.record({ prefix: start, from: start, limit: fc.constantFrom(0, 1, 3, keysPerRangeQueryMax) });
  const write = (state: Pick<WritableState, 'put' | 'delete'>, batch: readonly [string, string | null][]): void => {
    for (const [key, value] of batch)
      if (value === null) state.delete(key);
      else state.put(key, Buffer.from(value));
  };
  const property = fc.property(fc.array(writes, { maxLength: 3 }), ranges, async (steps, range) => {
    const observe = async (state: ReadableState): Promise<unknown> => [
      await state.keys(range),
      steps.flat().map(([key]) => [text(state.get(key)), state.version(key) > 0, state.rewoundMs(key)]),
    ];
    const overlay = new StateOverlay({ state: (mount: MountId) => before.mountState(mount) });
    for (const [step, batch] of steps.entries()) write(overlay.write(kv, step), batch);
    try {
      for (const [step, batch] of steps.entries()) {
        apply(after, (writer) => write(writer.mount(kv), batch));
        expect(await observe(overlay.read(kv, step))).toEqual(await observe(getKvState(after)));
      }
    } finally {
      for (const state of [before, after]) apply(state, (writer) => write(writer.mount(kv), steps.flat()));
    }
  });
  await fc.assert(property);
});
