import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { replaceFileDurably, replaceFileDurablySync, replaceFileSync } from './replace-file.ts';

function createFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-replace-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

test.each([
  ['asynchronous', replaceFileDurably],
  ['blocking', async (path: string, text: string) => replaceFileDurablySync(path, text)],
])('the %s form leaves one private file, also after an interrupted replacement', async (_form, replace) => {
  const folder = createFolder();
  const path = join(folder, 'file');
  writeFileSync(path, 'old', { mode: 0o644 });
  writeFileSync(`${path}.new`, 'interrupted', { mode: 0o600 });
  await replace(path, 'new');
  expect(readFileSync(path, 'utf8')).toBe('new');
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(readdirSync(folder)).toEqual(['file']);
});

test('does not write through a link at the temporary path', () => {
  const folder = createFolder();
  writeFileSync(join(folder, 'other'), 'unchanged');
  symlinkSync('other', join(folder, 'temporary'));
  replaceFileSync(join(folder, 'file'), 'secret', join(folder, 'temporary'));
  expect(readFileSync(join(folder, 'other'), 'utf8')).toBe('unchanged');
  expect(readFileSync(join(folder, 'file'), 'utf8')).toBe('secret');
});

test('deletes the temporary file if the replacement fails', () => {
  const folder = createFolder();
  mkdirSync(join(folder, 'file'));
  expect(() => replaceFileSync(join(folder, 'file'), 'secret', join(folder, 'temporary'))).toThrow('EISDIR');
  expect(readdirSync(folder)).toEqual(['file']);
});
