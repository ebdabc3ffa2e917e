import type { Client, JsonObject } from '@lockstep/client/client';
import { PodTokenSigner } from '../pod-tokens.ts';
import { requestOrThrow } from './request-or-throw.ts';
import { buildSecretReadProbe, writePolicy } from './token-grants.ts';
import type { RevocationTestCases, AccessProbe } from './access-probe.ts';
import { requireStringField } from '../../support/require-string-field.ts';

/** Revocation test cases for login credentials and the tokens issued for them. */
export const loginRevocationCases: RevocationTestCases = {
  'role bound to another network': async (client, name) => {
    const login = await createAppRole(client, name);
    const narrower = { secret_id_bound_cidrs: '10.0.0.0/8' };
    return {
      probe: buildAppRoleProbe(login),
      revoke: (admin) => requestOrThrow(admin, ['write', `auth/approle/role/${name}`, narrower]),
    };
  },
  'secret id destroyed': async (client, name) => {
    const login = await createAppRole(client, name);
    const { secret_id } = login;
    return {
      probe: buildAppRoleProbe(login),
      revoke: (admin) => requestOrThrow(admin, ['write', `auth/approle/role/${name}/secret-id/destroy`, { secret_id }]),
    };
  },
  'logins of a path revoked': async (client, name) => {
    await writePolicy(client, name);
    const { path, data } = await createUser(client, name);
    const { auth = {} } = await requestOrThrow(client, ['write', path, data], '');
    return {
      probe: buildSecretReadProbe(requireStringField(auth, 'client_token')),
      revoke: (admin) => requestOrThrow(admin, ['write', `sys/leases/revoke-prefix/${path}`, {}]),
    };
  },
  'password changed': async (client, name) => {
    const probe = await createUser(client, name);
    const other = { password: 'the second' };
    return {
      probe,
      revoke: (admin) => requestOrThrow(admin, ['write', `auth/userpass/users/${name}/password`, other]),
    };
  },
  'Kubernetes role deleted': async (client, name) => {
    const role = await enableKubernetesAuth(client, name);
    return { probe: role.probe, revoke: (admin) => requestOrThrow(admin, ['delete', role.path]) };
  },
  'Kubernetes role for another account': async (client, name) => {
    const role = await enableKubernetesAuth(client, name);
    const other = { bound_service_account_names: 'other' };
    return { probe: role.probe, revoke: (admin) => requestOrThrow(admin, ['write', role.path, other]) };
  },
  'method disabled': async (client, name) => {
    await writePolicy(client, name);
    const { probe } = await enableKubernetesAuth(client, name);
    const { auth = {} } = await requestOrThrow(client, ['write', probe.path, probe.data], '');
    return {
      probe: buildSecretReadProbe(requireStringField(auth, 'client_token')),
      revoke: (admin) => requestOrThrow(admin, ['delete', `sys/auth/${name}`]),
    };
  },
};

const denialCodes = ['invalid-input', 'denied'];

/** Credentials for an AppRole login. */
export interface AppRoleCredentials extends JsonObject {
  readonly role_id: string;
  readonly secret_id: string;
}

export async function createAppRole(client: Client, name: string, role: JsonObject = {}): Promise<AppRoleCredentials> {
  await requestOrThrow(client, ['write', `auth/approle/role/${name}`, { role_id: name, ...role }]);
  const { data } = await requestOrThrow(client, ['write', `auth/approle/role/${name}/secret-id`, {}]);
  return { role_id: name, secret_id: requireStringField(data, 'secret_id') };
}

export async function logInWithAppRole(
  client: Client,
  login: AppRoleCredentials,
): Promise<{ readonly token: string; readonly entityId: string }> {
  const { auth = {} } = await requestOrThrow(client, ['write', 'auth/approle/login', login], '');
  return { token: requireStringField(auth, 'client_token'), entityId: requireStringField(auth, 'entity_id') };
}

async function createUser(client: Client, name: string): Promise<AccessProbe> {
  const password = 'the first';
  await requestOrThrow(client, ['write', `auth/userpass/users/${name}`, { password, token_policies: name }]);
  return { operation: 'write', path: `auth/userpass/login/${name}`, data: { password }, token: '', denialCodes };
}

function buildAppRoleProbe(login: AppRoleCredentials): AccessProbe {
  return { operation: 'write', path: 'auth/approle/login', data: login, token: '', denialCodes };
}

/** Mounts a Kubernetes auth method at `name` that trusts a newly generated signing key. */
async function enableKubernetesAuth(
  client: Client,
  name: string,
): Promise<{ readonly path: string; readonly probe: AccessProbe }> {
  const pods = new PodTokenSigner();
  const path = `auth/${name}/role/web`;
  await requestOrThrow(client, ['write', `sys/auth/${name}`, { type: 'kubernetes' }]);
  await requestOrThrow(client, ['write', `auth/${name}/config`, { ...pods.config, verify_locally: true }]);
  const bound = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
  await requestOrThrow(client, ['write', path, { ...bound, audience: pods.audience, token_policies: name }]);
  const data = { role: 'web', jwt: pods.signToken('web') };
  return { path, probe: { operation: 'write', path: `auth/${name}/login`, data, token: '', denialCodes } };
}
