import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { encodeControlEntry } from '@lockstep/server/apply/control-entry';
import { playRecording } from '../../../support/play-recording.fixture.ts';
import { openRecordReplayNode, type RecordReplayNode } from '../../../support/recorded-node.fixture.ts';
import { installSnapshotFile, writeSnapshotFile } from '../../../support/snapshot-files.fixture.ts';
import { readRecordedLogEntries, readRecording, oldestRecording } from '../../../support/recording.fixture.ts';
import { openStateDb } from '@lockstep/storage/state-db';
import { saveSnapshotToBuffer } from '../../../support/save-to-memory.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';

const recording = oldestRecording;
const { clusterId, rootToken, staticKey, endMs } = readRecording(recording);
const recordedEntryCount = readRecordedLogEntries(recording).length;
let directory: string;
let node: RecordReplayNode;
afterEach(async () => {
  await node.close();
  rmSync(directory, { recursive: true });
});

async function startNode(): Promise<void> {
  directory = mkdtempSync(join(tmpdir(), 'lockstep-restores-'));
  node = await playRecording(recording, { directory, from: 'the first entry' });
}

const nodeOptions = () => ({ directory, clusterId, staticKey: Buffer.from(staticKey, 'hex'), startMs: endMs });

/** Simulates a process restart. */
async function restart(): Promise<void> {
  const image = node.image();
  await node.close();
  node = await openRecordReplayNode({ ...nodeOptions(), image });
}

const save = (): Promise<Buffer> => saveSnapshotToBuffer(node);

const getFileId = (file: Buffer): string => file.subarray(-32).toString('hex');

function proposeRestore(savedId: string, timeMs = node.clock.wallMs()): void {
  const restore = {
    savedId,
    timeMs,
    timeOffsetMs: 0,
    versionOffset: 0,
    containments: undefined,
    recoveries: undefined,
  };
  const data = encodeControlEntry({ seal: undefined, bootstrap: new Uint8Array(0), restore });
  node.consensus.proposeControl(data, () => undefined);
}

function rotate(): void {
  const seal = node.sealController.barrier.prepareRotation({ nowMs: node.clock.wallMs(), lastIndex: 0 });
  node.consensus.proposeControl(
    encodeControlEntry({ seal, bootstrap: new Uint8Array(0), restore: undefined }),
    () => undefined,
  );
}

const keyVersion = (): number => {
  const { state } = node.sealController.barrier;
  return state.state === 'unsealed' ? state.keyring.activeVersion : 0;
};

const write = (n: number): Promise<unknown> =>
  node.send({ operation: 'write', path: 'secret/data/n', data: { data: { n } }, token: rootToken });
const read = async (): Promise<unknown> =>
  (await node.send({ operation: 'read', path: 'secret/data/n', token: rootToken })).data?.['data'];

async function* once(file: Uint8Array): AsyncGenerator<Uint8Array> {
  yield file;
}

/** Stores the file on the node, as if a peer had sent it. */
const deliverFile = (file: Buffer): Promise<unknown> => node.folder.write(once(file));
const isPending = (): boolean => node.restores.pending !== undefined;
/** Ignores the restore that the recording itself contains. */
const isRestored = (): boolean => (node.state.restored?.index ?? 0) > recordedEntryCount;

describe('a restore whose file is not available yet', () => {
  test('blocks all later entries, across restarts, until the file arrives', async () => {
    await startNode();
    await write(1);
    const file = await save();
    await write(2);
    const before = node.state.appliedIndex;
    const versionBefore = keyVersion();
    proposeRestore(getFileId(file));
    rotate();
    await waitUntil(isPending, 'the restore is committed');
    const restoreIndex = node.restores.pending?.index ?? expect.unreachable();
    await waitUntil(() => node.consensus.status().raft.commit > restoreIndex, 'the next entry is committed');
    await waitUntil(() => keyVersion() === versionBefore + 1, 'the new key is in memory');
    expect(node.state.appliedIndex).toBe(before);
    expect(node.state.controlIndex).toBeLessThan(restoreIndex);

    await restart();
    await waitUntil(isPending, 'the restore is found in the log again');
    expect(node.state.appliedIndex).toBeLessThan(restoreIndex);
    expect(node.state.controlIndex).toBeLessThan(restoreIndex);
    await deliverFile(file);
    await waitUntil(() => node.state.appliedIndex > restoreIndex, 'the restore is installed');
    expect(node.state.restored).toMatchObject({ index: restoreIndex, savedId: getFileId(file) });
    await waitUntil(() => node.state.controlIndex > restoreIndex, 'the next control entry is stored');
    expect(await read()).toEqual({ n: 1 });
    await write(3);

    await restart();
    expect([isPending(), keyVersion()]).toEqual([false, versionBefore + 1]);
    expect(await read()).toEqual({ n: 3 });
  });

  test('is superseded by a later restore', async () => {
    await startNode();
    await write(1);
    const file = await save();
    proposeRestore('ab'.repeat(32));
    await waitUntil(isPending, 'the first is committed');
    proposeRestore(getFileId(file));
    await deliverFile(file);
    await waitUntil(() => node.state.restored?.savedId === getFileId(file), 'the second restore is installed');
    await write(4);
    expect(await read()).toEqual({ n: 4 });
  });
});

test('repeats a restore if the state predates it but the control record is newer', async () => {
  await startNode();
  await write(1);
  const file = await save();
  await deliverFile(file);
  await write(2);
  const earlier = await writeSnapshotFile(node.state, directory);
  proposeRestore(getFileId(file));
  await waitUntil(() => isRestored() && !isPending(), 'the restore is installed');
  const { controlIndex, controlRecord, appliedIndex } = node.state;
  const image = node.image();
  await node.close();

  rmSync(join(directory, 'state'), { recursive: true });
  const state = await openStateDb({
    directory: join(directory, 'state'),
    clusterId,
    values: () => undefined,
    hashKey: () => undefined,
    onFatal: () => expect.unreachable(),
  });
  const { snapshot } = readRecording(recording);
  const meta = { ...snapshot, id: earlier.id, index: earlier.index };
  expect(await installSnapshotFile(state, earlier.path, meta)).toBe(true);
  state.writeControl(controlIndex, controlRecord ?? expect.unreachable());
  await state.close();

  node = await openRecordReplayNode({ ...nodeOptions(), image });
  await waitUntil(() => node.state.appliedIndex >= appliedIndex, 'the log is applied');
  expect(node.state.restored).toMatchObject({ index: appliedIndex });
  expect(await read()).toEqual({ n: 1 });
});

test("advances the log time to the restore's time, also after a restart", async () => {
  await startNode();
  const file = await save();
  await deliverFile(file);
  const later = node.clock.wallMs() + 3_600_000;
  proposeRestore(getFileId(file), later);
  await waitUntil(() => isRestored() && !isPending(), 'the restore is installed');
  expect(node.machine.lastTimeMs()).toBe(later);
  await restart();
  expect(node.machine.lastTimeMs()).toBe(later);
});

test('drops a pending restore that a newer Raft snapshot covers', async () => {
  await startNode();
  proposeRestore('cd'.repeat(32));
  await waitUntil(isPending, 'it is committed');
  const { index } = node.restores.pending ?? expect.unreachable();
  node.restores.onSnapshotInstalled(node.state.appliedIndex);
  expect(isPending()).toBe(true);
  node.restores.onSnapshotInstalled(index);
  expect(isPending()).toBe(false);
});

describe('serving restore files to peers', () => {
  test('returns any range of a file, and a receipt only if the file is stored', async () => {
    await startNode();
    const file = await save();
    const id = getFileId(file);
    const receipt = { kind: 'receipt', id } as const;
    expect(await node.restores.read(receipt, { offset: 0, bytesMax: 1 })).toBeUndefined();
    await deliverFile(file);
    expect(await node.restores.read(receipt, { offset: 0, bytesMax: 1 })).toEqual({ data: Uint8Array.of(1), total: 1 });
    expect(await node.restores.read(receipt, { offset: 1, bytesMax: 1 })).toEqual({
      data: new Uint8Array(0),
      total: 1,
    });
    const request = { kind: 'file', id } as const;
    const chunk = await node.restores.read(request, { offset: 10, bytesMax: 100 });
    expect(chunk?.total).toBe(file.length);
    expect(Buffer.from(chunk?.data ?? []).equals(file.subarray(10, 110))).toBe(true);
    expect(await node.restores.read(request, { offset: file.length + 1, bytesMax: 1 })).toBeUndefined();
    expect(await node.restores.read({ kind: 'file', id: '00'.repeat(32) }, { offset: 0, bytesMax: 1 })).toBeUndefined();
  });
});
