import { execFile } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { extractShellScript } from './page-commands.ts';

/**
 * Runs the commands of production.md unchanged, on three simulated machines without a network. See `machines/ssh`.
 *
 * @param release - The folder with the release's files and `cosign.pub`.
 * @param path - The workstation's `PATH`, with `lockstep` and `cosign`.
 */
export async function runProductionGuide(release: string, path: string): Promise<void> {
  using site = mkdtempDisposableSync(join(tmpdir(), 'lockstep-production-'));
  const hosts = [1, 2, 3].map((number) => `127.0.0.1${number} node-${number}.example.com\n`);
  writeFileSync(join(site.path, 'hosts'), `127.0.0.1 localhost\n${hosts.join('')}`);
  const page = readFileSync(join(repositoryRoot, 'docs/operations/production.md'), 'utf8');
  const script = `trap 'tail -n 5 "$SITE"/*/var/log/journal >&2' ERR\n${extractShellScript(page)}`;
  // All nodes end with the PID namespace. The sandbox has no network, and loopback-only.mjs would refuse
  // the machines' names.
  const sandbox =
    '--dev-bind / / --unshare-all --uid 0 --gid 0 --cap-add ALL --proc /proc --die-with-parent --unsetenv NODE_OPTIONS';
  const args = [
    ...sandbox.split(' '),
    '--bind',
    join(site.path, 'hosts'),
    '/etc/hosts',
    'bash',
    '--norc',
    '-c',
    script,
  ];
  const env = { PATH: `${join(import.meta.dirname, 'machines')}:${path}`, HOME: site.path, SITE: site.path };
  const { stdout } = await promisify(execFile)('bwrap', args, { cwd: release, env, timeout: 350_000 });
  expect(stdout).toContain('3 voters, of which 1 more may fail');
  expect(stdout.match(/^(warning|problem).*/gm)).toEqual([expect.stringContaining('only one audit device')]);
}
