import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { AuditDeviceWriter } from '@lockstep/contract/audit-device-writer';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { queryAuditTrail } from '../query-trail.ts';
import { AuditTrail } from '../trail.ts';
import { verifyAuditTrail } from '../verify-trail.ts';
import { openFileWriter, auditFileCheckDelayMs, auditFileReplacementWaitMs } from './file-writer.ts';

// The tests perform logrotate's steps between the writer's checks, which run only when a test advances the time.
let folder: string;
let file: string;
let moved: string;
let writer: AuditDeviceWriter;
let warnings: string[];
beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  folder = mkdtempSync(join(tmpdir(), 'lockstep-external-rotation-'));
  file = join(folder, 'audit.log');
  moved = join(folder, 'audit.log.1');
  warnings = [];
  const rules = { maxBytes: 2 ** 30, maxAgeMs: undefined, compress: false, keepFiles: undefined, keepMs: undefined };
  const rotation = { ...rules, wallMs: () => 0, onFailure: () => undefined };
  writer = await openFileWriter(file, { rotation, onWarning: (reason) => warnings.push(reason) });
});
afterEach(async () => {
  await writer.close();
  vi.useRealTimers();
  rmSync(folder, { recursive: true, force: true });
});

const read = (path: string): string => readFileSync(path, 'utf8');

async function writeLater(line: string, delayMs = auditFileCheckDelayMs): Promise<void> {
  vi.advanceTimersByTime(delayMs);
  await writer.write(line);
}

function replaceFile(): void {
  renameSync(file, moved);
  writeFileSync(file, '', { mode: 0o640 });
}

test('switches to a new file without a signal, and does not rotate that file when the signal follows', async () => {
  await writer.write('one\n');
  replaceFile();
  await writeLater('two\n');
  await writer.reopen();
  expect([read(moved), read(file), warnings]).toEqual(['one\n', 'two\n', []]);
  await writer.reopen();
  expect(readdirSync(folder)).toHaveLength(3);
});

test('creates a missing file only after the other program has had time to do so', async () => {
  renameSync(file, moved);
  await writer.write('one\n');
  expect(existsSync(file)).toBe(false);
  await writeLater('two\n', auditFileReplacementWaitMs);
  expect([read(moved), read(file)]).toEqual(['one\n', 'two\n']);
});

test('keeps the renamed file, and warns once, while the path is unusable', async () => {
  renameSync(file, moved);
  mkdirSync(file);
  for (const line of ['a\n', 'b\n', 'c\n']) await writeLater(line, auditFileReplacementWaitMs);
  rmSync(file, { recursive: true });
  await writeLater('d\n');
  expect([read(moved), read(file)]).toEqual(['a\nb\nc\n', 'd\n']);
  expect(warnings).toEqual([expect.stringContaining('is not a regular file')]);
});

test.each([
  ['has deleted the file', () => rmSync(moved)],
  ['is still running', () => undefined],
])('loses no line that it wrote after a compression that %s', async (_name, finishCompression) => {
  const trail = new AuditTrail({ writer, wallMs: () => 0, run: 'r1' });
  const record = (id: string): Promise<void> => trail.record('response', `"request":{"id":"${id}","path":"${id}"}`);
  await record('a');
  replaceFile();
  writeFileSync(`${moved}.gz`, gzipSync(read(moved)));
  await record('b');
  finishCompression();
  await trail.close();
  const files = [`${moved}.gz`, file];
  expect(await verifyAuditTrail(files)).toMatchObject({ lines: 2, problems: [] });
  const paths: string[] = [];
  for await (const { path } of queryAuditTrail(files, {})) paths.push(path);
  expect(paths).toEqual(['a', 'b']);
  writeFileSync(file, read(file).replace('"path":"a"', '"path":"forged"'));
  expect((await verifyAuditTrail(files)).problems).toEqual([{ file, line: 1, problem: 'has sequence 1 after 1' }]);
});

test('restores the last lines of a deleted file without waiting for another write', async () => {
  await writer.write('one\n');
  rmSync(file);
  vi.advanceTimersByTime(auditFileCheckDelayMs);
  await expect.poll(() => read(file)).toBe('one\n');
});

test('warns once that its file was deleted', async () => {
  await writer.write('one\n');
  rmSync(file);
  for (const line of ['two\n', 'three\n']) await writeLater(line);
  expect(warnings).toEqual([expect.stringContaining('was deleted')]);
});

test('rejects writes after its directory is deleted, until it can recreate the file', async () => {
  await writer.write('one\n');
  rmSync(folder, { recursive: true });
  const refused = { code: 'unavailable', cause: { message: expect.stringContaining('directory does not exist') } };
  await expect(writeLater('two\n')).rejects.toMatchObject(refused);
  await expect(writer.write('three\n')).rejects.toMatchObject(refused);
  mkdirSync(folder);
  await writer.write('four\n');
  expect(read(file)).toBe('one\nfour\n');
});

test('continues at the start of a truncated file, and warns', async () => {
  await writer.write('one\n');
  truncateSync(file);
  await writeLater('two\n');
  expect([read(file), warnings]).toEqual(['two\n', [expect.stringContaining('copytruncate')]]);
});

test('replaces a file that it may not write only if the file is empty', () => {
  // Permissions do not restrict root, so the child process gives up that user.
  const child = `
    import { chmodSync, writeFileSync } from 'node:fs';
    import { openFileWriter } from ${JSON.stringify(new URL('./file-writer.ts', import.meta.url).href)};
    chmodSync('.', 0o777);
    writeFileSync('empty', '', { mode: 0o440 });
    writeFileSync('used', 'old', { mode: 0o440 });
    if (process.getuid() === 0) process.setuid(65534);
    const writer = await openFileWriter('empty');
    await writer.write('new');
    await writer.close();
    await openFileWriter('used').catch((error) => console.log(error.message));`;
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', child], { cwd: folder });
  expect(String(output)).toContain('used: is not writable by this process');
  expect([read(join(folder, 'empty')), read(join(folder, 'used'))]).toEqual(['new', 'old']);
});
