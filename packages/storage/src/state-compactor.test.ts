import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { LogIndex, MountId } from '@lockstep/contract/ids';
import type { FreeSpaceLevel } from '@lockstep/core/peers/node-report';
import { createKeyring } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { StateCompactor, sumGarbageBytes, compactionDelayMsMax } from './state-compactor.ts';
import { openStateDb, type StateDb } from './state-db.ts';
import { measureState } from './state-directory.ts';

const MiB = 1024 * 1024;
const random = createPooledRandom();
const keyring = createKeyring({ clusterId: 'c1', nowMs: 1, random });
const sealer = new RecordSealer({ keyring, use: 'state', random });
const kv = MountId('kv');
const fileCount = 8;

let directory: string;
let state: StateDb;

const open = (): Promise<StateDb> =>
  openStateDb({
    directory,
    clusterId: 'c1',
    values: () => sealer,
    hashKey: () => keyring.getStableKey('state-hash'),
    onFatal: (error) => expect.unreachable(String(error)),
  });

/** Writes blob files of two values of 1 MiB each, and deletes one value of each file. */
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'lockstep-compactor-'));
  for (let file = 0; file < fileCount; file++) {
    const written = await open();
    written.applyEntry(LogIndex(file + 1), (writer) => {
      for (const name of ['kept', 'deleted']) writer.mount(kv).put(`${name}-${file}`, randomBytes(MiB));
    });
    await written.close();
  }
  state = await open();
  state.applyEntry(LogIndex(fileCount + 1), (writer) => {
    for (let file = 0; file < fileCount; file++) writer.mount(kv).delete(`deleted-${file}`);
  });
});
afterEach(async () => {
  await state.close();
  rmSync(directory, { recursive: true });
});

/** Polls a compactor until it has reported an outcome, and then for a while longer. Returns all outcomes. */
async function runCompactor(level: FreeSpaceLevel, spareBytes: number): Promise<readonly unknown[]> {
  const outcomes: unknown[] = [];
  let nowMs = 0;
  const compactor = new StateCompactor({
    state,
    measureSpareBytes: () => Promise.resolve(spareBytes),
    nowMs: () => (nowMs += compactionDelayMsMax),
    onCompacted: () => outcomes.push('compacted'),
    onFailure: (error) => outcomes.push(error),
  });
  for (let laterPolls = 0; laterPolls < 10; laterPolls += outcomes.length) {
    compactor.poll(level, 0);
    expect(compactor.neededBytes).toBeLessThanOrEqual(spareBytes);
    await setImmediate();
  }
  await compactor.close();
  return outcomes;
}

test('frees all garbage in one compaction, and does not repeat it', async () => {
  expect(await runCompactor('full', 100 * MiB)).toEqual(['compacted']);
  expect((await measureState(directory)).bytes).toBeLessThan((fileCount + 1) * MiB);
  expect(state.mountState(kv).get('kept-0')).toHaveLength(MiB);
});

test('frees garbage in steps if the live values do not fit on the disk', async () => {
  expect(await runCompactor('full', 5 * MiB)).toEqual(['compacted']);
  expect(sumGarbageBytes(state.describeFiles())).toBeLessThan((fileCount / 2) * MiB);
});

test('reports a lack of space once if no step fits', async () => {
  expect(await runCompactor('exhausted', 0)).toMatchObject([{ code: 'disk-full' }]);
});

test('deletes the unfinished blob file of an interrupted compaction at the next start', async () => {
  await state.close();
  const orphan = join(directory, 'state-1', '000002.blob');
  writeFileSync(orphan, randomBytes(1000));
  state = await open();
  expect(existsSync(orphan)).toBe(false);
  for (let file = 0; file < fileCount; file++) expect(state.mountState(kv).get(`kept-${file}`)).toHaveLength(MiB);
});

test('reserves no space to compact garbage', async () => {
  await state.compact('oldest-blobs');
  const { compactionBytes } = await measureState(directory, sumGarbageBytes(state.describeFiles()));
  expect(compactionBytes / MiB).toBeCloseTo(fileCount / 2, 0);
});
