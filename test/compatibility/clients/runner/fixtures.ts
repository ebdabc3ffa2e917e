// Fixtures shared by all clients: the common engines and auth methods at their default paths, each with a role `app`,
// and their backing services. Credentials are files in $FIXTURES. LDAP_URL and POSTGRES_URL are empty if the service is
// unavailable.
import { createPublicKey } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testClient, startProvider } from '@lockstep/auth/jwt/provider.fixture';
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { startLdapServer } from '@lockstep/auth/ldap/slapd.fixture';
import { certificate } from '@lockstep/auth/signed-token/tls-server.fixture';
import { startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { type JsonFields, TestClient } from '../../../support/test-client.ts';
import type { ServerSetupOptions, Server } from './servers.ts';

type Fields = { readonly [name: string]: unknown };

interface Setup extends ServerSetupOptions {
  /** Writes to an API path and returns the response's `data`. */
  readonly write: (path: string, body: Fields) => Promise<Fields>;
  readonly save: (files: Fields) => void;
}

const policy = ['kv1/*', 'kv2/*', 'transit/*', 'pki/issue/*', 'database/creds/*', 'sys/leases/revoke']
  .map((path) => `path "${path}" { capabilities = ["create", "read", "update", "patch", "delete", "list"] }`)
  .join('\n');
const grant = { token_policies: 'app', token_ttl: '1h' };
const password = 'ann-password';

/** Sets up the engines, auth methods and services. Returns the environment variables for the clients. */
export async function prepareFixtures(server: Server, context: ServerSetupOptions): Promise<NodeJS.ProcessEnv> {
  const folder = join(context.directory, 'fixtures');
  mkdirSync(folder);
  const root = new TestClient({ http: server.address, caFile: server.caFile, rootToken: server.token });
  const setup: Setup = {
    ...context,
    write: async (path, body) => (await root.write<JsonFields | undefined>(path, body)) ?? {},
    save: (files) => {
      for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), String(text));
    },
  };
  await mountAll(setup);
  await setUpLocalLogins(setup);
  const provider = await startProvider();
  context.cleanups.push(provider.close);
  setup.save({
    'oidc-client-id': testClient.id,
    'oidc-client-secret': testClient.secret,
    'service-ca.pem': certificate,
  });
  const services = {
    OIDC_URL: provider.url,
    KUBERNETES_URL: await setUpKubernetes(setup),
    LDAP_URL: await setUpLdap(setup),
    POSTGRES_URL: await setUpPostgresql(setup),
  };
  // Write the secrets last, because OpenBao briefly rejects writes after a KV version 2 engine is mounted.
  await setup.write('kv1/app', { password: 'one' });
  await setup.write('kv2/data/app', { data: { password: 'two' } });
  const { address, caFile, token } = server;
  return { ...services, FIXTURES: folder, VAULT_ADDR: address, VAULT_CACERT: caFile, VAULT_TOKEN: token };
}

async function mountAll({ write }: Setup): Promise<void> {
  for (const version of ['1', '2']) await write(`sys/mounts/kv${version}`, { type: 'kv', options: { version } });
  for (const type of ['transit', 'pki', 'database']) await write(`sys/mounts/${type}`, { type });
  for (const type of ['approle', 'userpass', 'cert', 'jwt', 'kubernetes', 'ldap'])
    await write(`sys/auth/${type}`, { type });
  await write('sys/policies/acl/app', { policy });
  await write('transit/keys/app', {});
}

async function setUpLocalLogins({ write, save }: Setup): Promise<void> {
  await write('auth/userpass/users/ann', { ...grant, password });
  await write('auth/approle/role/app', { ...grant, role_id: 'app' });
  const secretId = await write('auth/approle/role/app/secret-id', {});
  save({ password, 'role-id': 'app', 'secret-id': secretId['secret_id'] });
  await write('pki/root/generate/internal', { common_name: 'Root', key_type: 'ec', ttl: '700h' });
  await write('pki/roles/app', { allow_any_name: true, ttl: '2h' });
  const issued = await write('pki/issue/app', { common_name: 'app.example.com', private_key_format: 'pkcs8' });
  await write('auth/cert/certs/app', { ...grant, certificate: issued['issuing_ca'] });
  save({ 'client.pem': issued['certificate'], 'client.key': issued['private_key'], 'ca.pem': issued['issuing_ca'] });
}

/**
 * Starts a fake Kubernetes API server and returns its URL. Configures the `kubernetes` and `jwt` auth methods to accept
 * the same service account token.
 */
async function setUpKubernetes({ write, save, cleanups: stops }: Setup): Promise<string> {
  const { url, accounts, close } = await startApiServer(() => Date.now());
  stops.push(close);
  const reviewer = await accounts.token('kube-system/reviewer');
  const key = createPublicKey({ key: { ...(await accounts.publicKey()) }, format: 'jwk' });
  const pem = key.export({ type: 'spki', format: 'pem' });
  save({ jwt: await accounts.token('shop/web'), 'reviewer-jwt': reviewer, 'jwt-key.pem': pem });
  const config = { kubernetes_host: url, kubernetes_ca_cert: certificate, token_reviewer_jwt: reviewer };
  await write('auth/kubernetes/config', config);
  const account = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
  await write('auth/kubernetes/role/app', { ...grant, ...account });
  await write('auth/jwt/config', { jwt_validation_pubkeys: [pem] });
  const audience = 'https://kubernetes.default.svc.cluster.local';
  await write('auth/jwt/role/app', { ...grant, role_type: 'jwt', user_claim: 'sub', bound_audiences: audience });
  return url;
}

async function setUpLdap({ write, cleanups: stops }: Setup): Promise<string> {
  const directory = await startLdapServer();
  if (directory === undefined) return '';
  stops.push(directory.stop);
  const { url, admin } = directory;
  await write('auth/ldap/config', { ...grant, ...admin, url, userdn: 'ou=people,dc=example,dc=com', userattr: 'uid' });
  return url;
}

async function setUpPostgresql({ write, save, cleanups: stops }: Setup): Promise<string> {
  const database = await startDevPostgresql((await reservePorts()).http);
  if ('missing' in database) return '';
  stops.push(database.stop);
  const url = `postgresql://{{username}}:{{password}}@127.0.0.1:${database.port}/postgres?sslmode=disable`;
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: url, allowed_roles: '*' };
  await write('database/config/app', { ...connection, ...database.login });
  const statement = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`;
  for (const [name, ttl] of Object.entries({ app: '1h', short: '8s' }))
    await write(`database/roles/${name}`, { db_name: 'app', creation_statements: statement, default_ttl: ttl });
  save({ 'postgres-password': database.login.password, 'create-role.sql': statement });
  return url;
}
