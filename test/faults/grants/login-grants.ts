import type { Client, JsonObject } from '@lockstep/client/client';
import { PodTokens } from '../pod-tokens.ts';
import { must } from './root.ts';
import { probedBy, writePolicy } from './token-grants.ts';
import type { GrantsByChange, Use } from './use.ts';
import { textIn } from '../../support/text-in.ts';

/** Grants for login credentials and the tokens they produce. Roles and users are named after the grant. */
export const loginGrants: GrantsByChange = {
  'role bound to another network': async (client, name) => {
    const login = await enableRole(client, name);
    const narrower = { secret_id_bound_cidrs: '10.0.0.0/8' };
    return { use: byRole(login), take: (by) => must(by, ['write', `auth/approle/role/${name}`, narrower]) };
  },
  'secret id destroyed': async (client, name) => {
    const login = await enableRole(client, name);
    const { secret_id } = login;
    return {
      use: byRole(login),
      take: (by) => must(by, ['write', `auth/approle/role/${name}/secret-id/destroy`, { secret_id }]),
    };
  },
  'logins of a path revoked': async (client, name) => {
    await writePolicy(client, name);
    const { path, data } = await addPerson(client, name);
    const { auth = {} } = await must(client, ['write', path, data], '');
    return {
      use: probedBy(textIn(auth, 'client_token')),
      take: (by) => must(by, ['write', `sys/leases/revoke-prefix/${path}`, {}]),
    };
  },
  'password changed': async (client, name) => {
    const use = await addPerson(client, name);
    const other = { password: 'the second' };
    return { use, take: (by) => must(by, ['write', `auth/userpass/users/${name}/password`, other]) };
  },
  'Kubernetes role deleted': async (client, name) => {
    const role = await enablePods(client, name);
    return { use: role.use, take: (by) => must(by, ['delete', role.path]) };
  },
  'Kubernetes role for another account': async (client, name) => {
    const role = await enablePods(client, name);
    const other = { bound_service_account_names: 'other' };
    return { use: role.use, take: (by) => must(by, ['write', role.path, other]) };
  },
  'method disabled': async (client, name) => {
    await writePolicy(client, name);
    const { use } = await enablePods(client, name);
    const { auth = {} } = await must(client, ['write', use.path, use.data], '');
    return { use: probedBy(textIn(auth, 'client_token')), take: (by) => must(by, ['delete', `sys/auth/${name}`]) };
  },
};

const refusals = ['invalid-input', 'denied'];

/** Credentials for an AppRole login. */
export interface RoleLogin extends JsonObject {
  readonly role_id: string;
  readonly secret_id: string;
}

export async function enableRole(client: Client, name: string, role: JsonObject = {}): Promise<RoleLogin> {
  await must(client, ['write', `auth/approle/role/${name}`, { role_id: name, ...role }]);
  const { data } = await must(client, ['write', `auth/approle/role/${name}/secret-id`, {}]);
  return { role_id: name, secret_id: textIn(data, 'secret_id') };
}

export async function logInByRole(
  client: Client,
  login: RoleLogin,
): Promise<{ readonly token: string; readonly entityId: string }> {
  const { auth = {} } = await must(client, ['write', 'auth/approle/login', login], '');
  return { token: textIn(auth, 'client_token'), entityId: textIn(auth, 'entity_id') };
}

async function addPerson(client: Client, name: string): Promise<Use> {
  const password = 'the first';
  await must(client, ['write', `auth/userpass/users/${name}`, { password, token_policies: name }]);
  return { operation: 'write', path: `auth/userpass/login/${name}`, data: { password }, token: '', refusals };
}

function byRole(login: RoleLogin): Use {
  return { operation: 'write', path: 'auth/approle/login', data: login, token: '', refusals };
}

/** Mounts a Kubernetes auth method at `name` that trusts a newly generated signing key. */
async function enablePods(client: Client, name: string): Promise<{ readonly path: string; readonly use: Use }> {
  const pods = new PodTokens();
  const path = `auth/${name}/role/web`;
  await must(client, ['write', `sys/auth/${name}`, { type: 'kubernetes' }]);
  await must(client, ['write', `auth/${name}/config`, { ...pods.config, verify_locally: true }]);
  const bound = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
  await must(client, ['write', path, { ...bound, audience: pods.audience, token_policies: name }]);
  const data = { role: 'web', jwt: pods.tokenOf('web') };
  return { path, use: { operation: 'write', path: `auth/${name}/login`, data, token: '', refusals } };
}
