// `npm run package [-- --minimal] [--out FOLDER]` builds the npm package and a release archive that bundles Node.js.
// With --unpacked, it builds only the directory FOLDER/lockstep, for the container image.
import { mkdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildReleaseDirectory } from './package/build-program.ts';
import { buildReleasePackages } from './package/pack.ts';
import { repositoryRoot } from './source-tree.ts';

const { values } = parseArgs({
  options: {
    minimal: { type: 'boolean', default: false },
    unpacked: { type: 'boolean', default: false },
    out: { type: 'string', default: '.lockstep/packages' },
  },
});
const out = resolve(repositoryRoot, values.out);
if (values.unpacked) {
  mkdirSync(out, { recursive: true });
  buildReleaseDirectory(join(out, 'lockstep'), values.minimal);
} else {
  for (const file of Object.values(buildReleasePackages(out, values.minimal)))
    console.log(`${file}: ${Math.round(statSync(file).size / 2 ** 20)} MiB`);
}
