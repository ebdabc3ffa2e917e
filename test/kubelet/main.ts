// npm run test:system -- kubelet: runs scripts/test.ts in namespaces of their own. Where that is impossible, the tests
// find no isolation and are skipped.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { repositoryRoot } from '../../scripts/source-tree.ts';

const isolation = [...'-n -m -p -f --kill-child --mount-proc'.split(' '), join(import.meta.dirname, 'isolate.sh')];
const tests = [join(repositoryRoot, 'scripts/test.ts'), ...process.argv.slice(2)];
const canIsolate = spawnSync('unshare', [...isolation, 'true'], { stdio: 'inherit' }).status === 0;
const { status } = canIsolate
  ? spawnSync('unshare', [...isolation, process.execPath, ...tests], { stdio: 'inherit' })
  : spawnSync(process.execPath, tests, { stdio: 'inherit' });
process.exitCode = status ?? 1;
