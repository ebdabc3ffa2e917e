// Runs the tutorial as written, with only the files of the signed release.
import { join } from 'node:path';
import { inject, test } from 'vitest';
import { runTutorial } from '../docs/tutorial.fixture.ts';

const folder = inject('installFolder');

test('the tutorial gives no error, and prints what it says', () => runTutorial(join(folder, 'opt/lockstep')));
