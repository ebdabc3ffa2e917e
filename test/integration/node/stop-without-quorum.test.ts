import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openClusterFiles } from '@lockstep/dev-cluster/cluster-files';
import { nextBasePort } from '../../support/cluster/ports.ts';
import { TestNode } from '../../support/cluster/test-node.ts';
import { waitUntil } from '../../support/wait.ts';
import { startWebhookReceiver } from '../events/receiver.fixture.ts';
import { requestDeadlineMs } from '@lockstep/server/limits';

// This test blocks the write by removing the quorum. Sealing the node during the write would have the same effect.
test('a node stops without waiting out a background write that is never applied', { timeout: 120_000 }, async () => {
  const { leader, token, stopFollowers } = await openCluster();
  await stopFollowers();
  // Trigger a background write. The node audits this rejected request, then tries to store the new audit log hash
  // through Raft.
  expect((await leader.call('OPTIONS', 'sys/mounts', { token })).status).toBe(405);
  const started = performance.now();
  await leader.stop();
  expect(performance.now() - started).toBeLessThan(requestDeadlineMs / 2);
});

test('a stopping node responds to a write that cannot reach a quorum', { timeout: 120_000 }, async () => {
  const { leader, token, stopFollowers } = await openCluster();
  // Hold back the JWKS response to pause the handler just before its write. The test stops the followers during this
  // pause.
  const fetched = Promise.withResolvers<ServerResponse>();
  await using issuer = await startWebhookReceiver(fetched.resolve);
  await leader.call('POST', 'sys/auth/jwt', { token, body: { type: 'jwt' } });
  const body = { jwks_url: issuer.fields.url, jwks_ca_pem: issuer.fields.ca_cert };
  const written = leader.call('POST', 'auth/jwt/config', { token, body });
  const response = await fetched.promise;
  await stopFollowers();
  response.end(JSON.stringify({ keys: [generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' })] }));
  // A write that waited for its deadline would lose its connection when the listener's grace period ends.
  const [{ status }] = await Promise.all([written, leader.stop()]);
  // The status is 503 if the leader noticed the loss of quorum before it appended the write.
  expect([409, 503]).toContain(status);
});

async function openCluster(): Promise<{ leader: TestNode; token: string; stopFollowers: () => Promise<unknown> }> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-stop-'));
  const cluster = await openClusterFiles({ directory, nodes: 3, basePort: nextBasePort(), plainHttp: true });
  const nodes = cluster.nodes.map((files) => new TestNode({ ...cluster, nodes: [files] }, {}));
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    await nodes[0]?.close();
  });
  await Promise.all(nodes.map((node) => node.open()));
  const firstLeader = await waitForLeader(nodes);
  const token = String((await firstLeader.call('PUT', 'sys/init', { body: {} })).body['root_token']);
  for (const node of nodes)
    await waitUntil(async () => (await node.call('GET', 'sys/mounts', { token })).status === 200);
  const leader = await waitForLeader(nodes);
  const followers = nodes.filter((node) => node !== leader);
  return { leader, token, stopFollowers: () => Promise.all(followers.map((node) => node.stop())) };
}

async function waitForLeader(nodes: readonly TestNode[]): Promise<TestNode> {
  let leader: TestNode | undefined;
  await waitUntil(async () => {
    for (const node of nodes) if ((await node.call('GET', 'sys/leader')).body['is_self'] === true) leader = node;
    return leader !== undefined;
  });
  if (leader === undefined) throw new Error('no leader');
  return leader;
}
