import { createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { prepareNamespace } from '../../workloads/services/team.fixture.ts';

export interface Shop {
  readonly admin: TestClient;
  readonly lead: TestClient;
  readonly member: TestClient;
}

/** Creates a namespace with the mounts that services need, and the team `shop` with the lead ann and the member mia. */
export async function createShop(root: TestClient, namespace: string): Promise<Shop> {
  const admin = await createKvTenant(root, namespace);
  await prepareNamespace(admin);
  await admin.write('sys/teams/shop', {});
  return {
    admin,
    lead: await addPerson(admin, 'ann', 'shop-leads'),
    member: await addPerson(admin, 'mia', 'shop-members'),
  };
}

/** Creates a user who belongs to one of a team's groups, and logs in. */
export async function addPerson(
  admin: TestClient,
  name: string,
  group: string,
  policies: readonly string[] = [],
): Promise<TestClient> {
  const { session, entityId } = await logInNewUser(admin, name, policies);
  await admin.write(`identity/group/name/${group}`, { member_entity_ids: [entityId] });
  return session;
}
