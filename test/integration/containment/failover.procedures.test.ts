import type { Report } from '@lockstep/reports/access-reports';
import type { ContainmentPreview } from '@lockstep/reports/containment-reports';
import { expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';
import { Client, setUpFleet } from './fleet.fixture.ts';

test('nothing that races the block survives on any node or worker, although the leader dies during the scan', async () => {
  await using cluster = await TestCluster.start({ nodes: 3, workers: 1 });
  const leader = await cluster.waitForLeader();
  const followers = cluster.nodes.filter((node) => node !== leader);
  const root = new Client({ node: followers[0] ?? expect.unreachable() });
  await setUpFleet(root);
  const stolen = await root.enroll('web-1');
  const other = await root.enroll('web-2');
  const { bytes: snapshot } = await root.send('sys/storage/raft/snapshot');
  const requests = Array.from({ length: 100 }, () => ({ common_name: 'a' }));
  for (let batch = 0; batch < 20; batch++) await stolen.ask('pki/issue-many/web', { requests });
  const batch = await stolen.obtain('auth/token/create-orphan', { type: 'batch' });
  const derivations: readonly ((client: Client) => Promise<Client>)[] = [
    (client) => client.obtain('auth/token/create-orphan'),
    async (client) => client.obtain('auth/spiffe/login', { jwt: await client.mintJwt('orders') }),
    async (client) =>
      client.obtain('auth/approle/login', await client.with({ token: batch.token }).issueSecretId('jobs')),
  ];
  const derived: Client[] = [];
  const thieves = Promise.allSettled(
    cluster.nodes.flatMap((node) =>
      derivations.map(async (derive) => {
        for (let client = stolen.with({ node }); ; derived.push(client)) client = await derive(client);
      }),
    ),
  );
  await waitUntil(() => derived.length > 50, 'derived tokens');
  await root.block('web-1');
  await waitUntil(
    async () => (await root.send('pki/certs/revoked?list=true&limit=1')).status === 200,
    'the first revocation',
  );
  await leader.process.kill();
  await thieves;
  const successor = await cluster.waitForLeader();
  for (const node of followers) await node.waitUntilServing();
  const status = await root.waitForScan('web-1');
  // The killed node may have served reads that it did not record, unless its periodic flush came between the block and
  // its death.
  const { gaps } = (await root.ask<Report>('sys/access/path?path=pki/issue-many/web')).evidence;
  expect(gaps).not.toEqual([]);
  const mayLackUses = gaps.some(({ start }) => Date.parse(start) <= Date.parse(status.containment.contained_time));
  if (mayLackUses) expect(status.gaps).not.toEqual([]);
  const { ending } = await root.ask<ContainmentPreview>('sys/containment/contain', {
    principal: 'web-1',
    dry_run: true,
  });
  expect(ending.total).toBe(0);
  expect(await root.ask('pki/certs/revoked?list=true', undefined, 'data.keys')).toHaveLength(2000);
  for (const node of followers) for (const client of derived) expect(await client.with({ node }).works()).toBe(false);
  await root.with({ node: successor }).ask('sys/storage/raft/snapshot', snapshot);
  await leader.start();
  for (const node of cluster.nodes)
    expect(await Promise.all([stolen, batch, other].map((client) => client.with({ node }).works()))).toEqual([
      false,
      false,
      true,
    ]);
});
