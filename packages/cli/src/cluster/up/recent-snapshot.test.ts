import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SnapshotSource } from '@lockstep/server/node/snapshot-source';
import { expect, onTestFinished, test } from 'vitest';
import { formatBackupName } from '../snapshot/stores/backup-file-name.ts';
import { createDirectoryBackupStore } from '../snapshot/stores/directory-store.ts';
import { maintenanceIntervalMs } from './limits.ts';
import { tickIntervalMs } from './maintenance.ts';
import { RecentSnapshot, recentSnapshotIntervalMs, recentSnapshotBytesMax } from './recent-snapshot.ts';

const clusterId = 'a'.repeat(32);

function setUp() {
  const clock = { ms: Date.UTC(2027, 0, 1) };
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-recent-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const node: { index: number; padding: number; error?: Error } = { index: 1, padding: 0 };
  const source: SnapshotSource = {
    clusterId,
    hasChangedSince: (index) => node.index > index,
    save: async (write) => {
      await write(Buffer.from(`index ${node.index}`));
      await write(Buffer.alloc(node.padding));
      if (node.error !== undefined) throw node.error;
      return node.index;
    },
  };
  const failures: string[] = [];
  const recent = new RecentSnapshot({
    store: createDirectoryBackupStore(folder),
    onFailure: (reason) => failures.push(reason),
    monotonicMs: () => clock.ms,
    wallMs: () => clock.ms,
  });
  const wait = async (ms: number): Promise<void> => {
    clock.ms += ms;
    await recent.saveIfDue(source);
  };
  const readFiles = (): string[] => readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'));
  return { clock, folder, node, failures, wait, readFiles, stop: () => recent.save(source) };
}

test('saves a change within a minute, and at a stop, and keeps one file', async () => {
  const { node, wait, readFiles, stop } = setUp();
  await wait(60_000 - 2 * tickIntervalMs);
  expect(readFiles()).toEqual(['index 1']);
  node.index = 2;
  await wait(tickIntervalMs);
  expect(readFiles()).toEqual(['index 1']);
  await Promise.all([stop(), stop()]);
  expect(readFiles()).toEqual(['index 2']);
});

test('does not rewrite the snapshot of an idle node', async () => {
  const { folder, wait, stop } = setUp();
  await wait(recentSnapshotIntervalMs);
  const names = readdirSync(folder);
  await wait(maintenanceIntervalMs);
  await stop();
  expect(readdirSync(folder)).toEqual(names);
});

test("deletes no daily snapshot, and no other cluster's", async () => {
  const { folder, wait, readFiles } = setUp();
  writeFileSync(join(folder, formatBackupName({ clusterId, kind: 'scheduled' }, new Date(0))), 'daily');
  writeFileSync(join(folder, formatBackupName({ clusterId: 'b'.repeat(32), kind: 'recent' }, new Date(0))), 'other');
  await wait(recentSnapshotIntervalMs);
  expect(readFiles()).toEqual(['daily', 'other', 'index 1']);
});

test('keeps the last snapshot while saves fail, and reports the failure once', async () => {
  const { node, failures, wait, readFiles } = setUp();
  await wait(recentSnapshotIntervalMs);
  node.index = 2;
  node.error = new Error('the disk is full');
  for (let count = 0; count < 2; count++) await wait(recentSnapshotIntervalMs);
  expect([readFiles(), failures]).toEqual([['index 1'], ['the disk is full']]);
  delete node.error;
  await wait(recentSnapshotIntervalMs);
  expect(readFiles()).toEqual(['index 2']);
});

test('saves no large state, and keeps its last snapshot until there is a later daily one', async () => {
  const { clock, folder, node, failures, wait, readFiles } = setUp();
  await wait(recentSnapshotIntervalMs);
  node.index = 2;
  node.padding = recentSnapshotBytesMax;
  await wait(recentSnapshotIntervalMs);
  expect(readFiles()).toEqual(['index 1']);
  writeFileSync(join(folder, formatBackupName({ clusterId, kind: 'scheduled' }, new Date(clock.ms))), 'daily');
  await wait(maintenanceIntervalMs);
  expect([readFiles(), failures]).toEqual([['daily'], [expect.stringContaining('more than 16 MiB')]]);
});
