import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openFileWriter, fileDeviceQueueCharsMax } from './file-writer.ts';

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'lockstep-writer-'));
  file = join(folder, 'audit.log');
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const invalidInput = (message: RegExp): unknown =>
  expect.objectContaining({ code: 'invalid-input', message: expect.stringMatching(message) });

describe('a file device', () => {
  it('rejects a missing directory, a directory, a symbolic link and a FIFO with specific errors', async () => {
    await expect(openFileWriter(join(folder, 'none', 'audit.log'))).rejects.toEqual(
      invalidInput(/none.* directory does not exist/),
    );
    mkdirSync(file);
    await expect(openFileWriter(file)).rejects.toEqual(invalidInput(/is not a regular file/));
    symlinkSync('/etc/hostname', join(folder, 'link'));
    await expect(openFileWriter(join(folder, 'link'))).rejects.toEqual(invalidInput(/is a symbolic link/));
    execFileSync('mkfifo', ['-m', '600', join(folder, 'fifo')]);
    await expect(openFileWriter(join(folder, 'fifo'))).rejects.toEqual(invalidInput(/is not a regular file/));
  });

  it.each([
    ['640', '640'],
    ['604', '600'],
    ['700', '600'],
    ['666', '640'],
  ])('opens a file with mode %s, and leaves it with mode %s', async (given, expected) => {
    writeFileSync(file, '');
    chmodSync(file, given);
    await (await openFileWriter(file)).close();
    expect((statSync(file).mode & 0o777).toString(8)).toBe(expected);
  });

  it('creates the file with mode 0600 and appends to an existing file', async () => {
    const umask = process.umask(0);
    const writer = await openFileWriter(file).finally(() => process.umask(umask));
    expect(statSync(file).mode & 0o777).toBe(0o600);
    await writer.write('one\n');
    await writer.close();
    const again = await openFileWriter(file, { sync: true });
    await Promise.all([again.write('two\n'), again.write('three\n')]);
    await again.close();
    expect(readFileSync(file, 'utf8')).toBe('one\ntwo\nthree\n');
  });

  it('rejects each write while the disk is full', async () => {
    const writer = await openFileWriter('/dev/full');
    await expect(writer.write('one\n')).rejects.toMatchObject({ code: 'unavailable' });
    await expect(writer.write('two\n')).rejects.toMatchObject({ code: 'unavailable' });
    await writer.close();
  });

  it('flushes pending lines on close and rejects later writes', async () => {
    const writer = await openFileWriter(file);
    const written = writer.write('one\n');
    await writer.close();
    await written;
    expect(readFileSync(file, 'utf8')).toBe('one\n');
    await expect(writer.write('two\n')).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('switches to the new file on reopen without losing lines', async () => {
    const writer = await openFileWriter(file);
    const before = writer.write('before\n');
    renameSync(file, `${file}.1`);
    await writer.reopen();
    await writer.write('after\n');
    await before;
    const both = [readFileSync(`${file}.1`, 'utf8'), readFileSync(file, 'utf8')];
    expect(both.join('')).toBe('before\nafter\n');
    const moved = `${folder}-moved`;
    renameSync(folder, moved);
    await expect(writer.reopen()).rejects.toEqual(invalidInput(/directory does not exist/));
    // After a failed reopen, the previous file stays in use.
    await writer.write('still\n');
    await writer.close();
    expect(readFileSync(join(moved, 'audit.log'), 'utf8')).toContain('still\n');
    rmSync(moved, { recursive: true });
  });

  it('rejects writes beyond fileDeviceQueueCharsMax pending characters', async () => {
    const writer = await openFileWriter('/dev/null');
    const half = 'x'.repeat(fileDeviceQueueCharsMax / 2);
    const writes = [writer.write(half), writer.write(half)];
    await expect(writer.write('x')).rejects.toMatchObject({ code: 'unavailable' });
    await Promise.all(writes);
    await writer.write('x');
    await writer.close();
  });

  it.each(['/dev/stdout', '/proc/self/fd/1'])('writes to %s if that is a pipe', (path) => {
    const child = `
      import { fileDevice } from ${JSON.stringify(new URL('./file-device.ts', import.meta.url).href)};
      const writer = await fileDevice.prepare({ file_path: '${path}' }).open({});
      await writer.write('line');`;
    expect(execFileSync(process.execPath, ['--input-type=module', '-e', child], { encoding: 'utf8' })).toBe('line');
  });

  it('leaves no partial line after a failed write', () => {
    // A file size limit simulates a full disk: one write is partial, and later writes fail.
    const child = `
      import { openFileWriter } from ${JSON.stringify(new URL('./file-writer.ts', import.meta.url).href)};
      const writer = await openFileWriter(${JSON.stringify(file)});
      let held = 0;
      for (let n = 0; n < 200; n++) await writer.write(String(n).padStart(99, '0') + '\\n').then(() => held++, () => undefined);
      await writer.close();
      console.log(held);`;
    const script = 'ulimit -f 9 && exec "$0" --input-type=module -e "$1"';
    const writtenCount = Number(execFileSync('sh', ['-c', script, process.execPath, child], { encoding: 'utf8' }));
    const content = readFileSync(file, 'utf8');
    expect(writtenCount).toBeGreaterThan(10);
    expect(writtenCount).toBeLessThan(200);
    expect(content).toBe(Array.from({ length: writtenCount }, (_, n) => `${String(n).padStart(99, '0')}\n`).join(''));
  });
});
