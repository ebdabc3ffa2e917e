// npm run test:system -- upgrade: a cluster is upgraded to a simulated next release, downgraded, killed and restored
// under load. The agent and the server also work with those of the previous release.
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import { runAgentsAcrossReleases } from './agents-across-releases.ts';
import { restoreAcrossBuilds } from './restore-across-builds.ts';
import { runUpgrade } from './run-upgrade.ts';
import { transferSnapshots } from './transfer-snapshots.ts';

parseArgs({ options: {} });

const folder = createTemporaryFolder('lockstep-upgrade-');
const report = (line: string): void => console.log(`[${(performance.now() / 1000).toFixed(1).padStart(5)} s] ${line}`);
try {
  await transferSnapshots(report);
  await runUpgrade({ directory: join(folder.path, 'cluster'), report });
  await restoreAcrossBuilds({ directory: join(folder.path, 'restores'), report });
  await runAgentsAcrossReleases({ directory: join(folder.path, 'agents'), report });
  folder.remove();
} catch (error) {
  folder.keep();
  console.error('FAILED:', error, `\nThe nodes' files are in ${folder.path}`);
  process.exitCode = 1;
}
