import { newestFactVersion } from '@lockstep/contract/fact-version';
import { policyFacts } from '@lockstep/policy/facts.generated';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { encodeTransaction } from '@lockstep/server/apply/transaction';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';
import { NodeImpersonator } from './node-impersonator.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';

// A fourth node joins a statically configured three-node cluster with a token, then an original node leaves.
let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 3, hasTls: true, isInProcess: true });
});
afterAll(() => cluster.close());

test("an attacker with a stopped node's disk cannot write", async () => {
  const policy = 'path "*" { capabilities = ["read"] }';
  await cluster.getNode(2).stop();
  const attacker = await NodeImpersonator.open(cluster.getNode(2).configFile);
  try {
    const fact = policyFacts.encode({ type: 'policyWritten', allowsSlashes: false, name: 'default', text: policy });
    const written = { mount: rootNamespaceMounts.policy, factVersion: newestFactVersion, fact };
    const transaction = { expects: [], facts: [written], idempotency: undefined, restoredIndex: 0 };
    await waitUntil(() => {
      attacker.broadcast({ kind: 'propose', from: attacker.id, id: 1, transactions: [encodeTransaction(transaction)] });
      return attacker.refusedBy.size === 2;
    });
    expect(
      attacker.received.filter((message) => message.kind === 'proposed' && message.outcome.kind === 'appended'),
    ).toEqual([]);
    expect((await cluster.getNode(0).data('GET', 'sys/policies/acl/default'))['policy']).not.toBe(policy);
  } finally {
    await attacker.stop();
    await cluster.getNode(2).open();
  }
  await cluster.getNode(2).until('it writes', (node) => node.data('POST', 'sys/policies/acl/after', { policy }));
});

test('a node joins a statically configured cluster with a token, becomes a voter and replaces a member', async () => {
  const joiningNode = await cluster.createNode('node-4', { isInProcess: false });
  await joiningNode.joinThrough(cluster.getNode(1));
  await joiningNode.waitUntilVoter(joiningNode);
  expect(await cluster.getNode(0).data('POST', 'sys/cluster/leave', { dry_run: true })).toMatchObject({
    allowed: true,
    after: { quorum: 2, failures_tolerated: 1 },
  });
  await cluster.getNode(0).data('POST', 'sys/cluster/leave', {});
  await joiningNode.until('a member has left', async () => (await joiningNode.listMembers()).length === 3);
  await cluster.getNode(0).stop();
  // With another node stopped, the quorum depends on the new node.
  await cluster.getNode(1).stop();
  await joiningNode.until('it writes', async () => {
    const written = await joiningNode.call('POST', 'sys/policies/acl/written', {
      body: {
        policy: 'path "a" { capabilities = ["read"] }',
      },
    });
    return written.status === 204;
  });
  expect(await joiningNode.listMembers()).toEqual(['node-2 voter', 'node-3 voter', 'node-4 voter']);
});
