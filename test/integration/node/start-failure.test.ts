import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { anyBasePort } from '@lockstep/dev-cluster/free-ports';
import { startFailure } from '@lockstep/server/node/start-failure';

const system = (code: string): Error =>
  Object.assign(new Error(`${code}: it says so, write`), { code, syscall: 'write' });
const levelDb = (words: string): Error =>
  new LockstepError('failed-precondition', `log can't be opened: ${words}`, {
    cause: new Error('Database failed to open', {
      cause: Object.assign(new Error(`IO error: /data/log/000007.ldb: ${words}`), { code: 'LEVEL_IO_ERROR' }),
    }),
  });

describe('startup failures', () => {
  test.each([
    ['a full disk', system('ENOSPC')],
    ['an exceeded quota', system('EDQUOT')],
    ['a file size limit', system('EFBIG')],
    ['an I/O error', system('EIO')],
    ['a read-only file system', system('EROFS')],
    ['a full disk reported by LevelDB', levelDb('No space left on device')],
    ['an exceeded quota reported by LevelDB', levelDb('Disk quota exceeded')],
    ['a file size limit reported by LevelDB', levelDb('File too large')],
    ['an I/O error reported by LevelDB', levelDb('Input/output error')],
    ['an I/O error reported by LevelDB on musl', levelDb('I/O error')],
    ['a read-only file system reported by LevelDB', levelDb('Read-only file system')],
    ['a truncated table reported by LevelDB', levelDb('Invalid argument')],
  ])('%s exits with 74 and suggests a fix', (_what, error) => {
    const { exitCode, message } = startFailure(error);
    expect(exitCode).toBe(74);
    expect(message).toContain(error.message);
    expect(message).toMatch(/the disk is full or failing: .*start the node again/);
    expect(message).not.toMatch(/\n\s+at /);
  });

  test.each([
    ['a port in use', system('EADDRINUSE')],
    ['an unwritable directory', system('EACCES')],
    ['a log locked by another process', levelDb('Resource temporarily unavailable')],
    ['an invalid configuration', new LockstepError('invalid-input', 'node.id must be a number')],
    ['a bug', new TypeError('x is not a function')],
  ])('%s exits with 1 and does not mention the disk', (_what, error) => {
    const { exitCode, message } = startFailure(error);
    expect(exitCode).toBe(1);
    expect(message).not.toContain('the disk is full');
  });

  test('corrupt data exits with 65', () => {
    expect(startFailure(new LockstepError('damaged', 'the log is damaged')).exitCode).toBe(65);
  });
});

const hasPrlimit = spawnSync('prlimit', ['--version']).status === 0;

describe('startup on a full disk', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'lockstep-start-'));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  // LevelDB's first files are larger than 30 bytes; our own pointer to them is not.
  test.for([0, 30])('exits with 74 if files are limited to %i bytes', async (bytes, context) => {
    if (!hasPrlimit) context.skip('prlimit is not installed');
    const files = await openClusterFiles({ directory, nodes: 1, basePort: anyBasePort(), plainHttp: true });
    const configFile = files.nodes[0]?.configFile ?? '';
    // Without a handler SIGXFSZ ends the process before the write can fail.
    const deaf = `data:text/javascript,process.on('SIGXFSZ', () => undefined)`;
    const main = join(import.meta.dirname, '../../../packages/server/src/main.ts');
    const node = [process.execPath, '--import', deaf, main, '--config', configFile];
    const run = spawnSync('prlimit', [`--fsize=${bytes}`, ...node], { encoding: 'utf8', timeout: 20_000 });
    expect(run.stderr).toMatch(/^lockstep: .*the disk is full or failing: /m);
    expect(run.status).toBe(74);
  });
});
