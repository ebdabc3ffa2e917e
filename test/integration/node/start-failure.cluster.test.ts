import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LockstepError } from '@lockstep/contract/errors';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { nextBasePort } from '../../support/cluster/ports.ts';
import { describeStartFailure } from '@lockstep/server/node/start-failure';
import { waitTimeoutMs } from '../../support/wait.ts';

const createSystemError = (code: string): Error =>
  Object.assign(new Error(`${code}: it says so, write`), { code, syscall: 'write' });
const createLevelDbError = (detail: string): Error =>
  new LockstepError('failed-precondition', `log can't be opened: ${detail}`, {
    cause: new Error('Database failed to open', {
      cause: Object.assign(new Error(`IO error: /data/log/000007.ldb: ${detail}`), { code: 'LEVEL_IO_ERROR' }),
    }),
  });

describe('startup failures', () => {
  test.each([
    ['a full disk', createSystemError('ENOSPC')],
    ['an exceeded quota', createSystemError('EDQUOT')],
    ['a file size limit', createSystemError('EFBIG')],
    ['an I/O error', createSystemError('EIO')],
    ['a read-only file system', createSystemError('EROFS')],
    ['a full disk reported by LevelDB', createLevelDbError('No space left on device')],
    ['an exceeded quota reported by LevelDB', createLevelDbError('Disk quota exceeded')],
    ['a file size limit reported by LevelDB', createLevelDbError('File too large')],
    ['an I/O error reported by LevelDB', createLevelDbError('Input/output error')],
    ['an I/O error reported by LevelDB on musl', createLevelDbError('I/O error')],
    ['a read-only file system reported by LevelDB', createLevelDbError('Read-only file system')],
    ['a truncated table reported by LevelDB', createLevelDbError('Invalid argument')],
  ])('%s exits with 74 and suggests a fix', (_what, error) => {
    const { exitCode, message } = describeStartFailure(error);
    expect(exitCode).toBe(74);
    expect(message).toContain(error.message);
    expect(message).toMatch(/the disk is full or failing: .*start the node again/);
    expect(message).not.toMatch(/\n\s+at /);
  });

  test.each([
    ['a port in use', createSystemError('EADDRINUSE')],
    ['an unwritable directory', createSystemError('EACCES')],
    ['a log locked by another process', createLevelDbError('Resource temporarily unavailable')],
    ['an invalid configuration', new LockstepError('invalid-input', 'node.id must be a number')],
    ['a bug', new TypeError('x is not a function')],
  ])('%s exits with 1 and does not mention the disk', (_what, error) => {
    const { exitCode, message } = describeStartFailure(error);
    expect(exitCode).toBe(1);
    expect(message).not.toContain('the disk is full');
  });

  test('corrupt data exits with 65', () => {
    expect(describeStartFailure(new LockstepError('corrupt', 'the log is corrupt')).exitCode).toBe(65);
  });
});

const hasPrlimit = spawnSync('prlimit', ['--version']).status === 0;

describe('startup on a full disk', () => {
  let directory: string;
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'lockstep-start-'));
  });
  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  // With a file size limit of 0, the node's first write fails. With 30 bytes, startup fails later, when LevelDB creates
  // its files.
  test.for([0, 30])('exits with 74 if files are limited to %i bytes', async (bytes, context) => {
    if (!hasPrlimit) context.skip('prlimit is not installed');
    const files = await openClusterFiles({ directory, nodes: 1, basePort: nextBasePort(), plainHttp: true });
    const configFile = files.nodes[0]?.configFile ?? '';
    // The launcher could not write a bundle under the limit.
    const scripts = join(import.meta.dirname, '../../../scripts/bundle');
    expect(spawnSync(process.execPath, [join(scripts, 'update.mjs')]).status).toBe(0);
    const node = [process.execPath, join(scripts, 'server.cjs'), '--config', configFile];
    const run = spawnSync('prlimit', [`--fsize=${bytes}`, ...node], { encoding: 'utf8', timeout: waitTimeoutMs });
    expect(run.stderr).toMatch(/^lockstep: .*the disk is full or failing: /m);
    expect(run.status).toBe(74);
  });
});
