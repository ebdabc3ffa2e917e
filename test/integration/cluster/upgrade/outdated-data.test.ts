import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exitCodeOutdatedBuild } from '@lockstep/server/node/exit-codes';
import { describeStartFailure } from '@lockstep/server/node/start-failure';
import { clusterMounts } from '@lockstep/storage/mounts';
import { expect, onTestFinished, test } from 'vitest';
import {
  installRecordedSnapshot,
  type LogReplayStartPoint,
  playRecording,
} from '../../../support/play-recording.fixture.ts';
import type { RecordReplayNode } from '../../../support/recorded-node.fixture.ts';
import { readRecording } from '../../../support/recording.fixture.ts';

/** A log and a snapshot that a build of fact version 9 wrote. */
const folder = join(import.meta.dirname, 'testdata/fact-version-9');

async function expectRefusal(from: LogReplayStartPoint): Promise<RecordReplayNode> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-outdated-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  if (from === 'the snapshot') await installRecordedSnapshot(folder, directory);
  const fatalErrors: unknown[] = [];
  const node = await playRecording(folder, { directory, from, fatalErrors });
  onTestFinished(() => node.close());
  expect(describeStartFailure(fatalErrors[0])).toEqual({
    message: expect.stringMatching(/uses fact version 9.*nothing was changed/),
    exitCode: exitCodeOutdatedBuild,
  });
  return node;
}

test('a node stops before it applies an entry to a state below the oldest fact version', async () => {
  const { state } = await expectRefusal('the snapshot');
  expect(state.appliedIndex).toBe(readRecording(folder).snapshot.index);
});

test('an empty node stops before it applies the log of a cluster below the oldest fact version', async () => {
  const { state } = await expectRefusal('the first entry');
  expect(await state.mountState(clusterMounts.token).keys({ prefix: '', limit: 1 })).toEqual([]);
});
