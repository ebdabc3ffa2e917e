// Fills the auth methods of a source Vault.
import assert from 'node:assert/strict';
import { STSClient } from '@aws-sdk/client-sts';
import { signAwsLogin } from '@lockstep/client';
import { TestCertificate } from '@lockstep/auth/cert/test-certificate.fixture';
import { redirectUri, testClient, type TestProvider } from '@lockstep/auth/jwt/provider.fixture';
import type { FakeApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import type { TestLdapServer } from '@lockstep/auth/ldap/slapd.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { type AwsAccounts, homeAccount } from '../aws-accounts.fixture.ts';
import { computePasscode } from '../login-mfa.fixture.ts';
import type { MountScenario, ResponseFields, VaultApi } from './mount-scenario.fixture.ts';

/** @param roleName - `web` in any case. Vault stores it in lower case. */
export async function fillAppRole(source: VaultApi, roleName = 'Web'): Promise<MountScenario> {
  await source.mount('auth/approle', 'approle');
  const role = `auth/approle/role/${roleName}`;
  await source.write(role, { token_ttl: '1h' });
  const role_id = (await source.read(`${role}/role-id`)).text('role_id');
  const generate = (api: VaultApi, fields = {}): Promise<ResponseFields> => api.write(`${role}/secret-id`, fields);
  const logIn = (api: VaultApi, secretId: ResponseFields): Promise<ResponseFields> =>
    api.write('auth/approle/login', { role_id, secret_id: secretId.text('secret_id') });
  const lookUp = async (api: VaultApi, secretId: ResponseFields) =>
    (await api.write(`${role}/secret-id/lookup`, { secret_id: secretId.text('secret_id') })).all;
  const unlimited = await generate(source, { ttl: '2h', metadata: '{"team":"shop"}', cidr_list: '127.0.0.0/8' });
  const expiry = Date.parse(String((await lookUp(source, unlimited))['expiration_time']));
  let remainingUses = 100_000;
  const counted = await generate(source, { num_uses: remainingUses });
  const spent: ResponseFields[] = [];
  let unspent = await generate(source, { num_uses: 1 });
  let doomed = await generate(source);
  const work = async (api: VaultApi): Promise<void> => {
    await logIn(api, counted);
    remainingUses -= 1;
    await logIn(api, unspent);
    await api.write(`${role}/secret-id/destroy`, { secret_id: doomed.text('secret_id') });
    spent.push(unspent, doomed);
    unspent = await generate(api, { num_uses: 1 });
    doomed = await generate(api);
  };
  await work(source);
  const verify = async (api: VaultApi): Promise<void> => {
    assert.deepEqual((await logIn(api, unlimited)).all['metadata'], { team: 'shop', role_name: 'web' });
    const { expiration_time, cidr_list } = await lookUp(api, unlimited);
    assert.deepEqual([Date.parse(String(expiration_time)), cidr_list], [expiry, ['127.0.0.0/8']]);
    assert.equal((await lookUp(api, counted))['secret_id_num_uses'], remainingUses);
    await logIn(api, unspent);
    for (const secretId of [...spent, unspent]) await assert.rejects(logIn(api, secretId), /invalid role or secret ID/);
  };
  return { path: 'auth/approle', work, verify };
}

export async function fillUserpass(source: VaultApi): Promise<MountScenario> {
  await source.mount('auth/userpass', 'userpass');
  await source.write('auth/userpass/users/ann', { password: 'ann-password', token_ttl: 600 });
  let changes = 0;
  await source.write('auth/userpass/users/bob', { password: 'bob-0' });
  const logIn = (api: VaultApi, name: string, password: string) =>
    api.write(`auth/userpass/login/${name}`, { password });
  return {
    path: 'auth/userpass',
    work: async (api) => {
      await api.write('auth/userpass/users/bob/password', { password: `bob-${++changes}` });
    },
    verify: async (api) => {
      // The first login replaces the hash.
      for (const _ of [1, 2]) assert.equal((await logIn(api, 'ann', 'ann-password')).all['lease_duration'], 600);
      await logIn(api, 'bob', `bob-${changes}`);
      await assert.rejects(logIn(api, 'bob', `bob-${changes - 1}`), /invalid username or password/);
    },
  };
}

/**
 * Fills a userpass mount that requires a TOTP code. One user's secret is destroyed, which leaves its key in storage.
 */
export async function fillLoginMfa(source: VaultApi): Promise<MountScenario> {
  await source.mount('auth/staff', 'userpass');
  const mount_accessor = (await source.read('sys/auth/staff')).text('accessor');
  const method = { issuer: 'shop', algorithm: 'SHA256', digits: 8 };
  const method_id = (await source.write('identity/mfa/method/totp', method)).text('method_id');
  const enroll = async (name: string): Promise<{ readonly url: string; readonly entity_id: string }> => {
    await source.write(`auth/staff/users/${name}`, { password: 'password' });
    const entity_id = (await source.write('identity/entity', { name })).text('id');
    await source.write('identity/entity-alias', { name, mount_accessor, canonical_id: entity_id });
    const generated = await source.write('identity/mfa/method/totp/admin-generate', { method_id, entity_id });
    return { url: generated.text('url'), entity_id };
  };
  const carl = await enroll('carl');
  const dora = await enroll('dora');
  // Existing secrets keep the settings with which they were generated.
  await source.write(`identity/mfa/method/totp/${method_id}`, { issuer: 'shop', algorithm: 'SHA1', digits: 6 });
  await source.write('identity/mfa/method/totp/admin-destroy', { method_id, entity_id: dora.entity_id });
  const enforcement = { mfa_method_ids: [method_id], auth_method_accessors: [mount_accessor] };
  await source.write('identity/mfa/login-enforcement/staff', enforcement);
  const logIn = async (api: VaultApi, name: string, url: string): Promise<string> => {
    const { all } = await api.write(`auth/staff/login/${name}`, { password: 'password' });
    assert.equal(all['client_token'], '');
    const { mfa_request_id } = Object(all['mfa_requirement']);
    const body = { mfa_request_id, mfa_payload: { [method_id]: [computePasscode(url)] } };
    return (await api.write('sys/mfa/validate', body)).text('client_token');
  };
  const verify = async (api: VaultApi): Promise<void> => {
    assert.notEqual(await logIn(api, 'carl', carl.url), '');
    await assert.rejects(logIn(api, 'dora', dora.url), /: 40[03] /);
  };
  return { path: 'auth/staff', verify };
}

export async function fillLdap(source: VaultApi, ldap: TestLdapServer): Promise<MountScenario> {
  await source.mount('auth/ldap', 'ldap');
  const base = 'dc=example,dc=com';
  const search = { userdn: `ou=people,${base}`, userattr: 'uid', groupdn: `ou=groups,${base}` };
  await source.write('auth/ldap/config', { url: ldap.url, ...ldap.admin, ...search });
  await source.write('sys/policies/acl/ops', { policy: 'path "kv/*" { capabilities = ["read"] }' });
  const group = await source.write('identity/group', { name: 'ops', type: 'external', policies: 'ops' });
  const mount_accessor = (await source.read('sys/auth/ldap')).text('accessor');
  await source.write('identity/group-alias', { name: 'Ops', mount_accessor, canonical_id: group.text('id') });
  const verify = async (api: VaultApi): Promise<void> => {
    const auth = await api.write('auth/ldap/login/ann', { password: 'ann-password' });
    assert.deepEqual(auth.all['identity_policies'], ['ops']);
  };
  await verify(source);
  return { path: 'auth/ldap', verify };
}

export async function fillOidc(source: VaultApi, provider: TestProvider): Promise<MountScenario> {
  await source.mount('auth/oidc', 'oidc');
  await source.write('auth/oidc/config', {
    oidc_discovery_url: provider.url,
    oidc_discovery_ca_pem: certificate,
    oidc_client_id: testClient.id,
    oidc_client_secret: testClient.secret,
  });
  await source.write('auth/oidc/role/people', { user_claim: 'sub', allowed_redirect_uris: redirectUri });
  const verify = async (api: VaultApi): Promise<void> => {
    const started = await api.write('auth/oidc/oidc/auth_url', { role: 'people', redirect_uri: redirectUri });
    const { search } = await provider.browse(started.text('auth_url'));
    (await api.read(`auth/oidc/oidc/callback${search}`)).text('client_token');
  };
  return { path: 'auth/oidc', verify };
}

export async function fillKubernetes(source: VaultApi, server: FakeApiServer): Promise<MountScenario> {
  await source.mount('auth/kubernetes', 'kubernetes');
  await source.write('auth/kubernetes/config', {
    kubernetes_host: server.url,
    kubernetes_ca_cert: certificate,
    disable_local_ca_jwt: true,
    token_reviewer_jwt: await server.accounts.token('kube-system/reviewer'),
  });
  const role = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
  await source.write('auth/kubernetes/role/web', role);
  const verify = async (api: VaultApi): Promise<void> => {
    await api.write('auth/kubernetes/login', { role: 'web', jwt: await server.accounts.token('shop/web') });
  };
  return { path: 'auth/kubernetes', verify };
}

export async function fillAws(source: VaultApi, aws: AwsAccounts): Promise<MountScenario> {
  await source.mount('auth/aws', 'aws');
  await source.write('auth/aws/config/client', aws.clientConfig);
  await source.write('auth/aws/config/identity', { iam_alias: 'unique_id' });
  // A wildcard makes each login look up the caller's path, with the secret key.
  await source.write('auth/aws/role/shop', { bound_iam_principal_arn: `${homeAccount}:role/shop/*` });
  const verify = async (api: VaultApi): Promise<void> => {
    const sts = new STSClient({ region: 'us-east-1', credentials: aws.homeWeb });
    await api.write('auth/aws/login', { ...(await signAwsLogin(sts, { role: 'shop' })) });
  };
  return { path: 'auth/aws', verify };
}

/** Checks only the configuration, because the test clusters have no TLS listener. */
export async function fillCert(source: VaultApi): Promise<MountScenario> {
  await source.mount('auth/cert', 'cert');
  const root = await TestCertificate.root('root', Date.now());
  const crl = await root.crl([await root.issue({ commonName: 'stolen' })], Date.now() + 3_600_000);
  await source.write('auth/cert/config', { enable_identity_alias_metadata: true });
  await source.write('auth/cert/certs/web', { certificate: root.pem });
  await source.write('auth/cert/crls/own', { crl });
  const read = async (api: VaultApi): Promise<readonly unknown[]> => [
    (await api.read('auth/cert/certs/web')).text('certificate').trim(),
    (await api.read('auth/cert/crls/own')).all['serials'],
  ];
  const expected = await read(source);
  return { path: 'auth/cert', verify: async (api) => assert.deepEqual(await read(api), expected) };
}
