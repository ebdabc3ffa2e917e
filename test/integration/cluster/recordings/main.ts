// `npm run generate -- recording` replaces the recording of the newest fact version, unless it is released.
import { join, relative } from 'node:path';
import { createRecording } from './record.fixture.ts';
import { recordingsFolder } from '../../../support/recording.fixture.ts';
import { isFrozen } from '../../../../scripts/frozen-releases.ts';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { newestFactVersion } from '@lockstep/contract/fact-version';

if (isFrozen(newestFactVersion)) {
  console.error(
    `fact version ${newestFactVersion} is released; raise newestFactVersion, as docs/design/change-a-format.md describes`,
  );
  process.exit(1);
}
const name = `v${newestFactVersion}`;
const folder = join(recordingsFolder, name);
await createRecording(folder, name);
console.log(
  `recorded ${relative(repositoryRoot, folder)}: commit it, with the versions that docs/design/change-a-format.md requires`,
);
