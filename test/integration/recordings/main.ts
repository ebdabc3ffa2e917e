// `npm run generate -- recording` replaces the recording of the newest fact version, and deletes unsupported ones.
import { readdirSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { createRecording } from './record.fixture.ts';
import { recordingsFolder } from '../../support/recording.fixture.ts';
import { repositoryRoot } from '../../../scripts/source-tree.ts';
import { newestFactVersion, oldestFactVersion } from '@lockstep/contract/fact-version';

const name = `v${newestFactVersion}`;
const folder = join(recordingsFolder, name);
await createRecording(folder, name);
for (const existing of readdirSync(recordingsFolder))
  if (Number(existing.slice(1)) < oldestFactVersion) rmSync(join(recordingsFolder, existing), { recursive: true });
console.log(
  `recorded ${relative(repositoryRoot, folder)}: commit it, with the versions that docs/design/change-a-format.md requires`,
);
