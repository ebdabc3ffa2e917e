import assert from 'node:assert/strict';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';

/** Creates a namespace with a secret and a token. Asserts that on every node, the token works there and only there. */
export async function exerciseNamespaces(cluster: TestCluster): Promise<void> {
  const { client: root } = await cluster.waitForLeader();
  await root.write('sys/namespaces/team');
  await root.write('team/sys/mounts/apps', { type: 'kv' });
  await root.write('team/apps/db', { password: 'one' });
  await root.write('team/sys/policies/acl/reader', { policy: 'path "*" { capabilities = ["read"] }' });
  const reader = await root.obtainToken('team/auth/token/create', { policies: ['reader'] });
  for (const node of cluster.nodes) {
    assert.equal(await reader.with({ node }).read('team/apps/db', 'data.password'), 'one');
    assert.equal(await reader.with({ node }).status('GET', 'sys/mounts'), 403);
  }
}
