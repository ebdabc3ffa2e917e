import type { Client } from '@lockstep/client/client';
import { createAppRole, logInWithAppRole } from './login-grants.ts';
import { requestOrThrow } from './request-or-throw.ts';
import { buildSecretReadProbe, writePolicy } from './token-grants.ts';
import type { RevocableAccess, RevocationTestCases } from './access-probe.ts';

/** Revocation test cases in which an entity can read the test secret only through group membership. */
export const identityRevocationCases: RevocationTestCases = {
  'group left': async (client, name) =>
    await createGroupGrant(client, name, (group) => ['write', group, { member_entity_ids: [] }]),
  'group tightened': async (client, name) =>
    await createGroupGrant(client, name, (group) => ['write', group, { policies: [] }]),
  'entity disabled': async (client, name) =>
    await createGroupGrant(client, name, (_, entity) => ['write', entity, { disabled: true }]),
};

async function createGroupGrant(
  client: Client,
  name: string,
  buildRevocation: (group: string, entity: string) => Parameters<typeof requestOrThrow>[1],
): Promise<RevocableAccess> {
  await writePolicy(client, name);
  const login = await createAppRole(client, name, { token_policies: 'default' });
  const { token, entityId } = await logInWithAppRole(client, login);
  const group = `identity/group/name/${name}`;
  await requestOrThrow(client, ['write', group, { policies: [name], member_entity_ids: [entityId] }]);
  return {
    probe: buildSecretReadProbe(token),
    revoke: (admin) => requestOrThrow(admin, buildRevocation(group, `identity/entity/id/${entityId}`)),
  };
}
