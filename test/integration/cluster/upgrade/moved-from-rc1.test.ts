// Replays the log of a cluster that 0.1.0-rc.2 moved from 0.1.0-rc.1. testdata/README.md lists its entries.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { LogIndex } from '@lockstep/contract/ids';
import { exitCodeOutdatedBuild } from '@lockstep/server/node/exit-codes';
import { describeStartFailure } from '@lockstep/server/node/start-failure';
import { describe, expect, onTestFinished, test } from 'vitest';
import { installRecordedSnapshot, playRecording } from '../../../support/play-recording.fixture.ts';
import type { RecordReplayNode } from '../../../support/recorded-node.fixture.ts';
import { computeSnapshotDigest, listSavedSnapshots, readRecording } from '../../../support/recording.fixture.ts';
import { openRestoreTestNode } from '../../../support/restoring-node.fixture.ts';
import { writeSnapshotFile } from '../../../support/snapshot-files.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';

const folder = join(import.meta.dirname, 'testdata/moved-from-rc1');
const recording = readRecording(folder);

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-moved-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function play(options: Parameters<typeof playRecording>[1]): Promise<RecordReplayNode> {
  const node = await playRecording(folder, options);
  onTestFinished(() => node.close());
  return node;
}

async function computeStateDigest({ state }: RecordReplayNode): Promise<string> {
  const { id, path } = await writeSnapshotFile(state, createDirectory());
  return await computeSnapshotDigest(path, id, Buffer.from(recording.staticKey, 'hex'));
}

async function expectRecordedResponses(node: RecordReplayNode): Promise<void> {
  for (const { asked, data } of recording.answers) {
    const reply = await node.send({ ...asked, token: recording.rootToken });
    expect({ asked, data: reply.data }).toMatchObject({ asked, data });
  }
}

test('refuses a snapshot of 0.1.0-rc.1, and changes nothing', async () => {
  const { node, directory, restore, close } = await openRestoreTestNode();
  onTestFinished(close);
  const { lastIndex } = node.consensus.status().raft;
  const restoreFiles = readdirSync(join(directory, 'restores'));
  const snapshot = readFileSync(join(folder, ...listSavedSnapshots(folder)));
  for (const force of [false, true])
    await expect(restore(snapshot, { force })).rejects.toThrow(/0\.1\.0-rc\.1.*restore it with 0\.1\.0-rc\.2 first/);
  expect(node.consensus.status().raft.lastIndex).toBe(lastIndex);
  expect(readdirSync(join(directory, 'restores'))).toEqual(restoreFiles);
});

describe('a cluster that has not finished its move', () => {
  async function expectRefusal(lastIndex: LogIndex): Promise<RecordReplayNode> {
    const fatalErrors: unknown[] = [];
    const node = await play({ directory: createDirectory(), from: 'the first entry', lastIndex, fatalErrors });
    await waitUntil(() => fatalErrors.length > 0 || node.state.appliedIndex > lastIndex, 'the next entry');
    expect(describeStartFailure(fatalErrors[0])).toEqual({
      message: expect.stringMatching(/not finished its move from 0\.1\.0-rc\.1.*run 0\.1\.0-rc\.2 first/),
      exitCode: exitCodeOutdatedBuild,
    });
    expect(node.state.appliedIndex).toBe(lastIndex);
    return node;
  }

  test('stops its leader, with the state that 0.1.0-rc.2 left', async () => {
    const node = await expectRefusal(recording.snapshot.index);
    expect(await computeStateDigest(node)).toBe(recording.snapshotDigest);
  });

  test.each([
    ['right after the restore', 3],
    ['if only the raise of the fact version is missing', 10],
  ])('stops its leader %s', async (_, lastIndex) => {
    await expectRefusal(LogIndex(lastIndex));
  });
});

describe('a cluster that has finished its move', () => {
  test('replays its log from the first entry', async () => {
    const node = await play({ directory: createDirectory(), from: 'the first entry' });
    expect(await computeStateDigest(node)).toBe(recording.digest);
    await expectRecordedResponses(node);
  });

  test('lets a node catch up whose state is from the middle of the move', async () => {
    const directory = createDirectory();
    await installRecordedSnapshot(folder, directory);
    const node = await play({ directory, from: 'the snapshot' });
    expect(await computeStateDigest(node)).toBe(recording.digest);
    await expectRecordedResponses(node);
  });

  test('stores no place with events, and no team, before it finishes the upgrade', async () => {
    const node = await play({ directory: createDirectory(), from: 'the first entry' });
    const place = { github: { repository: 'acme/shop', branch: 'main', events: ['push'] } };
    for (const [path, data] of [
      ['sys/services/a', { owner: 'shop', runs_on: place }],
      ['sys/service-owners/shop', { runs_on: [place] }],
    ] as const) {
      const writing = node.send({ operation: 'write', path, data, token: recording.rootToken });
      await expect(writing).rejects.toThrow('a list of events in a place needs a finished upgrade');
    }
    const team = node.send({ operation: 'write', path: 'sys/teams/shop', data: {}, token: recording.rootToken });
    await expect(team).rejects.toThrow('a team needs a finished upgrade');
  });

  test('stores no file that an earlier node would misread before it finishes the upgrade', async () => {
    const node = await play({ directory: createDirectory(), from: 'the first entry' });
    for (const file of [
      { relay: 'database/creds/shop', port: 5433, field: 'password' },
      { from: 'secret/shop', template: '$LOCKSTEP_FILES/a' },
      { template: 'text' },
    ]) {
      const data = { owner: 'shop', runs_on: { hosts: 'web' }, files: { file } };
      const writing = node.send({ operation: 'write', path: 'sys/services/a', data, token: recording.rootToken });
      await expect(writing).rejects.toThrow('without a source, needs a finished upgrade');
    }
  });

  test('finishes the upgrade to this build', async () => {
    const node = await play({ directory: createDirectory(), from: 'the first entry' });
    await node.send({ operation: 'write', path: 'sys/cluster/upgrade', token: recording.rootToken });
    expect(node.runtime.factVersion).toBe(newestFactVersion);
    await expectRecordedResponses(node);
  });
});
