// Runs the tutorial and the production guide as written, with only the files of the signed release.
import { dirname, join } from 'node:path';
import { inject, test } from 'vitest';
import { runProductionGuide } from '../docs/production.fixture.ts';
import { runTutorial } from '../docs/tutorial.fixture.ts';

const folder = inject('installFolder');

test('the tutorial gives no error, and prints what it says', () => runTutorial(join(folder, 'opt/lockstep')));

test('the production guide verifies the release, and installs a healthy cluster from it', async () => {
  const workstationPath = [join(folder, 'npm/bin'), join(folder, 'tools'), dirname(process.execPath), '/usr/bin:/bin'];
  await runProductionGuide(join(folder, 'release'), workstationPath.join(':'));
});
