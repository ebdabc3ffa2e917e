import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { listDenials, readStatus } from './diagnosis.fixture.ts';
import { createTeam, job, logInAsJob, manageServices, prepareNamespace } from './team.fixture.ts';

test('a status has the denials of all nodes and request workers, and says when a node is missing', async () => {
  await using cluster = await TestCluster.start({ nodes: 3, workers: 1 });
  const leader = await cluster.waitForLeader();
  const admin = leader.client;
  await prepareNamespace(admin);
  const team = await createTeam(admin, 'shop', manageServices);
  await team.write('sys/services/shop-orders', { owner: 'shop', runs_on: job });
  const { token } = await logInAsJob(admin, 'shop-orders');
  for (const node of cluster.nodes)
    expect(await node.client.with({ token }).status('GET', `secret/data/${node.name}`)).toBe(403);
  const expected = cluster.nodes.map(({ name }) => expect.stringContaining(`read secret/${name}:`));
  await expect.poll(() => listDenials(team)).toEqual(expected);
  await cluster.nodes.find((node) => node !== leader)?.process.kill();
  const { denials, notes } = await readStatus(team);
  expect(denials).toHaveLength(2);
  expect(notes).toContain('A node did not answer, so the denials that it served are missing.');
});
