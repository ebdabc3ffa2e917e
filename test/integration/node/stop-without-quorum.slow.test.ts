import { generateKeyPairSync } from 'node:crypto';
import type { ServerResponse } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { startWebhookReceiver } from '../api/events/receiver.fixture.ts';
import { requestDeadlineMs } from '@lockstep/server/limits';

// This test blocks the write by removing the quorum. Sealing the node during the write would have the same effect.
test('a node stops without waiting out a background write that is never applied', async () => {
  const { leader, stopFollowers } = await openCluster();
  await stopFollowers();
  // Trigger a background write. The node audits this rejected request, then tries to store the new audit log hash
  // through Raft.
  expect((await leader.call('OPTIONS', 'sys/mounts')).status).toBe(405);
  const started = performance.now();
  await leader.stop();
  expect(performance.now() - started).toBeLessThan(requestDeadlineMs / 2);
});

test('a stopping node responds to a write that cannot reach a quorum', async () => {
  const { leader, stopFollowers } = await openCluster();
  // Hold back the JWKS response to pause the handler just before its write. The test stops the followers during this
  // pause.
  const fetched = Promise.withResolvers<ServerResponse>();
  await using issuer = await startWebhookReceiver(fetched.resolve);
  await leader.call('POST', 'sys/auth/jwt', { body: { type: 'jwt' } });
  const body = { jwks_url: issuer.fields.url, jwks_ca_pem: issuer.fields.ca_cert };
  const written = leader.call('POST', 'auth/jwt/config', { body });
  const response = await fetched.promise;
  await stopFollowers();
  response.end(JSON.stringify({ keys: [generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' })] }));
  // A write that waited for its deadline would lose its connection when the listener's grace period ends.
  const [{ status }] = await Promise.all([written, leader.stop()]);
  // The status is 503 if the leader noticed the loss of quorum before it appended the write.
  expect([409, 503]).toContain(status);
});

async function openCluster(): Promise<{ leader: TestNode; stopFollowers: () => Promise<unknown> }> {
  const cluster = await TestCluster.start({ nodes: 3, isInProcess: true });
  onTestFinished(() => cluster.close());
  const leader = await cluster.waitForLeader();
  const followers = cluster.nodes.filter((node) => node !== leader);
  return { leader, stopFollowers: () => Promise.all(followers.map((node) => node.stop())) };
}
