import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { playRecording } from '../../support/play-recording.fixture.ts';
import type { RecordReplayNode } from '../../support/recorded-node.fixture.ts';
import { oldestRecording } from '../../support/recording.fixture.ts';
import { concurrentSnapshotSavesMax } from '@lockstep/storage/snapshot-archive/limits';
import type { SnapshotSaver } from '@lockstep/server/features/snapshots/save-snapshot';
import { createTestSnapshotSaver } from '../../support/save-to-memory.fixture.ts';

let node: RecordReplayNode;
let directory: string;
afterEach(async () => {
  await node.close();
  rmSync(directory, { recursive: true });
});

async function openSaver(): Promise<SnapshotSaver> {
  directory = mkdtempSync(join(tmpdir(), 'lockstep-saver-'));
  node = await playRecording(oldestRecording, { directory, from: 'the first entry' });
  return createTestSnapshotSaver(node);
}

test('limits concurrent saves, and closing a stream twice frees only one slot', async () => {
  const saver = await openSaver();
  const streams = [];
  for (let n = 0; n < concurrentSnapshotSavesMax; n++) streams.push(await saver.save());
  await expect(saver.save()).rejects.toMatchObject({
    code: 'rate-limited',
    message: `${concurrentSnapshotSavesMax} snapshots are being saved from this node already`,
  });
  await streams[0]?.close();
  await streams[0]?.close();
  streams.push(await saver.save());
  await expect(saver.save()).rejects.toMatchObject({ code: 'rate-limited' });
  for (const stream of streams) await stream.close();
});

test('sealing the node aborts a running save and rejects new ones', async () => {
  const saver = await openSaver();
  const { chunks, close } = await saver.save();
  const read = chunks[Symbol.asyncIterator]();
  expect((await read.next()).done).toBe(false);
  node.sealController.sealManually();
  await expect(read.next()).rejects.toMatchObject({ code: 'sealed' });
  await close();
  await expect(saver.save()).rejects.toMatchObject({ code: 'sealed' });
});
