// The records that services and hosts create end with their owner, or after a retention period.
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { createShopTenant, job, listServiceObjects, logInAsHost, logInAsJob, logInOnHost } from './team.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());

const path = 'sys/services/shop-orders';
const createShop = (name: string) => createShopTenant(node.client, name);

test("a service's deletion removes the entities of its current and former places", async () => {
  const { admin, team } = await createShop('entities');
  const readEntityId = (session: TestClient) => session.read('auth/token/lookup-self', 'data.entity_id');
  await team.write(path, { owner: 'shop', runs_on: { hosts: 'web' } });
  const former = await readEntityId(await logInOnHost(await logInAsHost(admin, 'web'), 'web', 'shop-orders'));
  await team.write(path, { owner: 'shop', runs_on: job });
  const current = await readEntityId(await logInAsJob(admin, 'shop-orders'));
  await team.send('DELETE', path);
  for (const id of [former, current]) expect(await admin.status('GET', `identity/entity/id/${String(id)}`)).toBe(404);
});

test("removing a group's last hosts at once deletes its policy and AppRole", async () => {
  const { admin } = await createShop('hosts');
  for (const action of ['invite', 'remove'])
    await Promise.all(['a', 'b', 'c'].map((name) => admin.send('POST', `sys/hosts/groups/web/${action}`, { name })));
  await expect.poll(() => listServiceObjects(admin)).toEqual([]);
});
