// npm run test:system -- upgrade: a cluster of the previous build is upgraded, downgraded, killed and restored under load.
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { installRevision } from '../../support/install-revision.ts';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import { restoreAcrossBuilds } from './restore-across-builds.ts';
import { runUpgrade } from './run-upgrade.ts';
import { transferSnapshots } from './transfer-snapshots.ts';

/**
 * The last commit that uses the previous version of the log record (fact) format. Update it when `newestFactVersion` is
 * raised.
 */
const previousRevision = '827e6a6bb5bed507a86c9ab9264dcff7ca33e711';
const usage = `usage: npm run test:system -- upgrade [--from REVISION]

  --from REVISION   the commit or tag to upgrade from (default ${previousRevision.slice(0, 7)}); its fact version must be lower than this build's
`;

function readRevision(): string {
  try {
    const { values } = parseArgs({ options: { from: { type: 'string' }, help: { type: 'boolean', short: 'h' } } });
    if (values.help !== true) return values.from ?? previousRevision;
    process.stdout.write(usage);
    return process.exit(0);
  } catch (error) {
    process.stderr.write(`upgrade: ${error instanceof Error ? error.message : String(error)}\n\n${usage}`);
    return process.exit(2);
  }
}

const revision = readRevision();
const folder = createTemporaryFolder('lockstep-upgrade-');
const report = (line: string): void => console.log(`[${(performance.now() / 1000).toFixed(1).padStart(5)} s] ${line}`);
try {
  report(`installing ${revision}`);
  const oldProgram = installRevision(revision, join(folder.path, 'old'));
  await transferSnapshots(oldProgram, report);
  await runUpgrade({ oldProgram, directory: join(folder.path, 'cluster'), report });
  await restoreAcrossBuilds({ oldProgram, directory: join(folder.path, 'restores'), report });
  folder.remove();
} catch (error) {
  folder.keep();
  console.error('FAILED:', error, `\nThe nodes' files are in ${folder.path}`);
  process.exitCode = 1;
}
