import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { repositoryRoot } from '../../../scripts/source-tree.ts';

/** Checks that the diagnostic commands name a node of the previous build, and that audit search still includes it. */
export async function diagnoseAcrossBuilds(
  cluster: TestCluster,
  { current, previous }: { readonly current: TestNode; readonly previous: TestNode },
): Promise<void> {
  const lockstep = async ({ http }: TestNode, command: string): Promise<string> => {
    const args = [join(repositoryRoot, 'packages/cli/src/main.ts'), ...command.split(' ')];
    const env = { LOCKSTEP_ADDR: http, LOCKSTEP_TOKEN: cluster.rootToken };
    // `doctor` exits with 2 while the restarted node is not yet counted as healthy.
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { env }).catch((error) => error);
    return `${stderr}${stdout}`;
  };
  assert.match(await lockstep(current, 'doctor'), new RegExp(`${previous.name} was not checked: .*older build`));
  assert.match(await lockstep(previous, 'doctor'), /the node runs an older build.*can be unsealed by/s);
  assert.match(await lockstep(current, 'auth explain'), new RegExp(`${previous.name} was not searched: .*older build`));
  assert.match(await lockstep(previous, 'auth explain'), new RegExp(`only ${previous.name} was searched`));
  for (const node of [current, previous])
    assert.match((await node.call('GET', 'sys/audit-query?limit=1')).text, /"failed_nodes":\[\]/);
  assert.doesNotMatch(previous.logged, /audit-search-fault/);
}
