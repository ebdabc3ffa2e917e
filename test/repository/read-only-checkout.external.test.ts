// Needs root or user namespaces, to mount a read-only file system.
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';

test('the launcher runs the sources in a read-only checkout that has no bundle', async () => {
  mkdirSync(join(repositoryRoot, 'node_modules/.cache'), { recursive: true });
  const script = 'mount -t tmpfs -o ro none node_modules/.cache && exec "$0" scripts/bundle/cli.cjs --help';
  const args = ['--map-root-user', '--mount', 'sh', '-c', script, process.execPath];
  expect((await promisify(execFile)('unshare', args, { cwd: repositoryRoot })).stdout).toContain('lockstep');
});
