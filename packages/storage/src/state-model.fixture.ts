// One process of state.model.test.ts. It runs random operations on a real state, compares the results with a map, and
// finally kills itself or exits. The writes of an entry depend only on the seed and the index, so a later process can
// rebuild the map for any index.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { writeSync } from 'node:fs';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { Keyring } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import { SnapshotParser } from './snapshot-file.ts';
import { openStateDb, type StateDb } from './state-db.ts';
import { mountPrefix } from './state-key.ts';
import type { StateView } from './state-view.ts';
import { decryptStateValue } from './stored-value.ts';

export interface ModelRun {
  readonly directory: string;
  readonly seed: number;
  /** Index that an earlier process has reported as durable. */
  readonly syncedIndex: number;
  readonly lastIndex: number;
  readonly ending: 'kill' | 'close';
}

/** The index of the entry that wrote a value, and the value's size. */
type Cell = readonly [index: number, bytes: number];
type Model = Map<string, Cell>;

interface OpenView {
  readonly view: StateView;
  readonly expected: Model;
  readonly found: Model;
  readonly parser: SnapshotParser;
  offset: number;
}

const run: ModelRun = JSON.parse(process.argv[2] ?? '');
const kv = MountId('kv');
const keyring = new Keyring('c1', [{ version: 1, key: new Secret(Buffer.alloc(32, 5)), createdMs: 1 }]);
const sealer = new RecordSealer({ keyring, use: 'state', random: createPooledRandom() });

/**
 * The keys form groups that interleave. One group is written for a while, so that no later write hides a wrong value.
 */
const groupCount = 8;
const keysPerGroup = 100;
const entriesPerGroup = 125;
const formatKey = (kind: string, number: number): string => `${kind}/${String(number).padStart(3, '0')}`;
const allKeys = ['large', 'small'].flatMap((kind) =>
  Array.from({ length: groupCount * keysPerGroup }, (_, number) => formatKey(kind, number)),
);

/** Returns a generator of integers below a limit. */
function createRandom(name: string): (limit: number) => number {
  let count = 0;
  return (limit) => hash('sha256', `${run.seed} ${name} ${count++}`, 'buffer').readUInt32BE() % limit;
}

/** Returns the size of each value that an entry writes, or undefined for a deletion. */
function generateWrites(index: number): ReadonlyMap<string, number | undefined> {
  const below = createRandom(`entry ${index}`);
  const pickKey = (kind: string): string =>
    formatKey(kind, below(keysPerGroup) * groupCount + (Math.floor(index / entriesPerGroup) % groupCount));
  const writes = new Map<string, number | undefined>();
  for (let count = 0; count < 8; count++) {
    writes.set(pickKey('large'), below(10) === 0 ? undefined : 48_000 + below(32_000));
    // These sizes include empty values, and lie on both sides of the size from which RocksDB uses blob files.
    writes.set(pickKey('small'), below(4) === 0 ? undefined : below(4) * below(1500));
  }
  return writes;
}

function applyToModel(model: Model, index: number): void {
  for (const [key, bytes] of generateWrites(index))
    if (bytes === undefined) model.delete(key);
    else model.set(key, [index, bytes]);
}

const createValue = ([index, bytes]: Cell): Buffer => Buffer.alloc(bytes, `${index},`);

function parseCell(version: number, value: Uint8Array): Cell {
  assert(createValue([version, value.length]).equals(value), `the value of entry ${version} has changed`);
  return [version, value.length];
}

function checkReads(state: StateDb, model: Model, keys: readonly string[]): void {
  state.clearPlaintext();
  const mount = state.mountState(kv);
  for (const key of keys) {
    const value = mount.get(key);
    const found = value && parseCell(mount.version(key), value);
    const expected = model.get(key);
    assert.deepEqual(found, expected, `get(${key}) returned [${found?.join()}] instead of [${expected?.join()}]`);
  }
}

/** The expected keys are those at the call, although the run continues while the list is in flight. */
async function checkList(
  state: StateDb,
  model: Model,
  range: { prefix: string; from: string; limit: number },
): Promise<void> {
  const expected = allKeys.filter((key) => model.has(key) && key.startsWith(range.prefix) && key >= range.from);
  assert.deepEqual(await state.mountState(kv).keys(range), expected.slice(0, range.limit));
}

async function openView(state: StateDb, model: Model): Promise<OpenView> {
  const view = await state.openView('the test');
  return { view, expected: new Map(model), found: new Map(), parser: new SnapshotParser(), offset: 0 };
}

/** Reads one block. At the end of the view, compares its records, closes it and returns true. */
async function readView(open: OpenView): Promise<boolean> {
  const { data, end } = await open.view.read(open.offset);
  open.offset += data.length;
  for (const { key, value } of open.parser.push(data)) {
    const cell = decryptStateValue(sealer, key.toString(), value);
    open.found.set(key.toString().slice(mountPrefix(kv).length), parseCell(cell.version, cell.value));
  }
  if (end === undefined) return false;
  assert.deepEqual(open.found, open.expected);
  await open.view.close();
  return true;
}

async function finishView(open: OpenView): Promise<void> {
  if (!(await readView(open))) await finishView(open);
}

async function checkAll(state: StateDb, model: Model): Promise<void> {
  checkReads(state, model, allKeys);
  await checkList(state, model, { prefix: '', from: '', limit: allKeys.length });
}

function applyNext(state: StateDb, model: Model): void {
  const index = LogIndex(state.appliedIndex + 1);
  state.applyEntry(index, (writer) => {
    for (const [key, bytes] of generateWrites(index))
      if (bytes === undefined) writer.mount(kv).delete(key);
      else writer.mount(kv).put(key, createValue([index, bytes]));
  });
  applyToModel(model, index);
}

async function runOperations(state: StateDb, model: Model): Promise<void> {
  const below = createRandom(`run ${run.lastIndex}`);
  const pickKey = (): string => allKeys[below(allKeys.length)] ?? '';
  // This view stays open for the whole process. The other one is replaced when it ends.
  const longView = await openView(state, model);
  longView.view.restartStallTimer(3_600_000);
  let shortView = await openView(state, model);
  let list = Promise.resolve();
  while (state.appliedIndex < run.lastIndex) {
    applyNext(state, model);
    checkReads(state, model, [pickKey(), pickKey()]);
    if (below(8) === 0 || state.isBehind) writeSync(1, `${await state.sync()}\n`);
    if (below(8) === 0) {
      await list;
      list = checkList(state, model, { prefix: pickKey().slice(0, below(9)), from: pickKey(), limit: below(50) });
    }
    if (below(4) === 0 && (await readView(shortView))) shortView = await openView(state, model);
    if (state.appliedIndex % entriesPerGroup !== 0) continue;
    await checkAll(state, model);
  }
  await Promise.all([list, finishView(longView)]);
  await checkAll(state, model);
  if (run.ending === 'close') return;
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), below(300));
  for (;;) {
    for (let count = below(20); count >= 0; count--) applyNext(state, model);
    writeSync(1, `${await state.sync()}\n`);
  }
}

async function main(): Promise<void> {
  const state = await openStateDb({
    directory: run.directory,
    clusterId: 'c1',
    values: () => sealer,
    hashKey: () => keyring.getStableKey('state-hash'),
    onFatal: (error) => assert.ifError(error),
  });
  assert(state.appliedIndex >= run.syncedIndex, `entry ${run.syncedIndex} was synced and is lost`);
  const model: Model = new Map();
  for (let index = 1; index <= state.appliedIndex; index++) applyToModel(model, index);
  await checkAll(state, model);
  await runOperations(state, model);
  assert.deepEqual([await state.integrity.scan(async () => 'continue'), state.integrity.corruption], [true, undefined]);
  await state.close();
  writeSync(1, `${state.appliedIndex}\n`);
}

await main();
