// `npm run generate -- freeze` stores what later builds must keep of this version. It replaces no file.
import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { frozenReleasesFolder } from '../../../../scripts/frozen-releases.ts';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { describeBuild } from './describe-build.fixture.ts';

const release = await describeBuild();
const file = join(frozenReleasesFolder, `${release.version}.json`);
writeFileSync(file, `${JSON.stringify(release, undefined, 2)}\n`, { flag: 'wx' });
console.log(`wrote ${relative(repositoryRoot, file)}`);
