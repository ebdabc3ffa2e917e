import type { Client } from '@lockstep/client/client';
import { enableRole, logInByRole } from './login-grants.ts';
import { must } from './root.ts';
import { probedBy, writePolicy } from './token-grants.ts';
import type { Grant, GrantsByChange } from './use.ts';

/** Grants in which an entity can read the probe secret only through group membership. */
export const identityGrants: GrantsByChange = {
  'group left': async (client, name) =>
    await member(client, name, (group) => ['write', group, { member_entity_ids: [] }]),
  'group tightened': async (client, name) => await member(client, name, (group) => ['write', group, { policies: [] }]),
  'entity disabled': async (client, name) =>
    await member(client, name, (_, entity) => ['write', entity, { disabled: true }]),
};

async function member(
  client: Client,
  name: string,
  taking: (group: string, entity: string) => Parameters<typeof must>[1],
): Promise<Grant> {
  await writePolicy(client, name);
  const login = await enableRole(client, name, { token_policies: 'default' });
  const { token, entityId } = await logInByRole(client, login);
  const group = `identity/group/name/${name}`;
  await must(client, ['write', group, { policies: [name], member_entity_ids: [entityId] }]);
  return { use: probedBy(token), take: (by) => must(by, taking(group, `identity/entity/id/${entityId}`)) };
}
