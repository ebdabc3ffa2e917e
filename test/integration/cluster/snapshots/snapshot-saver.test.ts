import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { inspectSnapshotStream } from '@lockstep/storage/snapshot-archive/inspect-snapshot';
import { afterEach, expect, test } from 'vitest';
import { playRecording } from '../../../support/play-recording.fixture.ts';
import type { RecordReplayNode } from '../../../support/recorded-node.fixture.ts';
import { oldestRecording, readRecording } from '../../../support/recording.fixture.ts';
import { concurrentSnapshotSavesMax } from '@lockstep/server/features/cluster/snapshots/save-snapshot';
import type { SnapshotSaver } from '@lockstep/server/features/cluster/snapshots/save-snapshot';
import { createTestSnapshotSaver } from '../../../support/save-to-memory.fixture.ts';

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

test('saves the state at its start, despite later writes', async () => {
  const saver = await openSaver();
  const { appliedIndex } = node.state;
  const { chunks, close } = await saver.save();
  const { rootToken: token } = readRecording(oldestRecording);
  const pieces: Uint8Array[] = [];
  for await (const piece of chunks) {
    pieces.push(piece);
    await node.send({ operation: 'write', path: `secret/data/${pieces.length}`, data: { data: { a: 1 } }, token });
  }
  await close();
  const view = await inspectSnapshotStream(Readable.from(pieces));
  expect(view).toMatchObject({ format: 2, index: appliedIndex, term: node.consensus.termAt(appliedIndex) });
  expect(view.snapshotId).toMatch(new RegExp(`^0+${appliedIndex}-[0-9a-f]{64}$`));
  expect(view.records).toBeGreaterThan(10);
  expect(readdirSync(join(directory, 'state'), { recursive: true }).join()).not.toMatch(/\.snap/);
});

test('a save does not continue after the node is sealed and unsealed, because the keys may differ', async () => {
  const { chunks, close } = await (await openSaver()).save();
  node.sealController.sealManually();
  node.sealController.allowAutoUnseal();
  await node.sealController.autoUnseal(new AbortController().signal);
  await expect(Readable.from(chunks).toArray()).rejects.toMatchObject({ code: 'sealed' });
  await close();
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
