// Logins to AppRoles whose role ID is their name in lower case. `role` is the role's path: `auth/MOUNT/role/NAME`.
import type { RequestOptions, Response } from './client.ts';
import { allow, anonymous, requireOk, type World } from './world.ts';

type SecretIdFields = { readonly secret_id: string; readonly secret_id_accessor: string };
type SecretId = Response<SecretIdFields> & { readonly use: (roleId?: string) => Promise<Response> };
export type Session = { readonly token: string; readonly entityId: string };

export async function issueSecretId({ call, write }: World, role: string, issuer?: RequestOptions): Promise<SecretId> {
  const [mount, name] = role.toLowerCase().split('/role/');
  const issued = await write<SecretIdFields>(`${role}/secret-id`, {}, issuer);
  const { secret_id } = issued.data;
  return { ...issued, use: (role_id = name) => call('write', `${mount}/login`, { role_id, secret_id }, anonymous) };
}

/** Logs in with a new secret ID. */
export async function logInToRole(world: World, role: string, issuer?: RequestOptions): Promise<Session> {
  const { auth } = requireOk(await (await issueSecretId(world, role, issuer)).use(), role);
  return { token: auth.client_token, entityId: auth.entity_id };
}

/** Creates a role, and logs in. */
export async function createPerson(world: World, role: string, token_policies?: string): Promise<Session> {
  await world.write(role, { role_id: role.split('/').at(-1), token_policies });
  return await logInToRole(world, role);
}

export type LogIn = () => Promise<Response['auth']>;

/** Creates a policy and an AppRole with this name in `auth/people`, and returns a function that logs in. */
export async function createLogin(world: World, name: string, ...paths: readonly string[]): Promise<LogIn> {
  await world.call('write', 'sys/auth/people', { type: 'approle' });
  await world.write(`sys/policies/acl/${name}`, allow(...paths));
  await world.write(`auth/people/role/${name}`, { role_id: name, token_policies: name, token_ttl: '24h' });
  const { use } = await issueSecretId(world, `auth/people/role/${name}`);
  return async () => requireOk(await use()).auth;
}
