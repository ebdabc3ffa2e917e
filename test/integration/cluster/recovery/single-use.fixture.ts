import { buildAdmitRequest, generateJoiningNode } from '../../../support/joining-node.fixture.ts';
import type { TestClient, TestResponse } from '../../../support/test-client.ts';

/** One unused single-use credential of each kind. */
export type SingleUseCredentials = Readonly<
  Record<'wrappingToken' | 'token' | 'secretId' | 'otp' | 'invitation', string>
>;

export async function enableEngines(admin: TestClient): Promise<void> {
  await admin.write('sys/auth/approle', { type: 'approle' });
  await admin.write('auth/approle/role/web', { role_id: 'web', secret_id_num_uses: 1 });
  await admin.write('sys/mounts/ssh', { type: 'ssh' });
  await admin.write('ssh/roles/otp', { key_type: 'otp', default_user: 'ann', cidr_list: '127.0.0.0/8' });
}

export async function issueCredentials(admin: TestClient): Promise<SingleUseCredentials> {
  const wrapping = admin.with({ headers: { 'X-Vault-Wrap-TTL': '1h' } });
  return {
    token: await admin.write('auth/token/create', { num_uses: 1 }, 'auth.client_token'),
    secretId: await admin.write('auth/approle/role/web/secret-id', {}, 'data.secret_id'),
    otp: await admin.write('ssh/creds/otp', { ip: '127.0.0.1' }, 'data.key'),
    invitation: await admin.write('sys/cluster/invite', {}, 'data.token'),
    wrappingToken: await wrapping.write('sys/wrapping/wrap', { word: 'plugh' }, 'wrap_info.token'),
  };
}

/** Uses each credential once, and returns the kinds that the cluster accepted. */
export async function trySingleUseCredentials(
  admin: TestClient,
  credentials: SingleUseCredentials,
): Promise<readonly string[]> {
  const { wrappingToken, token, secretId, otp, invitation } = credentials;
  const responses = {
    wrappingToken: await admin.call('POST', 'sys/wrapping/unwrap', { body: { token: wrappingToken } }),
    token: await admin.call('GET', 'auth/token/lookup-self', { token }),
    secretId: await admin.call('POST', 'auth/approle/login', { body: { role_id: 'web', secret_id: secretId } }),
    otp: await admin.call('POST', 'ssh/verify', { body: { otp } }),
    invitation: await joinWithInvitation(admin, invitation, 9),
  };
  return Object.entries(responses).flatMap(([kind, { status }]) => (status === 200 ? [kind] : []));
}

/** Uses an invitation to add a learner to the cluster. No process is started for that learner. */
export async function joinWithInvitation(admin: TestClient, invitation: string, id: number): Promise<TestResponse> {
  return await admin.call('POST', 'sys/cluster/admit', {
    body: buildAdmitRequest(invitation, await generateJoiningNode(id)),
  });
}
