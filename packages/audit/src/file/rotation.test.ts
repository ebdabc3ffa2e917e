import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { sortFilesOldestFirst } from '../read-trail.ts';
import { AuditTrail } from '../trail.ts';
import { verifyAuditTrail } from '../verify-trail.ts';
import { openFileWriter } from './file-writer.ts';
import { FileRotator, type FileRotatorOptions, type AuditRotationRules, fileRotationRetryDelayMs } from './rotation.ts';

let folder: string;
let file: string;
let nowMs: number;
let failures: unknown[];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-rotation-'));
  file = join(folder, 'audit.log');
  nowMs = Date.now();
  failures = [];
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function rules(overrides: Partial<AuditRotationRules> = {}): AuditRotationRules & FileRotatorOptions {
  return {
    maxBytes: 2 ** 30,
    maxAgeMs: undefined,
    compress: false,
    keepFiles: undefined,
    keepMs: undefined,
    wallMs: () => nowMs,
    onFailure: (error) => failures.push(error),
    ...overrides,
  };
}

const names = (): readonly string[] => readdirSync(folder).toSorted();
const contents = (): readonly string[] => names().map((name) => readFileSync(join(folder, name), 'utf8'));

test('keeps every line and the hash chain intact across rotation and compression under load', async () => {
  const writer = await openFileWriter(file, { rotation: rules({ maxBytes: 20_000, compress: true }) });
  const trail = new AuditTrail({ writer, wallMs: () => nowMs, run: 'r1' });
  for (let round = 0; round < 40; round++)
    await Promise.all(Array.from({ length: 50 }, (_, n) => trail.record('request', `"n":${round * 50 + n}`)));
  // Wait for background compression to finish.
  await expect.poll(() => names().filter((name) => !name.endsWith('.gz'))).toEqual(['audit.log']);
  await trail.close();
  const files = names().map((name) => join(folder, name));
  expect(files.length).toBeGreaterThan(10);
  expect(statSync(files[1] ?? '').mode & 0o777).toBe(0o600);
  expect(await verifyAuditTrail(await sortFilesOldestFirst(files))).toEqual({
    lines: 2000,
    runs: [{ run: 'r1', firstSequence: 1, lastSequence: 2000, lost: 0 }],
    problems: [],
    problemCount: 0,
  });
  expect(failures).toEqual([]);
});

test('rotates by age and on reopen, but never rotates an empty file', async () => {
  const writer = await openFileWriter(file, { rotation: rules({ maxAgeMs: 1000 }) });
  await writer.reopen();
  await writer.write('one\n');
  nowMs += 2000;
  await writer.write('two\n');
  expect(contents()).toEqual(['two\n', 'one\n']);
  await writer.reopen();
  expect(contents()).toEqual(['', 'one\n', 'two\n']);
  await writer.close();
});

test('keeps writing and retries later if the rename fails', async () => {
  // This name is valid, but exceeds the length limit once a timestamp is appended.
  file = join(folder, 'x'.repeat(240));
  const writer = await openFileWriter(file, { rotation: rules({ maxBytes: 5 }) });
  for (const line of ['one\n', 'two\n', 'three\n']) await writer.write(line);
  expect(failures).toEqual([expect.objectContaining({ code: 'ENAMETOOLONG' })]);
  nowMs += fileRotationRetryDelayMs;
  await writer.write('four\n');
  expect(failures).toHaveLength(2);
  expect(contents()).toEqual(['one\ntwo\nthree\nfour\n']);
  await writer.close();
});

test('rejects rotation of a non-regular file', async () => {
  await expect(openFileWriter('/dev/null', { rotation: rules() })).rejects.toThrow(
    /only a regular file can be rotated/,
  );
  const writer = await openFileWriter('/dev/null', { rotation: rules({ maxBytes: 1, isDefault: true }) });
  for (const line of ['one\n', 'two\n']) await writer.write(line);
  await writer.close();
});

test('restores the original name if the new file cannot be created', async () => {
  writeFileSync(file, 'one\n');
  const rotation = new FileRotator(file, rules(), rules());
  const full = new Error('ENOSPC');
  await expect(rotation.rotate(statSync(file).ino, () => Promise.reject(full))).rejects.toBe(full);
  expect([names(), contents()]).toEqual([['audit.log'], ['one\n']]);
  await rotation.close();
});

test('deletes rotated files by count and age, and ignores unrelated files', async () => {
  const rotatedName = (hoursAgo: number): string =>
    `audit.log.${new Date(nowMs - hoursAgo * 3_600_000).toISOString().replaceAll(/[-:.]/g, '')}`;
  for (const name of [
    rotatedName(1),
    `${rotatedName(2)}.gz`,
    rotatedName(3),
    `${rotatedName(30)}.gz`,
    'audit.log.1',
    'other.log',
  ])
    writeFileSync(join(folder, name), '');
  const byAge = await openFileWriter(file, { rotation: rules({ keepMs: 24 * 3_600_000 }) });
  const left = ['audit.log', 'audit.log.1', rotatedName(3), `${rotatedName(2)}.gz`, rotatedName(1), 'other.log'];
  await expect.poll(names).toEqual(left);
  await byAge.close();
  const byNumber = await openFileWriter(file, { rotation: rules({ keepFiles: 2 }) });
  await expect.poll(names).toEqual(left.filter((name) => name !== rotatedName(3)));
  await byNumber.close();
});

test('keeps files and their order under a wrong clock, and deletes them by age after a rewind', async () => {
  const trueMs = nowMs;
  const keepMs = 3_600_000;
  let stableMs: number | undefined;
  const rotation = { ...rules({ keepMs }), stableMs: () => stableMs };
  for (const errorMs of [0, 1e11, 0]) {
    nowMs = trueMs + errorMs;
    writeFileSync(file, String(errorMs));
    utimesSync(file, new Date(nowMs), new Date(nowMs));
    const rotator = new FileRotator(file, rotation, rotation);
    await rotator.rotate(statSync(file).ino, async () => undefined);
    await rotator.close();
    stableMs = trueMs;
  }
  expect(contents()).toEqual(['0', '100000000000', '0']);
  nowMs = trueMs + 2 * keepMs;
  stableMs = undefined;
  const writer = await openFileWriter(file, { rotation });
  stableMs = nowMs;
  await writer.write('one\n');
  await expect.poll(names).toEqual(['audit.log']);
  await writer.close();
});

test('deletes the oldest files above the size limit, but never the newest', async () => {
  const [first = '', second = '', third = ''] = [1, 2, 3].map((day) => `audit.log.2026030${day}T120000000Z`);
  for (const name of [first, second, third]) writeFileSync(join(folder, name), 'x'.repeat(100));
  const deleted: unknown[] = [];
  for (const [keepBytes, left] of [
    [200, [second, third]],
    [1, [third]],
  ] as const) {
    const rotation = { ...rules({ keepBytes }), onDeleted: (one: unknown) => deleted.push(one) };
    await (await openFileWriter(file, { rotation })).close();
    expect(names()).toEqual(['audit.log', ...left]);
  }
  expect(deleted).toEqual([first, second].map((name) => ({ name, limit: 'max_total_bytes' })));
});

test('completes an interrupted compression on startup', async () => {
  const old = `${file}.20260301T120000000Z`;
  const half = `${file}.20260301T130000000Z`;
  writeFileSync(old, 'one\n');
  writeFileSync(`${old}.gz`, gzipSync('one\n'));
  writeFileSync(half, 'two\n');
  writeFileSync(join(folder, '.audit.log.gz.part'), 'half');
  writeFileSync(file, 'three\nfo', { mode: 0o600 });
  const writer = await openFileWriter(file, { rotation: rules({ compress: true }) });
  await writer.write('five\n');
  await expect.poll(names).toEqual(['audit.log', ...[old, half].map((path) => `${path.slice(folder.length + 1)}.gz`)]);
  expect(gunzipSync(readFileSync(`${half}.gz`)).toString()).toBe('two\n');
  // The partial line is preserved on its own line.
  expect(readFileSync(file, 'utf8')).toBe('three\nfo\nfive\n');
  await writer.close();
});
