import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createArchive } from '../../scripts/package/archive.ts';
import { readCodeBlocks } from '../faults/operations/site.ts';
import { createTemporaryFolder } from '../support/temporary-folder.ts';

const site = createTemporaryFolder('lockstep-upgrade-page-').path;
const installed = join(site, 'opt/lockstep');
const units = join(site, 'etc/systemd/system');

/** Runs a section's commands in the folder of a release whose files only print or hold `build`. */
function runSection([page, heading]: readonly [string, string], version: string, build: string): void {
  const cwd = join(site, build);
  const folder = join(cwd, `lockstep-${version}-linux-${process.arch}`);
  for (const name of ['bin', 'deploy/systemd']) mkdirSync(join(folder, name), { recursive: true });
  writeFileSync(join(folder, 'bin/lockstep'), `#!/bin/sh\necho ${build}\n`, { mode: 0o755 });
  for (const name of ['lockstep.service', 'lockstep-snapshot.service', 'lockstep-snapshot.timer'])
    writeFileSync(join(folder, 'deploy/systemd', name), build);
  createArchive(folder, `${folder}.tar.gz`);
  const script = readCodeBlocks(page, heading)
    .join('')
    .replaceAll(/\/(opt|etc)\//g, `${site}$&`);
  const remoteCommands = 'ssh() (shift; eval "$*"); systemctl() { :; }';
  execFileSync('bash', ['-ec', `${remoteCommands}\n${script}`], { cwd, stdio: 'pipe' });
}

const readBuild = (folder: string): string => execFileSync(join(folder, 'bin/lockstep'), { encoding: 'utf8' }).trim();

test('upgrade.md installs a version without changing the files of a running one', () => {
  const upgrade = ['upgrade.md', 'Install the new version'] as const;
  mkdirSync(units, { recursive: true });
  runSection(['install.md', 'From the archive'], '1.0.0', 'old');
  const running = realpathSync(installed);
  runSection(upgrade, '1.1.0', 'new');
  expect([readBuild(running), readBuild(installed)]).toEqual(['old', 'new']);
  expect(readFileSync(join(units, 'lockstep.service'), 'utf8')).toBe('new');
  expect(() => runSection(upgrade, '1.1.0', 'rebuilt')).toThrow('File exists');
  expect(readBuild(installed)).toBe('new');
});
