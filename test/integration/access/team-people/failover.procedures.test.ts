import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import { waitUntil } from '../../../support/wait.ts';
import { prepareNamespace } from '../../workloads/services/team.fixture.ts';
import { hire, writeLeasingRole } from './people.fixture.ts';

test("a removal revokes the leases and certificates although the leader crashes at once, and although she keeps the role's path", async () => {
  await using cluster = await TestCluster.start({ nodes: 3 });
  const leader = await cluster.waitForLeader();
  const follower = cluster.nodes.find((node) => node !== leader) ?? expect.unreachable();
  const admin = await createKvTenant(follower.client, 'failover');
  await prepareNamespace(admin);
  await admin.write('sys/teams/shop', {});
  const lead = await hire(admin, 'ann', { lead: true });
  await writeLeasingRole(admin, 'shop-dev');
  // With her own policy, no later check of the leases' sources would end them.
  const { session: lee } = await logInNewUser(admin, 'lee', ['admin']);
  await lead.write('sys/teams/shop/people/add', { name: 'lee' });
  await Promise.all(Array.from({ length: 100 }, () => lee.write('pki/issue/shop-dev', { common_name: 'a' })));
  await admin.write('pki/roles/shop-staging', { allow_any_name: true, key_type: 'ec', ttl: '1h' });
  for (let round = 0; round < 10; round++)
    await Promise.all(Array.from({ length: 50 }, () => lee.write('pki/issue/shop-staging', { common_name: 'a' })));
  expect(await lead.write('sys/teams/shop/people/remove', { name: 'lee' })).toMatchObject({ revoked_leases: 100 });
  await leader.process.kill();
  await cluster.waitForLeader();
  await follower.waitUntilServing();
  const hasLeases = async () => (await admin.status('LIST', 'sys/leases/lookup/pki/issue/shop-dev')) !== 404;
  await waitUntil(async () => !(await hasLeases()), 'the revocations');
  await expect
    .poll(() => admin.read('pki/certs/revoked?list=true', 'data.keys'), { timeout: 20_000 })
    .toHaveLength(600);
});
