import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import { createKeyring } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import { expect, it, onTestFinished } from 'vitest';
import { DiskBudget } from './disk-budget.ts';
import { type RawDatabase, withRawDatabase } from './raw-database.fixture.ts';
import { SnapshotReader, type SnapshotRecord } from './snapshot-file.ts';
import { openStateDb, type StateDb } from './state-db.ts';
import { mountPrefix } from './state-key.ts';
import type { StateDbOptions } from './state-options.ts';
import type { SnapshotSummary, StateView } from './state-view.ts';

const random = createPooledRandom();
const keyring = createKeyring({ clusterId: 'c1', nowMs: 1, random });
const sealer = new RecordSealer({ keyring, use: 'state', random });

/** Opens a state with 300 records, which need several blocks. */
async function openFilled(change: Partial<StateDbOptions> = {}): Promise<{ state: StateDb; directory: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-view-'));
  const state = await openStateDb({
    directory,
    clusterId: 'c1',
    values: () => sealer,
    hashKey: () => keyring.getStableKey('state-hash'),
    onFatal: (error) => expect.unreachable(String(error)),
    ...change,
  });
  onTestFinished(async () => {
    await state.close();
    rmSync(directory, { recursive: true });
  });
  fill(state, 10_000);
  return { state, directory };
}

function fill(state: StateDb, valueBytes: number): void {
  state.applyEntry(LogIndex(state.appliedIndex + 1), (writer) => {
    for (let i = 0; i < 300; i++) writer.mount(MountId('kv')).put(`é${i}`, Buffer.alloc(valueBytes, i));
  });
}

async function readFrom(view: StateView, start: number): Promise<{ bytes: Buffer; end: SnapshotSummary }> {
  const parts: Uint8Array[] = [];
  for (let offset = start; ;) {
    const { data, end } = await view.read(offset, 300_000);
    parts.push(data);
    offset += data.length;
    if (end !== undefined) return { bytes: Buffer.concat(parts), end };
  }
}

it('reads as a snapshot file of the state at its index, from any offset that was read before', async () => {
  const { state, directory } = await openFilled();
  const view = await state.openView('a test');
  fill(state, 1);
  await state.sync();
  const { bytes, end } = await readFrom(view, 0);
  expect([view.header.applied, end.records, end.bytes]).toEqual([1, 300, bytes.length]);
  for (const offset of [0, 5, 1_500_000, bytes.length - 3, bytes.length])
    expect((await readFrom(view, offset)).bytes.equals(bytes.subarray(offset)), `offset ${offset}`).toBe(true);
  writeFileSync(join(directory, 'file'), bytes);
  const reader = await SnapshotReader.open(join(directory, 'file'), end.id);
  const records: SnapshotRecord[] = [];
  for await (const batch of reader.records()) records.push(...batch);
  await reader.close();
  expect(records.filter(({ value }) => value.length > 10_000)).toHaveLength(300);
});

async function readWhole(state: StateDb): Promise<SnapshotSummary> {
  const view = await state.openView('a test');
  try {
    return (await readFrom(view, 0)).end;
  } finally {
    await view.close();
  }
}

it('computes the digest of each state, whatever an earlier view has verified', async () => {
  const { state } = await openFilled();
  for (const key of ['é7', 'new', 'é7']) {
    expect((await readWhole(state)).digest).toEqual(new Uint8Array(state.integrity.digest ?? []));
    state.applyEntry(LogIndex(state.appliedIndex + 1), (writer) => writer.mount(MountId('kv')).put(key, Buffer.of(1)));
  }
  state.clearPlaintext();
  expect((await readWhole(state)).digest).toEqual(new Uint8Array(state.integrity.digest ?? []));
});

const storedKey = (key: string): string => mountPrefix(MountId('kv')) + key;

it.each<[string, (database: RawDatabase) => Promise<void>]>([
  ['deleted', ({ del }) => del(storedKey('é7'))],
  ['moved', ({ get, put }) => put(storedKey('é7'), get(storedKey('é8')) ?? Buffer.of())],
  [
    'changed in its tag',
    ({ get, put }) =>
      put(
        storedKey('é7'),
        Buffer.from(get(storedKey('é7')) ?? []).map((byte, at, { length }) => byte ^ Number(at === length - 1)),
      ),
  ],
])('fails if a record was %s after an earlier view verified it', async (_name, damage) => {
  const { state, directory } = await openFilled();
  await readWhole(state);
  await withRawDatabase(directory, damage);
  await expect(readWhole(state)).rejects.toMatchObject({ code: 'corrupt' });
});

it('closes when its reader only repeats earlier reads', async () => {
  const { state } = await openFilled();
  const view = await state.openView('a test');
  view.restartStallTimer(1_000);
  const reread = (): Promise<string> => view.read(0).then(() => 'open', String);
  await expect.poll(reread).toContain('stopped a test: its reader made no progress for 1s');
});

it('closes when the disk is almost full, and does not open until there is space', async () => {
  const diskBudget = new DiskBudget(1000);
  const { state } = await openFilled({ diskBudget });
  const view = await state.openView('a test');
  diskBudget.update([{ areas: ['state'], freeBytes: 1000 }]);
  await expect(view.read(0)).rejects.toMatchObject({ code: 'disk-full' });
  await expect(state.openView('a test')).rejects.toThrow('not enough disk space for a test');
  expect(diskBudget.reservedBytes).toBe(0);
});

it('copies values of the sizes around that of the buffer that the database reuses', async () => {
  const { state } = await openFilled();
  state.applyEntry(LogIndex(state.appliedIndex + 1), (writer) => {
    // Encryption adds 73 bytes to a value.
    for (let bytes = 65_536 - 80; bytes <= 65_536; bytes++)
      writer.mount(MountId('kv')).put(`size-${bytes}`, Buffer.alloc(bytes, bytes));
  });
  await state.sync();
  // The view decrypts each value, and compares the digest.
  const { end } = await readFrom(await state.openView('a test'), 0);
  expect([end.records, end.digest?.length]).toEqual([381, 32]);
});
