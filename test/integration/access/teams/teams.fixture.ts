import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import { newestFactVersion } from '@lockstep/contract/fact-version';
import { NamespaceId } from '@lockstep/contract/ids';
import { getNamespaceMounts } from '@lockstep/storage/mounts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { createKvTenant, logInNewUser } from '../../../support/tenants.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { prepareNamespace } from '../../workloads/services/team.fixture.ts';

export interface Shop {
  readonly admin: TestClient;
  readonly lead: TestClient;
  readonly member: TestClient;
  /** Creates a user who belongs to one of a team's groups, and logs in. */
  readonly addPerson: (name: string, group: string, policies?: readonly string[]) => Promise<TestClient>;
}

/** Creates a namespace with the mounts that services need, and the team `shop` with the lead ann and the member mia. */
export async function createShop(node: TestNode, namespace: string): Promise<Shop> {
  const admin = await createKvTenant(node.client, namespace);
  await prepareNamespace(admin);
  await admin.write('sys/teams/shop', {});
  const addPerson: Shop['addPerson'] = async (name, group, policies = []) => {
    const { session, entityId } = await logInNewUser(admin, name, policies);
    await changeMembers(node, admin, group, { added: [entityId] });
    return session;
  };
  return {
    admin,
    lead: await addPerson('ann', 'shop-leads'),
    member: await addPerson('mia', 'shop-members'),
    addPerson,
  };
}

/** Records a change of a group's members directly, so that a test does not depend on the routes for people. */
export async function changeMembers(
  node: TestNode,
  admin: TestClient,
  group: string,
  { added = [], removed = [] }: { readonly added?: readonly string[]; readonly removed?: readonly string[] },
): Promise<void> {
  const stored = await admin.read(`identity/group/name/${group}`);
  const mount = getNamespaceMounts(NamespaceId(String(getAt(stored, 'namespace_id')))).identity;
  const fact = identityFacts.encode({ type: 'membersChanged', groupId: String(getAt(stored, 'id')), added, removed });
  await node.runtime.recordFacts({ facts: [{ mount, factVersion: newestFactVersion, fact }], expects: [] });
}

export const readEntityId = async (session: TestClient): Promise<string> =>
  String(await session.read('auth/token/lookup-self', 'data.entity_id'));

/** Requests temporary access to production, and approves it. Returns the request's ID. */
export async function grantAccess({ lead, member }: Pick<Shop, 'lead' | 'member'>): Promise<string> {
  const id = String(
    await member.write('sys/access-requests', { group: 'shop-production', reason: 'Repair' }, 'data.id'),
  );
  await lead.write(`sys/access-requests/${id}/approve`, {});
  return id;
}

export const defaultEnvironments = { dev: { open: true }, staging: { open: true }, production: {} } as const;

/** Writes the team `shop` with its default environments and `changes`, and returns the status and the body. */
export async function setEnvironments(session: TestClient, changes: object): Promise<string> {
  const body = { environments: { ...defaultEnvironments, ...changes } };
  const { status, text } = await session.call('POST', 'sys/teams/shop', { body });
  return `${status} ${text}`;
}
