// npm run test:system -- upgrade [SCENARIO]…: upgrades the previous release to this tree, with the programs of both.
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import { runAgentsAcrossReleases } from './agents-across-releases.ts';
import { installBuilds } from './builds.ts';
import { restoreAcrossBuilds } from './restore-across-builds.ts';
import { transferSnapshots } from './transfer-snapshots.ts';
import { upgradeCluster } from './upgrade-cluster.ts';
import { upgradeFromRc2 } from './upgrade-from-rc2.ts';
import { upgradeUpNode } from './upgrade-up-node.ts';

const scenarios = new Map([
  ['cluster', upgradeCluster],
  ['rc2', upgradeFromRc2],
  ['up', upgradeUpNode],
  ['transfers', transferSnapshots],
  ['restores', restoreAcrossBuilds],
  ['agents', runAgentsAcrossReleases],
]);
const { positionals } = parseArgs({ allowPositionals: true });
for (const name of positionals) assert(scenarios.has(name), `the scenarios are ${[...scenarios.keys()].join(', ')}`);

// The nodes have mounts for AWS, whose SDK contacts a metadata address by default.
process.env['AWS_EC2_METADATA_DISABLED'] = 'true';

const folder = createTemporaryFolder('lockstep-upgrade-');
const report = (line: string): void => console.log(`[${(performance.now() / 1000).toFixed(1).padStart(5)} s] ${line}`);
try {
  const builds = installBuilds(join(folder.path, 'previous'));
  report(`installed ${builds.previous.name}`);
  for (const [name, run] of scenarios) {
    if (positionals.length > 0 && !positionals.includes(name)) continue;
    const directory = join(folder.path, name);
    mkdirSync(directory);
    await run({ ...builds, directory, report: (line) => report(`${name}: ${line}`) });
  }
  folder.remove();
} catch (error) {
  folder.keep();
  console.error('FAILED:', error, `\nThe nodes' files are in ${folder.path}`);
  process.exitCode = 1;
}
