// Regression tests for malformed input and for vulnerabilities published in other secrets stores.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { loginAdvisories } from './login-advisories.fixture.ts';
import { oidcProviderAdvisories } from './oidc-provider-advisories.fixture.ts';
import { pkiAdvisories } from './pki-advisories.fixture.ts';
import { policyAdvisories } from './policy-advisories.fixture.ts';
import { jwtAdvisories } from './jwt-advisories.fixture.ts';
import { tokenAdvisories } from './token-advisories.fixture.ts';
import { tokenReviewAdvisories } from './token-review-advisories.fixture.ts';
import { unmountAdvisories } from './unmount-advisories.fixture.ts';

const advisories = [
  ...policyAdvisories,
  ...loginAdvisories,
  ...jwtAdvisories,
  ...tokenReviewAdvisories,
  ...tokenAdvisories,
  ...unmountAdvisories,
  ...pkiAdvisories,
  ...oidcProviderAdvisories,
];

type FindNode = (cluster: TestCluster) => Promise<TestNode>;

/** Starts a cluster, and declares each advisory's test for each of the named nodes, in order. */
export function testAdvisories(nodes: readonly (readonly [name: string, find: FindNode])[]): void {
  let cluster: TestCluster;

  beforeAll(async () => {
    // Use plain HTTP to avoid thousands of TLS handshakes. No test case depends on TLS.
    cluster = await TestCluster.start({ nodes: 3, hasKv: true });
    const root = (await cluster.waitForLeader()).client;
    for (const type of ['approle', 'userpass']) await root.write(`sys/auth/${type}`, { type });
    await root.write('sys/mounts/ssh', { type: 'ssh' });
  });
  afterAll(() => cluster.close());

  describe.each(nodes)('on %s', (_, findNode) => {
    // A failover must precede the concurrent cases, or each of them would kill a leader.
    beforeAll(async () => {
      await findNode(cluster);
    });
    for (const { name, isExclusive, run, expected } of advisories)
      test(name, { concurrent: isExclusive !== true }, async () => {
        const node = await findNode(cluster);
        expect(await run(node.client, cluster)).toEqual(expected);
      });
  });
}
