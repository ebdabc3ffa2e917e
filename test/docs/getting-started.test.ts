// Runs the tutorial and the production guide against this checkout, laid out like a release. test/install uses a real one.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { docCommandEnv } from './page-commands.ts';
import { runProductionGuide } from './production.fixture.ts';
import { runTutorial } from './tutorial.fixture.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-getting-started-'));
const release = `lockstep-0-linux-${process.arch}`;
// The guide verifies every file of `folder` that has a release's name.
const installation = join(folder, 'unpacked', release);

beforeAll(() => {
  mkdirSync(join(installation, 'bin'), { recursive: true });
  const program = `'${process.execPath}' '${join(repositoryRoot, 'packages/cli/src/main.ts')}'`;
  const launcher = `#!/bin/sh\nNODE_COMPILE_CACHE='${docCommandEnv.NODE_COMPILE_CACHE}' exec ${program} "$@"\n`;
  writeFileSync(join(installation, 'bin/lockstep'), launcher, { mode: 0o755 });
  for (const name of ['docs', 'deploy']) symlinkSync(join(repositoryRoot, name), join(installation, name));
});
afterAll(() => rmSync(folder, { recursive: true }));

test('docs/tutorial.md gives no error, and prints what it says', () => runTutorial(installation));

test('docs/operations/production.md installs a healthy cluster', async () => {
  const pack = `tar -czf ${release}.tar.gz -C unpacked ${release} && sha256sum *.tar.gz > SHA256SUMS`;
  execFileSync('sh', ['-c', pack], { cwd: folder });
  // This archive is not signed.
  symlinkSync('/bin/true', join(installation, 'bin/cosign'));
  await runProductionGuide(folder, `${installation}/bin:/usr/bin:/bin`);
});
