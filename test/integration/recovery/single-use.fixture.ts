import { isObject } from '@lockstep/contract/fields';
import { type AdminResponse, type AdminRequest, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import { buildAdmitRequest, generateJoiningNode } from '../../support/joining-node.fixture.ts';

type Admin = Pick<AdminRequest, 'address' | 'caFile' | 'token' | 'headers'>;

/** One unused single-use credential of each kind. */
export type SingleUseCredentials = Readonly<
  Record<'wrappingToken' | 'token' | 'secretId' | 'otp' | 'invitation', string>
>;

export async function enableEngines(admin: Admin): Promise<void> {
  await post(admin, 'sys/auth/approle', { type: 'approle' });
  await post(admin, 'auth/approle/role/web', { role_id: 'web', secret_id_num_uses: 1 });
  await post(admin, 'sys/mounts/ssh', { type: 'ssh' });
  await post(admin, 'ssh/roles/otp', { key_type: 'otp', default_user: 'ann', cidr_list: '127.0.0.0/8' });
}

export async function issueCredentials(admin: Admin): Promise<SingleUseCredentials> {
  const wrapping = { ...admin, headers: { 'X-Vault-Wrap-TTL': '1h' } };
  return {
    token: field(await post(admin, 'auth/token/create', { num_uses: 1 }), 'auth', 'client_token'),
    secretId: field(await post(admin, 'auth/approle/role/web/secret-id', {}), 'data', 'secret_id'),
    otp: field(await post(admin, 'ssh/creds/otp', { ip: '127.0.0.1' }), 'data', 'key'),
    invitation: field(await post(admin, 'sys/cluster/invite', {}), 'data', 'token'),
    wrappingToken: field(await post(wrapping, 'sys/wrapping/wrap', { word: 'plugh' }), 'wrap_info', 'token'),
  };
}

/** Uses each credential once, and returns the kinds that the cluster accepted. */
export async function trySingleUseCredentials(
  admin: Admin,
  credentials: SingleUseCredentials,
): Promise<readonly string[]> {
  const { wrappingToken, token, secretId, otp, invitation } = credentials;
  const responses = {
    wrappingToken: await post(admin, 'sys/wrapping/unwrap', { token: wrappingToken }),
    token: await sendAdminRequest({ ...admin, token, method: 'GET', path: 'auth/token/lookup-self' }),
    secretId: await post(admin, 'auth/approle/login', { role_id: 'web', secret_id: secretId }),
    otp: await post(admin, 'ssh/verify', { otp }),
    invitation: await joinWithInvitation(admin, invitation, 9),
  };
  return Object.entries(responses).flatMap(([kind, { status }]) => (status === 200 ? [kind] : []));
}

/** Uses an invitation to add a learner to the cluster. No process is started for that learner. */
export async function joinWithInvitation(admin: Admin, invitation: string, id: number): Promise<AdminResponse> {
  return await post(admin, 'sys/cluster/admit', buildAdmitRequest(invitation, await generateJoiningNode(id)));
}

async function post(admin: Admin, path: string, body: NonNullable<AdminRequest['body']>): Promise<AdminResponse> {
  return await sendAdminRequest({ ...admin, method: 'POST', path, body });
}

function field({ body, text }: AdminResponse, section: string, name: string): string {
  const fields = body[section];
  const value = isObject(fields) ? fields[name] : undefined;
  if (typeof value !== 'string') throw new Error(`no ${section}.${name} in ${text}`);
  return value;
}
