import { spawnSync } from 'node:child_process';
import type { KeyObject } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MountId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { Keyring } from '@lockstep/seal/keyring';
import { createPooledRandom } from '@lockstep/seal/random';
import { RecordSealer } from '@lockstep/seal/record-sealer';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openStateDb } from './state-db.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-full-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const clusterId = 'c1';
const keyBytes = 5;
const createKeyring = (): Keyring =>
  new Keyring(clusterId, [{ version: 1, key: new Secret(Buffer.alloc(32, keyBytes)), createdMs: 1 }]);

/** Script that applies and syncs entries until the disk is full, then prints the last index reported as durable. */
const writer = `
  const at = (path) => import(new URL(path, process.argv[2]).href);
  const [{ openStateDb }, { Keyring }, { RecordSealer }, { createPooledRandom }, { Secret }] = await Promise.all([
    at('./state-db.ts'), import('@lockstep/seal/keyring'), import('@lockstep/seal/record-sealer'), import('@lockstep/seal/random'), import('@lockstep/contract/secret'),
  ]);
  const keyring = new Keyring('${clusterId}', [{ version: 1, key: new Secret(Buffer.alloc(32, ${keyBytes})), createdMs: 1 }]);
  const sealer = new RecordSealer({ keyring, use: 'state', random: createPooledRandom() });
  let synced = 0;
  const state = await openStateDb({
    directory: process.argv[1],
    clusterId: '${clusterId}',
    values: () => sealer,
    hashKey: () => keyring.getStableKey('state-hash'),
    onFatal: () => { console.log(synced); process.exit(74); },
  });
  for (let n = 1; n < 1000; n++) {
    state.applyEntry(n, (entry) => entry.mount('kv').put('k' + n, Buffer.alloc(1000, n)));
    synced = await state.sync();
  }
  console.log('never full');`;

it('stops at the first failed write on a full disk and loses no durable entry', async () => {
  const directory = join(folder, 'state');
  // Simulate a full disk with a file size limit. The process must exit at the first failed write.
  const script = 'ulimit -f 200 && exec "$0" -e "$1" "$2" "$3"';
  const run = spawnSync('sh', ['-c', script, process.execPath, writer, directory, import.meta.url], {
    encoding: 'utf8',
    cwd: import.meta.dirname,
  });
  expect(run.status, run.stderr).toBe(74);
  const synced = Number(run.stdout);
  expect(synced).toBeGreaterThan(10);
  const keyring = createKeyring();
  const sealer = new RecordSealer({ keyring, use: 'state', random: createPooledRandom() });
  const hashKey = (): KeyObject => keyring.getStableKey('state-hash');
  const onFatal = (error: unknown): never => {
    throw error;
  };
  const state = await openStateDb({ directory, clusterId, values: () => sealer, hashKey, onFatal });
  const kv = state.mountState(MountId('kv'));
  // The failed write may have reached the disk, but no later write can have.
  expect([synced, synced + 1]).toContain(state.appliedIndex);
  for (let n = 1; n <= synced; n++) expect(kv.get(`k${n}`)?.length, `k${n}`).toBe(1000);
  await state.close();
});
