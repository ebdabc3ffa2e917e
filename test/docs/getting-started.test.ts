// Runs the tutorial against this checkout, laid out like a release. test/install uses a real one.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, test } from 'vitest';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { docCommandEnv } from './page-commands.ts';
import { runTutorial } from './tutorial.fixture.ts';

const installation = mkdtempSync(join(tmpdir(), 'lockstep-getting-started-'));

beforeAll(() => {
  mkdirSync(join(installation, 'bin'), { recursive: true });
  const program = `'${process.execPath}' '${join(repositoryRoot, 'scripts/bundle/cli.cjs')}'`;
  const launcher = `#!/bin/sh\nNODE_COMPILE_CACHE='${docCommandEnv.NODE_COMPILE_CACHE}' exec ${program} "$@"\n`;
  writeFileSync(join(installation, 'bin/lockstep'), launcher, { mode: 0o755 });
  for (const name of ['docs', 'deploy']) symlinkSync(join(repositoryRoot, name), join(installation, name));
});
afterAll(() => rmSync(installation, { recursive: true }));

test('docs/tutorial.md gives no error, and prints what it says', () => runTutorial(installation));
