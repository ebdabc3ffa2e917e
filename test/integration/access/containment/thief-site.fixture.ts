// The cluster that the thief attacks: every secrets engine and auth method, and the systems that verify their
// credentials.
import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { request } from 'node:https';
import { text as readText } from 'node:stream/consumers';
import { startProvider, testClient, type TestProvider } from '@lockstep/auth/jwt/provider.fixture';
import { type FakeApiServer, startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { startLdapServer, type TestLdapServer } from '@lockstep/auth/ldap/slapd.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { acmeMountUrl, TestDnsServer } from '@lockstep/engine-pki/acme/acme-client.fixture';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { type AwsAccounts, homeAccount, startAwsAccounts } from '../../../support/aws-accounts.fixture.ts';
import { TestCluster, type TestClusterOptions } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import { mountEveryEngine } from '../../../support/mount-types.fixture.ts';

export interface Site {
  readonly cluster: TestCluster;
  /** The node that receives all requests. */
  node: TestNode;
  readonly database: PostgresqlTestServer;
  readonly kubernetes: FakeApiServer;
  readonly ldap: TestLdapServer;
  readonly aws: AwsAccounts;
  readonly provider: TestProvider;
  readonly dns: TestDnsServer;
}

/** A request without `body` is a read. `cert` and `key` are a TLS client's, in PEM. */
export interface SiteRequest {
  readonly path: string;
  readonly body?: JsonFields | undefined;
  readonly token?: string;
  readonly headers?: { readonly [name: string]: string };
  readonly cert?: string;
  readonly key?: string;
}

/** The server responded with status 400 or 403. */
export class RefusedError extends Error {}

export const hostPolicy =
  'path "*" { capabilities = ["create", "read", "update", "list", "subscribe", "sudo"] subscribe_event_types = ["*"] }';
export const grant: JsonFields = { token_policies: 'hosts' };
export const people = 'ou=people,dc=example,dc=com';
/** The provider has only one user, so each host's OIDC roles take the user's name from another claim. */
const claims = { 'web-1': 'web-1', 'web-2': 'web-2', email: 'ann@example.com' };

/** Returns the response's `wrap_info`, `auth` or `data`. */
export async function send(node: TestNode, sent: SiteRequest): Promise<JsonFields> {
  const { status, text } = await exchange(node, sent);
  if ([400, 403].includes(status)) throw new RefusedError(`${sent.path}: ${text}`);
  assert(status < 300, `${sent.path}: ${status} ${text}`);
  const { wrap_info, auth, data } = JSON.parse(text || '{}');
  return wrap_info ?? auth ?? data ?? {};
}

/** Returns the response, whatever its status. */
export async function exchange(
  node: TestNode,
  { path, body, token, headers, ...tls }: SiteRequest,
): Promise<{ readonly status: number; readonly headers: IncomingHttpHeaders; readonly text: string }> {
  const options = {
    ...tls,
    ca: readFileSync(node.caFile),
    method: body === undefined ? 'GET' : 'POST',
    headers: { ...headers, ...(token !== undefined && { 'X-Vault-Token': token }) },
  };
  const [response] = await once(request(`${node.http}/v1/${path}`, options).end(JSON.stringify(body)), 'response');
  return { status: response.statusCode, headers: response.headers, text: await readText(response) };
}

/** Starts and configures a site, which `resources` stops. Needs slapd and moto. */
export async function startSite(resources: AsyncDisposableStack, options: TestClusterOptions): Promise<Site> {
  const moto = findMotoServerCommand() ?? assert.fail('moto is not installed (pip install moto[server])');
  const ldap = resources.adopt((await startLdapServer()) ?? assert.fail('slapd is not installed'), (one) => one.stop());
  const closeLater = <T extends { close: () => unknown }>(one: T): T =>
    resources.adopt(one, async () => {
      await one.close();
    });
  const cluster = resources.use(await TestCluster.start({ hasTls: true, ...options }));
  const site = {
    cluster,
    node: cluster.first,
    database: resources.adopt(await startPostgresql(), (one) => one.stop()),
    kubernetes: closeLater(await startApiServer(Date.now)),
    ldap,
    aws: closeLater(await startAwsAccounts(moto)),
    provider: closeLater(await startProvider(claims)),
    dns: closeLater(new TestDnsServer()),
  };
  await configureSite(site);
  return site;
}

async function configureSite(site: Site): Promise<void> {
  const { node, database } = site;
  await mountEveryEngine(node);
  await database.query(`CREATE ROLE app LOGIN ADMIN "${database.admin.username}"`);
  await node.data('POST', 'sys/namespaces/team', {});
  await node.data('POST', 'sys/config/namespace-access/team', { allowed_addresses: '127.0.0.1' });
  for (const type of ['database', 'pki', 'spiffe']) await node.data('POST', `team/sys/mounts/${type}`, { type });
  for (const type of ['approle', 'cert', 'spiffe']) await node.data('POST', `team/sys/auth/${type}`, { type });
  for (const prefix of ['', 'team/']) await configureNamespace(site, prefix);
  await writeAll(node, '', listRootObjects());
  await configureLogins(site);
  await configureProviders(site);
}

export async function writeAll(
  node: TestNode,
  prefix: string,
  objects: { readonly [path: string]: JsonFields },
): Promise<void> {
  for (const [path, body] of Object.entries(objects)) await node.data('POST', prefix + path, body);
}

async function configureNamespace({ node, database }: Site, prefix: string): Promise<void> {
  const root = await node.data('POST', `${prefix}pki/root/generate/internal`, {
    common_name: `${prefix}root`,
    key_type: 'ec',
  });
  const role = { allow_any_name: true, key_type: 'ec', ttl: '1h', max_ttl: '2h' };
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: database.connectionUrl };
  await writeAll(node, prefix, {
    'sys/policies/acl/hosts': { policy: hostPolicy },
    'database/config/app': { ...connection, ...database.admin, allowed_roles: '*' },
    'database/roles/app': {
      db_name: 'app',
      creation_statements: `create role "{{name}}" login password '{{password}}'`,
    },
    'pki/roles/web': role,
    'pki/roles/unstored': { ...role, no_store: true },
    'spiffe/config': { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' },
    'spiffe/role/hosts': {
      template: '/{{workload.name}}',
      allowed_workloads: '*',
      dns_names: 'a.example.org',
      ttl: '1h',
    },
    'auth/spiffe/config': { trust_domain: 'example.org', profile: 'local', mount: 'spiffe', audience: 'lockstep' },
    'auth/spiffe/role/orders': { workload_id_patterns: 'orders', ...grant },
    'auth/cert/certs/pki': { certificate: root['certificate'], ...grant },
    'auth/approle/role/jobs': { role_id: 'jobs', ...grant },
    'auth/token/roles/jobs': { orphan: true, allowed_entity_aliases: '*', allowed_policies: 'hosts' },
  });
}

function listRootObjects(): { readonly [path: string]: JsonFields } {
  const key = { exportable: true, allow_plaintext_backup: true };
  const celTemplate = "CertTemplate{Subject: PKIX.Name{CommonName: 'orders'}, NotAfter: now + duration('2h')}";
  return {
    ...Object.fromEntries(
      ['host', 'wrapped', 'chain', 'batch'].map((name) => [`secret/data/${name}`, { data: { a: 'b' } }]),
    ),
    ...Object.fromEntries(['export', 'backup', 'byok'].map((name) => [`transit/keys/${name}`, key])),
    'transit/keys/wrapper': { type: 'rsa-2048' },
    'kv-v1/host': { a: 'b' },
    'pki/cel/roles/web': { cel_program: { expression: `ValidationOutput{template: ${celTemplate}}` } },
    'database/static-roles/fixed': { db_name: 'app', username: 'app', rotation_period: '24h' },
    'ssh/config/ca': { key_type: 'ed25519' },
    'ssh/roles/ca': { key_type: 'ca', allow_user_certificates: true, allowed_users: '*', default_user: 'a' },
    'ssh/roles/otp': { key_type: 'otp', default_user: 'a', cidr_list: '127.0.0.0/8' },
    'identity/oidc/key/shop': { algorithm: 'ES256', allowed_client_ids: '*' },
    'identity/oidc/role/shop': { key: 'shop', client_id: 'lockstep', ttl: '1h' },
  };
}

/** Configures the login methods that take Lockstep's own credentials for those of another issuer. */
async function configureLogins({ node, kubernetes }: Site): Promise<void> {
  const read = async (path: string): Promise<string> => (await node.call('GET', path)).text;
  const keys: string[] = [];
  for (const issuer of ['spiffe', 'identity/oidc'])
    for (const key of JSON.parse(await read(`${issuer}/.well-known/keys`)).keys)
      keys.push(String(createPublicKey({ key, format: 'jwk' }).export({ type: 'spki', format: 'pem' })));
  const bundle = await read('spiffe/trust_bundle/web');
  await writeAll(node, '', {
    'auth/jwt/config': { jwt_validation_pubkeys: keys, jwt_supported_algs: 'ES256', default_role: 'any' },
    'auth/jwt/role/any': { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'lockstep', ...grant },
    'auth/cert/certs/svid': { certificate: await read('spiffe/trust_bundle/pem'), ...grant },
    'team/auth/cert/certs/parent': { certificate: await read('pki/ca/pem'), ...grant },
    'auth/cert/certs/team': { certificate: await read('team/pki/ca/pem'), ...grant },
    'team/sys/auth/parent': { type: 'spiffe' },
    'team/auth/parent/config': { trust_domain: 'example.org', profile: 'static', bundle, audience: 'lockstep' },
    'team/auth/parent/role/orders': { workload_id_patterns: 'orders', ...grant },
    'auth/kubernetes/config': {
      kubernetes_host: kubernetes.url,
      kubernetes_ca_cert: certificate,
      disable_local_ca_jwt: true,
      token_reviewer_jwt: await kubernetes.accounts.token('kube-system/reviewer'),
    },
    'auth/kubernetes/role/hosts': {
      bound_service_account_names: '*',
      bound_service_account_namespaces: 'shop',
      alias_name_source: 'serviceaccount_name',
      ...grant,
    },
  });
}

/** Configures LDAP, AWS and OIDC logins, ACME, and a userpass mount for logins with MFA. */
async function configureProviders({ node, ldap, aws, provider, dns }: Site): Promise<void> {
  // A lockout would hide a password that is still valid.
  const tuning = { user_lockout_config: { lockout_disable: true } };
  await writeAll(node, '', {
    'sys/auth/userpass/tune': tuning,
    'sys/auth/ldap/tune': tuning,
    'auth/ldap/config': { url: ldap.url, ...ldap.admin, userdn: people, userattr: 'uid', ...grant },
    'auth/aws/config/client': aws.clientConfig,
    'auth/aws/config/identity': { iam_alias: 'canonical_arn' },
    'auth/aws/role/hosts': { bound_iam_principal_arn: `${homeAccount}:*`, ...grant },
    'auth/oidc/config': {
      oidc_discovery_url: provider.url,
      oidc_discovery_ca_pem: certificate,
      oidc_client_id: testClient.id,
      oidc_client_secret: testClient.secret,
    },
    'pki/config/cluster': { path: acmeMountUrl },
    'pki/config/acme': {
      enabled: true,
      eab_policy: 'new-account-required',
      allow_role_ext_key_usage: true,
      dns_resolver: await dns.open(),
    },
    'sys/auth/mfa': { type: 'userpass' },
    'sys/auth/mfa/tune': tuning,
    'identity/mfa/method/totp': { method_name: 'app', issuer: 'Acme' },
  });
}
