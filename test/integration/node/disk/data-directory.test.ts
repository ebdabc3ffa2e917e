import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Level } from 'level';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { DataDirectory } from '@lockstep/server/disk/data-directory';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

// A node with an incomplete data directory must not start with empty state under its old ID. Its error message must
// explain how to recover.
let node: TestNode;

/** A copy of the data directory, taken after initialization. */
let backupDirectory: string;

beforeAll(async () => {
  node = await startTestNode();
  await node.stop();
  backupDirectory = folder('..', 'whole');
  cpSync(node.config.dataDirectory, backupDirectory, { recursive: true });
});
beforeEach(() => {
  rmSync(node.config.dataDirectory, { recursive: true });
  cpSync(backupDirectory, node.config.dataDirectory, { recursive: true });
});
afterEach(() => node.stop());
afterAll(() => node.close());

const folder = (...names: readonly string[]): string => join(node.config.dataDirectory, ...names);
const expectedError = (reason: string): object => ({
  code: 'corrupt',
  message: expect.stringMatching(
    new RegExp(`incomplete: ${reason}.*remove this node from the cluster.*let a new node join`),
  ),
});

/** Leaves a database without records, as a crash does while the log is being created. */
async function replaceWithEmptyLog(): Promise<void> {
  rmSync(folder('log'), { recursive: true });
  const database = new Level(folder('log'));
  await database.open();
  await database.close();
}

describe('a node refuses to start', () => {
  test('if its log has no records, unless the node has never run', async () => {
    await replaceWithEmptyLog();
    await expect(node.start()).rejects.toThrow('holds no log');
    rmSync(folder('NODE'));
    await expect(node.start()).rejects.toMatchObject(expectedError('its log is gone'));
    rmSync(folder('state'), { recursive: true });
    rmSync(folder('log'), { recursive: true });
    // This file ends the first start after the state has been created.
    writeFileSync(folder('log'), '');
    await expect(node.open()).rejects.toThrow('EEXIST');
    await replaceWithEmptyLog();
    await node.open();
    expect(existsSync(folder('NODE'))).toBe(true);
  });

  test('while its log is missing, and starts once it is restored', async () => {
    renameSync(folder('log'), folder('..', 'log-elsewhere'));
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(node.start()).rejects.toMatchObject(expectedError('its log is gone'));
    expect(existsSync(folder('log'))).toBe(false);
    renameSync(folder('..', 'log-elsewhere'), folder('log'));
    await node.start();
  });

  test('if its log directory is empty', async () => {
    rmSync(folder('log'), { recursive: true });
    mkdirSync(folder('log'));
    await expect(node.start()).rejects.toMatchObject(expectedError('its log is gone'));
  });

  test('if its state is missing and its log is compacted', async () => {
    await node.start();
    await node.data('POST', 'sys/storage/raft/compact');
    await node.stop();
    rmSync(folder('state'), { recursive: true });
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(node.start()).rejects.toThrow(/files are missing.*restore the newest snapshot/);
    expect(existsSync(folder('state'))).toBe(false);
  });

  test('if its log and NODE file are missing and its state is not empty', async () => {
    rmSync(folder('log'), { recursive: true });
    rmSync(folder('NODE'));
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(node.start()).rejects.toMatchObject(expectedError('its log is gone'));
  });

  test('if its log comes from another disk with the same node id', async () => {
    const stamp = JSON.parse(readFileSync(folder('NODE'), 'utf8'));
    writeFileSync(folder('NODE'), `${JSON.stringify({ ...stamp, incarnation: stamp.incarnation + 1 })}\n`);
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(node.start()).rejects.toMatchObject(expectedError('its log belongs to another disk'));
  });
});

test('resumes an interrupted first start with an empty directory, an empty state or no NODE file', async () => {
  rmSync(node.config.dataDirectory, { recursive: true });
  const directory = await DataDirectory.open(node.config.dataDirectory);
  expect(directory.canCreateLog({ appliedIndex: 0, controlIndex: 0 })).toBe(true);
  mkdirSync(directory.stateDirectory);
  writeFileSync(join(directory.stateDirectory, 'current'), 'state-1\n');
  const withState = await DataDirectory.open(node.config.dataDirectory);
  expect(withState.canCreateLog({ appliedIndex: 0, controlIndex: 0 })).toBe(true);
  rmSync(node.config.dataDirectory, { recursive: true });
  cpSync(backupDirectory, node.config.dataDirectory, { recursive: true });
  rmSync(folder('NODE'));
  await node.start();
  expect(existsSync(folder('NODE'))).toBe(true);
});

test('releases all resources after a failed start, so that a retry can open the log', async () => {
  for (const port of [node.config.peer.port, node.config.http.port, node.config.grpc.port]) {
    const blocker = createServer();
    await new Promise<void>((resolve) => blocker.listen(port, '127.0.0.1', resolve));
    for (let attempt = 0; attempt < 2; attempt++) {
      const thrown: unknown = await node.start().catch((error: unknown) => error);
      expect(String(thrown)).toMatch(/EADDRINUSE|address already in use|No address added/);
    }
    await new Promise((resolve) => blocker.close(resolve));
  }
  await node.start();
  expect((await node.call('GET', 'sys/mounts')).status).toBe(200);
});
