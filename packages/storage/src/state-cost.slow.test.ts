// Tests that one client's expensive lists and deletions have a bounded cost for the others.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import { emptyValue, type ReadableState, type WritableState } from '@lockstep/contract/state';
import { withWorkBudget } from '@lockstep/contract/work-budget';
import { createKeyring } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { retainedValueBytesMax } from './previous-values.ts';
import { waitingListsMax } from './list-scheduler.ts';
import { type LogEntryWriteBuffer, openStateDb, type StateDb } from './state-db.ts';
import { StateReplica } from './state-replica.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

const random = createPooledRandom();
const keyring = createKeyring({ clusterId: 'c1', nowMs: 1, random });
const kv = MountId('kv');
const rethrow = (error: unknown): never => {
  throw error;
};

let folder: string;
let sealer: RecordSealer;
let state: StateDb;
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-state-'));
  sealer = new RecordSealer({ keyring, use: 'state', random });
  state = await openStateDb({
    directory: join(folder, 'state'),
    clusterId: 'c1',
    values: () => sealer,
    hashKey: () => keyring.getStableKey('state-hash'),
    onFatal: rethrow,
  });
});
afterEach(async () => {
  await state.close();
  rmSync(folder, { recursive: true });
});

async function write(keys: readonly string[], change: (mount: WritableState, key: string) => void): Promise<void> {
  state.applyEntry(LogIndex(state.appliedIndex + 1), (writer) => {
    for (const key of keys) change(writer.mount(kv), key);
  });
  await state.sync();
}

const list = (mount: ReadableState, client: string, prefix: string): Promise<readonly string[]> =>
  withWorkBudget(() => mount.keys({ prefix, limit: 10 }), { key: client, wait: () => setImmediate() });

async function openReplica(): Promise<StateReplica> {
  const replica = new StateReplica({ values: () => sealer, onCorruption: rethrow, replicaCount: 1 });
  const activated = Promise.withResolvers<void>();
  state.attachReplica({
    hasExited: () => false,
    open: (path) => replica.open(path),
    activate: (position) => replica.activate(position).then(activated.resolve),
    apply: (writes) => replica.apply(writes),
  });
  await activated.promise;
  return replica;
}

describe('lists over deleted keys', () => {
  const floodSize = 200;

  beforeEach(async () => {
    const keys = Array.from({ length: 20_000 }, (_, at) => `deleted/${at}`);
    await write([...keys, 'other/a'], (mount, key) => mount.put(key, emptyValue));
    await write(keys, (mount, key) => mount.delete(key));
  });

  /** Starts many lists of one client, and then `action`. Returns how many of the lists ended before it did. */
  async function countListsBefore(mount: ReadableState, action: () => Promise<unknown>): Promise<number> {
    const results: (readonly string[])[] = [];
    const flood = Array.from({ length: floodSize }, async () => results.push(await list(mount, 'flood', 'deleted/')));
    await action();
    const count = results.length;
    await Promise.all(flood);
    expect(results.flat()).toEqual([]);
    return count;
  }

  it("take turns with another client's list", async () => {
    const mount = state.mountState(kv);
    expect(await countListsBefore(mount, () => list(mount, 'other', 'other/'))).toBeLessThan(floodSize / 2);
  });

  it("take turns with another client's list in a replica", async () => {
    const replica = await openReplica();
    const mount = replica.mountState(kv);
    const count = await countListsBefore(mount, () => list(mount, 'other', 'other/'));
    await replica.close();
    expect(count).toBeLessThan(floodSize / 2);
  });

  it('neither delay nor show a later write', async () => {
    const writeWithoutSync = async (): Promise<void> => {
      state.applyEntry(LogIndex(state.appliedIndex + 1), (writer) => {
        // A batch of this size is written without a delay.
        writer.mount(kv).put('deleted/new', new Uint8Array(300_000));
      });
      while (state.pendingBytes > 0) await setImmediate();
    };
    expect(await countListsBefore(state.mountState(kv), writeWithoutSync)).toBeLessThan(floodSize);
  });
});

it('refuses the lists of the client with the most, if too many wait', async () => {
  await write(['other/a'], (mount, key) => mount.put(key, emptyValue));
  const replica = await openReplica();
  const mount = replica.mountState(kv);
  const flood = Array.from({ length: waitingListsMax + 10 }, () => list(mount, 'flood', 'none/'));
  const [other, ...results] = await Promise.allSettled([list(mount, 'other', 'other/'), ...flood]);
  await replica.close();
  expect(other).toEqual({ status: 'fulfilled', value: ['other/a'] });
  expect(results.at(-1)).toMatchObject({ status: 'rejected', reason: { code: 'unavailable' } });
});

describe('an entry that replaces large values', () => {
  const valueBytes = 1024 * 1024;
  const keys = Array.from({ length: 24 }, (_, at) => `version/${at}`);
  const createValue = (key: string): Buffer => Buffer.alloc(valueBytes, key);

  beforeEach(() => write(keys, (mount, key) => mount.put(key, createValue(key))));

  /** Returns a list that receives each value that is decrypted from now on, without keeping the value in memory. */
  function observeDecryptions(): readonly WeakRef<ArrayBufferLike>[] {
    const decrypted: WeakRef<ArrayBufferLike>[] = [];
    const open = sealer.open.bind(sealer);
    sealer.open = (location, record) => {
      const plaintext = open(location, record);
      decrypted.push(new WeakRef(plaintext.buffer));
      return plaintext;
    };
    return decrypted;
  }

  async function countBytesInMemory(values: readonly WeakRef<ArrayBufferLike>[]): Promise<number> {
    // A weak reference keeps its target until the current job ends.
    await setImmediate();
    collectGarbage();
    return values.reduce((sum, value) => sum + (value.deref()?.byteLength ?? 0), 0);
  }

  const changes: readonly (readonly [string, (writer: LogEntryWriteBuffer, key: string) => unknown])[] = [
    ['deletes', (writer, key) => writer.mount(kv).delete(key)],
    ['overwrites', (writer, key) => writer.mount(kv).put(key, Buffer.from('small'))],
    ['checks the versions of', (writer, key) => writer.version(kv, key)],
  ];

  it.each(changes)('%s them with bounded memory, decrypts each once, and keeps the digest true', async (_, change) => {
    const decrypted = observeDecryptions();
    const index = LogIndex(state.appliedIndex + 1);
    const writer = state.beginEntry(index);
    writer.begin();
    for (const key of keys) change(writer, key);
    Array.from(writer.loadReplacedValues());
    const listed = writer.listTransactionChanges(() => true);
    writer.commit();
    expect(await countBytesInMemory(decrypted)).toBeLessThan(retainedValueBytesMax + 2 * valueBytes);
    expect(listed.filter(({ beforeBytes }) => beforeBytes !== valueBytes)).toEqual([]);
    Array.from(state.storeEntry(index, writer));
    expect(decrypted).toHaveLength(keys.length);
    // The scan computes the digest again from the stored records.
    expect(await state.integrity.scan(async () => 'continue')).toBe(true);
    expect(state.integrity.corruption).toBeUndefined();
  });

  it('can still read them, also after a rollback', () => {
    const writer = state.beginEntry(LogIndex(state.appliedIndex + 1));
    writer.begin();
    for (const key of keys) writer.mount(kv).delete(key);
    Array.from(writer.loadReplacedValues());
    for (const { key, readBefore } of writer.listTransactionChanges(() => true))
      expect(createValue(key).equals(readBefore()!)).toBe(true);
    writer.rollback();
    for (const key of keys) expect(createValue(key).equals(writer.mount(kv).get(key)!)).toBe(true);
  });
});
