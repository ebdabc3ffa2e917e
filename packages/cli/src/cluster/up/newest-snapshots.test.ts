import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createTerminal } from '../../program/run-cli.fixture.ts';
import { createNode } from './new-node.ts';
import { planConfig } from './node-config.ts';
import { locateFolder, prepareFolder } from './node-folder.ts';
import { adviseRestore } from './restore-advice.ts';

const home = mkdtempSync(join(tmpdir(), 'lockstep-newest-'));
afterAll(() => rmSync(home, { recursive: true }));
const terminal = createTerminal(home, {});
const folder = locateFolder(terminal, join(home, 'node'));
const ownId = 'a'.repeat(32);
const older = `lockstep-20270101T000000Z-${ownId}.snapshot`;
const own = `lockstep-20270102T000000Z-${ownId}.recent.snapshot`;
const other = `lockstep-20270103T000000Z-${'b'.repeat(32)}.snapshot`;
const unknown = 'lockstep-20270104T000000Z.snapshot';
prepareFolder(folder);
for (const name of [older, own, other, unknown]) writeFileSync(join(folder.snapshots, name), '');

test("advises a corrupt node to restore only its own cluster's snapshot", () => {
  expect(adviseRestore(terminal, folder, 'seal.key', ownId)).toMatch(new RegExp(`${own} .*since 2027-01-02T00:00:00Z`));
  expect(adviseRestore(terminal, folder, 'seal.key', 'c'.repeat(32))).toContain('--restore SNAPSHOT');
});

test('lets the user choose the cluster if the folder has no data', async () => {
  await expect(createNode(terminal, folder, await planConfig(folder, {}), {})).rejects.toMatchObject({
    hint: expect.stringMatching(`different clusters:\n.*${unknown} .*\n.*${other} .*\n.*${own} .*$`),
  });
});
