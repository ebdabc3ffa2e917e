// The requests whose audit entries are compared.
import { redirectUri, testClient, type TestProvider } from '@lockstep/auth/jwt/provider.fixture';
import type { TestLdapServer } from '@lockstep/auth/ldap/slapd.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import type { DevCa, NodeCertificate } from '@lockstep/dev-cluster/node-certificates';
import { computePasscode } from '../../support/login-mfa.fixture.ts';
import type { FakeJwtIssuer } from '../differential/issuer.ts';
import type { Fields } from '../differential/scenario.ts';
import { jwtRole } from '../differential/scenarios/steps.ts';
import type { AuditedServer, RequestOptions } from './audited-server.ts';

/** The systems that the auth methods rely on. */
export interface IdentityProviders {
  readonly issuer: FakeJwtIssuer;
  readonly oidc: TestProvider;
  readonly ldap: TestLdapServer;
  readonly stsUrl: string;
  readonly ca: DevCa;
  readonly client: NodeCertificate;
}

export const awsUserArn = 'arn:aws:iam::123456789012:user/ann';

const policy = 'path "kv/+/app/*" { capabilities = ["create", "read", "update", "patch", "delete", "list"] }';
const settings = { token_policies: ['app'], token_ttl: '1h' };
const password = { password: 'a password' };

/** Sends the requests of one user, and their usual failures. Returns the user's token. */
export async function sendUserRequests(
  server: AuditedServer,
  headers: RequestOptions['headers'] = {},
): Promise<string> {
  const setUp = (line: string, body?: Fields) => server.send(line, body, { headers });
  await setUp('POST sys/mounts/kv', { type: 'kv', options: { version: '2' } });
  await setUp('POST sys/policies/acl/app', { policy });
  await setUp('POST sys/auth/userpass', { type: 'userpass' });
  await setUp('POST auth/userpass/users/kim', { ...password, ...settings });
  // The references upgrade a new KV mount in the background.
  while ((await setUp('GET kv/config').catch(() => undefined)) === undefined);
  const logIn = (compare: string, body: Fields) =>
    server.send('POST auth/userpass/login/kim', body, { token: '', headers, compare });
  await logIn('wrong password', { password: 'wrong' });
  const token = (await logIn('userpass login', password))('auth.client_token');
  const send = (compare: string, line: string, body?: Fields) => server.send(line, body, { token, headers, compare });
  await send('create', 'POST kv/data/app/db', { data: { password: 'x', ports: [1, 2], on: true } });
  await send('update', 'POST kv/data/app/db', { data: { password: 'y' } });
  await send('read', 'GET kv/data/app/db');
  await send('read with query', 'GET kv/data/app/db?version=1');
  await send('missing secret', 'GET kv/data/app/none');
  await send('list', 'LIST kv/metadata/app/');
  await send('empty list', 'GET kv/metadata/app/none?list=true');
  await send('denied read', 'GET kv/data/other');
  await send('denied create', 'POST kv/data/other', { data: { a: 'b' } });
  await send('bad request', 'POST kv/data/app/db', { data: { a: 'b' }, options: { cas: 9 } });
  await send('delete', 'DELETE kv/data/app/db');
  await send('deleted secret', 'GET kv/data/app/db');
  await send('renewal', 'POST auth/token/renew-self', {});
  return token;
}

/** Sends requests to built-in mounts, with several kinds of token. Call it after {@link sendUserRequests}. */
export async function sendTokenRequests(server: AuditedServer, userToken: string): Promise<void> {
  const read = (compare: string, token: string) => server.send('GET kv/data/app/none', undefined, { token, compare });
  const create = async (compare: string, body: Fields) =>
    (await server.send('POST auth/token/create', { policies: ['app'], ttl: '1h', ...body }, { compare }))(
      'auth.client_token',
    );
  await read('no token', '');
  await read('invalid token', 'hvs.0123456789abcdefghijklmn');
  await read('child token', await create('token creation', { display_name: 'job', meta: { a: 'b' }, num_uses: 5 }));
  await read('batch token', await create('batch token creation', { type: 'batch' }));
  const entityId = (await server.send('GET auth/token/lookup-self', undefined, { token: userToken }))('data.entity_id');
  await server.send(`POST identity/entity/id/${entityId}`, { policies: ['extra'] });
  await read('identity policies', userToken);
  await server.send('POST auth/userpass/login/kim', password, { token: '', compare: 'login with identity policies' });
  await server.send('POST auth/userpass/login/kim', password, { token: userToken, compare: 'login with a token' });
  await server.send('POST sys/policies/acl/other', { policy }, { compare: 'system write' });
  await server.send('POST identity/group/name/ops', {}, { compare: 'identity write' });
  await server.send('POST cubbyhole/note', { a: 'b' }, { token: userToken, compare: 'cubbyhole write' });
  await server.send('GET sys/key-status', undefined, { compare: 'system read' });
  await server.send('GET nowhere/x', undefined, { compare: 'no mount' });
  await server.send('GET kv/nowhere', undefined, { compare: 'no path' });
  await server.send('POST kv/data/app/web', { data: { a: 'b' } });
  const patch = { headers: { 'Content-Type': 'application/merge-patch+json' }, compare: 'patch' };
  await server.send('PATCH kv/data/app/web', { data: { c: 'd' } }, { token: userToken, ...patch });
  await server.send('POST sys/config/auditing/request-headers/x-trace', { hmac: false });
  const headers = { 'X-Trace': 'abc', 'User-Agent': 'test/1', 'X-Correlation-ID': 'c1' };
  await server.send('GET kv/data/app/web', undefined, { token: userToken, headers, compare: 'headers' });
  await server.send('POST auth/token/create', { policies: ['none'], ttl: '1h' }, { compare: 'warning' });
}

export async function sendWrappedRequests(server: AuditedServer, token: string): Promise<void> {
  const headers = { 'X-Vault-Wrap-TTL': '60' };
  const wrapped = await server.send('GET kv/data/app/web', undefined, { token, headers, compare: 'wrapped read' });
  await server.send('POST sys/wrapping/unwrap', {}, { token: wrapped('wrap_info.token'), compare: 'unwrap' });
  await server.send('POST auth/userpass/login/kim', password, { token: '', headers, compare: 'wrapped login' });
}

export async function sendPkiRequests(server: AuditedServer): Promise<void> {
  await server.send('POST sys/mounts/pki', { type: 'pki', config: { audit_non_hmac_request_keys: ['common_name'] } });
  await server.send('POST pki/root/generate/internal', { common_name: 'ca', key_type: 'ec', ttl: '24h' });
  await server.send('POST pki/roles/web', { allow_any_name: true, key_type: 'ec', generate_lease: true, ttl: '1h' });
  await server.send('POST pki/issue/web', { common_name: 'web.example' }, { compare: 'lease' });
  await server.send('GET pki/ca/pem', undefined, { token: '', compare: 'public read' });
}

export async function sendLogins(server: AuditedServer, providers: IdentityProviders): Promise<void> {
  for (const [type, prepare] of Object.entries(preparations)) {
    await server.send(`POST sys/auth/${type}`, { type });
    const { line = `POST auth/${type}/login`, body, options } = await prepare(server, providers);
    const login = await server.send(line, body, { ...options, token: '', compare: `${type} login` });
    const token = login('auth.client_token');
    await server.send('GET kv/data/app/none', undefined, { token, compare: `${type} token` });
  }
}

export async function sendMfaLogin(server: AuditedServer): Promise<void> {
  await server.send('POST auth/userpass/users/max', { ...password, ...settings });
  const entityId = (await server.send('POST auth/userpass/login/max', password, { token: '' }))('auth.entity_id');
  const methodId = (await server.send('POST identity/mfa/method/totp', { issuer: 'test' }))('data.method_id');
  const secret = { method_id: methodId, entity_id: entityId };
  const url = (await server.send('POST identity/mfa/method/totp/admin-generate', secret))('data.url');
  const enforcement = { mfa_method_ids: [methodId], identity_entity_ids: [entityId] };
  await server.send('POST identity/mfa/login-enforcement/all', enforcement);
  const pending = await server.send('POST auth/userpass/login/max', password, { token: '', compare: 'MFA login' });
  const validation = {
    mfa_request_id: pending('auth.mfa_requirement.mfa_request_id'),
    mfa_payload: { [methodId]: [computePasscode(url)] },
  };
  await server.send('POST sys/mfa/validate', validation, { token: '', compare: 'MFA validation' });
}

interface Login {
  readonly line?: string;
  readonly body?: Fields;
  readonly options?: RequestOptions;
}

/** For each auth method besides userpass, configures its mount and returns a login that succeeds. */
const preparations: {
  readonly [type: string]: (server: AuditedServer, providers: IdentityProviders) => Promise<Login>;
} = {
  approle: async (server) => {
    await server.send('POST auth/approle/role/web', { ...settings, role_id: 'web-id' });
    const issued = await server.send('POST auth/approle/role/web/secret-id', { metadata: '{"host":"a"}' });
    return { body: { role_id: 'web-id', secret_id: issued('data.secret_id') } };
  },
  jwt: async (server, { issuer: { variables } }) => {
    await server.send('POST auth/jwt/config', {
      jwt_validation_pubkeys: [variables.get('keyA')],
      jwt_supported_algs: ['ES256'],
    });
    await server.send('POST auth/jwt/role/web', { ...jwtRole, ...settings, claim_mappings: { iss: 'origin' } });
    return { body: { role: 'web', jwt: variables.get('jwtInOps') } };
  },
  oidc: async (server, { oidc }) => {
    await server.send('POST auth/oidc/config', {
      oidc_discovery_url: oidc.url,
      oidc_discovery_ca_pem: certificate,
      oidc_client_id: testClient.id,
      oidc_client_secret: testClient.secret,
    });
    await server.send('POST auth/oidc/role/web', {
      user_claim: 'sub',
      allowed_redirect_uris: [redirectUri],
      ...settings,
    });
    const started = await server.send('POST auth/oidc/oidc/auth_url', { role: 'web', redirect_uri: redirectUri });
    const { searchParams } = await oidc.browse(started('data.auth_url'));
    return { line: `GET auth/oidc/oidc/callback?code=${searchParams.get('code')}&state=${searchParams.get('state')}` };
  },
  kubernetes: async (server, { issuer: { variables } }) => {
    await server.send('POST auth/kubernetes/config', {
      kubernetes_host: variables.get('issuerUrl'),
      kubernetes_ca_cert: variables.get('issuerCa'),
      disable_local_ca_jwt: true,
    });
    const bounds = { bound_service_account_names: ['web'], bound_service_account_namespaces: ['shop'] };
    await server.send('POST auth/kubernetes/role/web', { ...bounds, ...settings, audience: 'lockstep' });
    return { body: { role: 'web', jwt: variables.get('podJwt') } };
  },
  ldap: async (server, { ldap }) => {
    const users = { userdn: 'ou=people,dc=example,dc=com', userattr: 'uid', groupdn: 'ou=groups,dc=example,dc=com' };
    await server.send('POST auth/ldap/config', { url: ldap.url, ...ldap.admin, ...users, ...settings });
    return { line: 'POST auth/ldap/login/ann', body: { password: 'ann-password' } };
  },
  cert: async (server, { ca, client }) => {
    await server.send('POST auth/cert/certs/web', { certificate: ca.certificatePem, ...settings });
    return { body: { name: 'web' }, options: { certificate: client } };
  },
  aws: async (server, { stsUrl }) => {
    await server.send('POST auth/aws/config/client', { sts_endpoint: stsUrl, sts_region: 'us-east-1' });
    const bounds = { auth_type: 'iam', bound_iam_principal_arn: awsUserArn, resolve_aws_unique_ids: false };
    await server.send('POST auth/aws/role/web', { ...bounds, ...settings });
    const authorization =
      'AWS4-HMAC-SHA256 Credential=A/20260101/us-east-1/sts/aws4_request, SignedHeaders=host, Signature=00';
    return {
      body: {
        role: 'web',
        iam_http_request_method: 'POST',
        iam_request_url: btoa('https://sts.amazonaws.com/'),
        iam_request_body: btoa('Action=GetCallerIdentity&Version=2011-06-15'),
        iam_request_headers: btoa(JSON.stringify({ Authorization: [authorization] })),
      },
    };
  },
};
