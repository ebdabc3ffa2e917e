import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nextBasePort } from '@lockstep/test/support/cluster/ports';
import { listSavedSnapshots, readRecording } from '@lockstep/test/support/recording.fixture';
import { expect, onTestFinished, test } from 'vitest';
import { createTerminal } from '../../program/run-cli.fixture.ts';
import { createNode } from './new-node.ts';
import { planConfig } from './node-config.ts';
import { locateFolder, prepareFolder } from './node-folder.ts';

const recording = join(import.meta.dirname, '../../../../../test/integration/cluster/upgrade/testdata/moved-from-rc1');

test('refuses to restore a snapshot of 0.1.0-rc.1 before it changes the folder', async () => {
  const home = mkdtempSync(join(tmpdir(), 'lockstep-new-node-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const sealKey = join(home, 'old.key');
  writeFileSync(sealKey, Buffer.from(readRecording(recording).staticKey, 'hex'));
  const terminal = createTerminal(home, {});
  const folder = locateFolder(terminal, join(home, 'node'));
  prepareFolder(folder);
  const config = await planConfig(folder, { port: nextBasePort(1) });
  const files = readdirSync(folder.path);
  const restore = join(recording, ...listSavedSnapshots(recording));
  await expect(createNode(terminal, folder, config, { restore, sealKey })).rejects.toThrow('0.1.0-rc.2 first');
  expect(readdirSync(folder.path)).toEqual(files);
});
