import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openClusterFiles } from '../dev/cluster-files.ts';
import { anyBasePort } from '../dev/free-ports.ts';
import { requestDeadlineMs } from '../limits.ts';
import { RealNode, until } from './real-node.fixture.ts';

// A node that is sealed during a background write is in the same position: it never applies that write.
test('a node stops without waiting out a background write that is never applied', { timeout: 120_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-stop-'));
  const cluster = await openClusterFiles({ directory, nodes: 3, basePort: anyBasePort(), plainHttp: true });
  const nodes = cluster.nodes.map((files) => new RealNode({ ...cluster, nodes: [files] }, {}));
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    await nodes[0]?.close();
  });
  await Promise.all(nodes.map((node) => node.open()));
  const founder = await leaderOf(nodes);
  const token = String((await founder.call('PUT', 'sys/init', { body: {} })).body['root_token']);
  for (const node of nodes) await until(async () => (await node.call('GET', 'sys/mounts', { token })).status === 200);

  const leader = await leaderOf(nodes);
  await Promise.all(nodes.filter((node) => node !== leader).map((node) => node.stop()));
  // This refusal needs no quorum. The node then tries to record its audit line in the log.
  expect((await leader.call('OPTIONS', 'sys/mounts', { token })).status).toBe(405);
  const started = performance.now();
  await leader.stop();
  expect(performance.now() - started).toBeLessThan(requestDeadlineMs / 2);
});

async function leaderOf(nodes: readonly RealNode[]): Promise<RealNode> {
  let leader: RealNode | undefined;
  await until(async () => {
    for (const node of nodes) if ((await node.call('GET', 'sys/leader')).body['is_self'] === true) leader = node;
    return leader !== undefined;
  });
  if (leader === undefined) throw new Error('no leader');
  return leader;
}
