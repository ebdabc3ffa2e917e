// The cluster that thief.procedures.test.ts attacks: every secrets engine, and login methods that trust what they issue.
import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { type FakeApiServer, startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../support/cluster/test-node.ts';
import { mountEveryEngine } from '../../support/mount-types.fixture.ts';

export interface Site extends AsyncDisposable {
  readonly node: TestNode;
  readonly database: PostgresqlTestServer;
  readonly kubernetes: FakeApiServer;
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
const grant = { token_policies: 'hosts' };

/** Returns the response's `wrap_info`, `auth` or `data`. */
export async function send(node: TestNode, { path, body, token, headers, ...tls }: SiteRequest): Promise<JsonFields> {
  const options = {
    ...tls,
    ca: readFileSync(node.caFile),
    method: body === undefined ? 'GET' : 'POST',
    headers: { ...headers, ...(token !== undefined && { 'X-Vault-Token': token }) },
  };
  const [response] = await once(request(`${node.http}/v1/${path}`, options).end(JSON.stringify(body)), 'response');
  const received = await text(response);
  if ([400, 403].includes(response.statusCode)) throw new RefusedError(`${path}: ${received}`);
  assert(response.statusCode < 300, `${path}: ${response.statusCode} ${received}`);
  const { wrap_info, auth, data } = JSON.parse(received || '{}');
  return wrap_info ?? auth ?? data ?? {};
}

export async function startSite(): Promise<Site> {
  const [node, database, kubernetes] = await Promise.all([
    startTestNode({ hasTls: true }),
    startPostgresql(),
    startApiServer(Date.now),
  ]);
  const close = async (): Promise<void> =>
    void (await Promise.all([node.close(), database.stop(), kubernetes.close()]));
  return { node, database, kubernetes, [Symbol.asyncDispose]: close };
}

export async function configureSite(site: Site): Promise<void> {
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
}

async function writeAll(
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
  return {
    ...Object.fromEntries(
      ['host', 'wrapped', 'chain', 'batch'].map((name) => [`secret/data/${name}`, { data: { a: 'b' } }]),
    ),
    ...Object.fromEntries(['export', 'backup', 'byok'].map((name) => [`transit/keys/${name}`, key])),
    'transit/keys/wrapper': { type: 'rsa-2048' },
    'kv-v1/host': { a: 'b' },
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
    // A lockout would hide a password that is still valid.
    'sys/auth/userpass/tune': { user_lockout_config: { lockout_disable: true } },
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

/** The logins whose credentials are in a host's files. */
export type HostLogins = { readonly [Method in 'approle' | 'userpass' | 'kubernetes' | 'cert']: SiteRequest };

/** Creates an entity with an alias for each login. */
export async function enrollHost({ node, kubernetes }: Site, name: string): Promise<HostLogins> {
  const { id } = await node.data('POST', 'identity/entity', { name });
  for (const [method, alias] of Object.entries({
    approle: name,
    userpass: name,
    cert: name,
    kubernetes: `shop/${name}`,
  })) {
    const { accessor } = await node.data('GET', `sys/auth/${method}`);
    await node.data('POST', 'identity/entity-alias', { name: alias, canonical_id: id, mount_accessor: accessor });
  }
  await node.data('POST', `auth/approle/role/${name}`, { role_id: name, ...grant });
  await node.data('POST', `auth/userpass/users/${name}`, { password: 'password', ...grant });
  const { secret_id } = await node.data('POST', `auth/approle/role/${name}/secret-id`, {});
  const issued = await node.data('POST', 'pki/issue/web', { common_name: name });
  kubernetes.accounts.create(`shop/${name}`);
  return {
    approle: { path: 'auth/approle/login', body: { role_id: name, secret_id } },
    userpass: { path: `auth/userpass/login/${name}`, body: { password: 'password' } },
    kubernetes: {
      path: 'auth/kubernetes/login',
      body: { role: 'hosts', jwt: await kubernetes.accounts.token(`shop/${name}`) },
    },
    cert: {
      path: 'auth/cert/login',
      body: {},
      cert: String(issued['certificate']),
      key: String(issued['private_key']),
    },
  };
}
