import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { lockFolder } from './folder-lock.ts';

let parent: string;
let directory: string;
beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), 'lockstep-lock-'));
  directory = join(parent, 'not there yet');
});
afterEach(() => rmSync(parent, { recursive: true }));

test('rejects a locked directory and reports the owner until the lock is released', () => {
  const release = lockFolder(directory);
  const refusal = { code: 'failed-precondition', message: expect.stringContaining(`in use by process ${process.pid}`) };
  expect(() => lockFolder(directory)).toThrow(expect.objectContaining(refusal));
  release();
  lockFolder(directory)();
  expect(readdirSync(directory)).toEqual([]);
});

test.each([
  ['an exited process', () => String(spawnSync(process.execPath, ['--version']).pid)],
  ['nobody', () => ''],
  ['a process group', () => '0'],
])('ignores a stale lock held by %s', (_name, pid) => {
  lockFolder(directory)();
  writeFileSync(join(directory, 'dev.lock'), pid());
  lockFolder(directory)();
});
