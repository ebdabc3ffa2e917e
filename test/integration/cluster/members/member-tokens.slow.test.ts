import { recordRootToken } from '@lockstep/server/features/cluster/seals/record-root-token';
import { afterAll, expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { enrollAppRole, hasValidToken } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';

const cluster = await TestCluster.start({ nodes: 3, isInProcess: true });
afterAll(() => cluster.close());
const leader = await cluster.waitForLeader();
const root = leader.client;
await root.write('sys/auth/approle', { type: 'approle' });

/** Creates a token as `lockstep up` does on `node`. The returned client sends it to the leader. */
async function createSavedToken(node: TestNode): Promise<TestClient> {
  const token = await recordRootToken(node.runtime, Date.now(), { member: node.config.node.id });
  return await root.with({ token: token.revealText() }).obtainToken('auth/token/create-orphan');
}

test.each([
  [
    'by a request to another node',
    (node: TestNode) => root.write('sys/storage/raft/remove-peer', { server_id: node.name }),
  ],
  [
    'without a request to the leader, as by autopilot',
    async (node: TestNode, saved: TestClient) => {
      await node.data('POST', 'sys/cluster/leave', {});
      await waitUntil(async () => !(await hasValidToken(saved)), 'the retirement');
    },
  ],
])("a member's tokens end when it is removed %s", async (_way, remove) => {
  const node = cluster.nodes.find((one) => one !== leader && one.isRunning) ?? expect.unreachable();
  const saved = await createSavedToken(node);
  const ended = [saved, await saved.createToken(), await saved.obtainToken('auth/token/create-orphan')];
  const spared = [await createSavedToken(leader), await enrollAppRole(saved, node.name, 'default')];
  await remove(node, saved);
  for (const client of [...ended, ...spared]) expect(await hasValidToken(client)).toBe(spared.includes(client));
  await node.stop();
});
