import type { Report } from '@lockstep/reports/access-reports';
import type { ContainmentPreview } from '@lockstep/reports/containment-reports';
import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { enrollAppRole, hasValidToken, issueSecretId, mintJwt, setUpFleet } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { waitUntil } from '../../../support/wait.ts';
import { startContainment, waitForScan } from './containment.fixture.ts';

test('nothing that races the block survives on any node or worker, although the leader dies during the scan', async () => {
  await using cluster = await TestCluster.start({ nodes: 3, workers: 1 });
  const leader = await cluster.waitForLeader();
  const followers = cluster.nodes.filter((node) => node !== leader);
  const root = (followers[0] ?? expect.unreachable()).client;
  await setUpFleet(root);
  const stolen = await enrollAppRole(root, 'web-1');
  const other = await enrollAppRole(root, 'web-2');
  const { bytes: snapshot } = await root.call('GET', 'sys/storage/raft/snapshot');
  const requests = Array.from({ length: 100 }, () => ({ common_name: 'a' }));
  for (let batch = 0; batch < 20; batch++) await stolen.write('pki/issue-many/web', { requests });
  const batch = await stolen.obtainToken('auth/token/create-orphan', { type: 'batch' });
  const derivations: readonly ((client: TestClient) => Promise<TestClient>)[] = [
    (client) => client.obtainToken('auth/token/create-orphan'),
    async (client) => client.obtainToken('auth/spiffe/login', { jwt: await mintJwt(client, 'orders') }),
    async (client) =>
      client.obtainToken('auth/approle/login', await issueSecretId(client.with({ token: batch.token }), 'jobs')),
  ];
  const derived: TestClient[] = [];
  const thieves = Promise.allSettled(
    cluster.nodes.flatMap((node) =>
      derivations.map(async (derive) => {
        for (let client = stolen.with({ node }); ; derived.push(client)) client = await derive(client);
      }),
    ),
  );
  await waitUntil(() => derived.length > 50, 'derived tokens');
  await startContainment(root, 'web-1');
  await waitUntil(
    async () => (await root.status('GET', 'pki/certs/revoked?list=true&limit=1')) === 200,
    'the first revocation',
  );
  await leader.process.kill();
  await thieves;
  const successor = await cluster.waitForLeader();
  for (const node of followers) await node.waitUntilServing();
  const status = await waitForScan(root, 'web-1');
  // The killed node may have served reads that it did not record, unless its periodic flush came between the block and
  // its death.
  const { gaps } = (await root.read<Report>('sys/access/path?path=pki/issue-many/web')).evidence;
  expect(gaps).not.toEqual([]);
  const mayLackUses = gaps.some(({ start }) => Date.parse(start) <= Date.parse(status.containment.contained_time));
  if (mayLackUses) expect(status.gaps).not.toEqual([]);
  const { ending } = await root.write<ContainmentPreview>('sys/containment/contain', {
    principal: 'web-1',
    dry_run: true,
  });
  expect(ending.total).toBe(0);
  expect(await root.read('pki/certs/revoked?list=true', 'data.keys')).toHaveLength(2000);
  for (const node of followers)
    for (const client of derived) expect(await hasValidToken(client.with({ node }))).toBe(false);
  await root.with({ node: successor }).write('sys/storage/raft/snapshot', snapshot);
  await leader.start();
  for (const node of cluster.nodes)
    expect(await Promise.all([stolen, batch, other].map((client) => hasValidToken(client.with({ node }))))).toEqual([
      false,
      false,
      true,
    ]);
});
