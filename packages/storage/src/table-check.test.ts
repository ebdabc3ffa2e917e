import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { scanLevelDb, type TableFile } from '@lockstep/core/log/scan-leveldb';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openDatabase } from './state-directory.ts';
import { checkTablesAfterCrash, startDeferredTableCheck } from './table-check.ts';

let directory: string;
let path: string;
let tables: readonly TableFile[];

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'lockstep-tables-'));
  path = join(directory, 'state-1');
  // Each open moves the previous write to a table.
  for (const key of ['a', 'b', 'c']) {
    const database = await openDatabase(path);
    await database.put(key, randomBytes(1_000));
    await database.close();
  }
  ({ tables } = await scanLevelDb(path, { gapBetweenLogs: 'accept', tables: 'check' }));
  expect(tables).toHaveLength(2);
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

function getTablePath(age: 'newest' | 'oldest'): string {
  const names = tables.map(({ name }) => name).toSorted();
  return join(path, names.at(age === 'newest' ? -1 : 0) ?? '');
}

function corrupt(file: string): void {
  const bytes = readFileSync(file);
  bytes.writeUInt8(bytes.readUInt8(100) ^ 1, 100);
  writeFileSync(file, bytes);
}

/** Verifies only the newest table at once. */
const restartAfterCrash = (): Promise<void> => checkTablesAfterCrash(path, tables, 1);

test('rejects a corrupt new table at once', async () => {
  corrupt(getTablePath('newest'));
  await expect(restartAfterCrash()).rejects.toMatchObject({ code: 'corrupt' });
});

test('finds a corrupt old table in the background, and at once after a second crash', async () => {
  corrupt(getTablePath('oldest'));
  await restartAfterCrash();
  const reason = await new Promise((onCorruption, onFault) => {
    startDeferredTableCheck({ directory, onCorruption, onFault });
  });
  expect(reason).toContain(`${getTablePath('oldest')} is corrupt`);
  await expect(restartAfterCrash()).rejects.toMatchObject({ code: 'corrupt' });
});

test.each(['intact', 'compacted'])('completes the background check if the old table is %s', async (condition) => {
  await restartAfterCrash();
  expect(existsSync(join(directory, 'unchecked'))).toBe(true);
  if (condition === 'compacted') rmSync(getTablePath('oldest'));
  const problems: unknown[] = [];
  const report = (problem: unknown): void => void problems.push(problem);
  await using _check = startDeferredTableCheck({ directory, onCorruption: report, onFault: report });
  await expect.poll(() => existsSync(join(directory, 'unchecked'))).toBe(false);
  expect(problems).toEqual([]);
});
