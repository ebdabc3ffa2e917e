// A namespace with every engine and auth method that passes on links, and the logins and credentials that it offers.
import type { PostgresqlTestServer } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { buildCsrPem, generateTestKeyPair, type TestKeyPair } from '@lockstep/x509/csr.fixture';
import { expect } from 'vitest';
import type { TestClient } from './test-client.ts';

/** The key of every CSR from `createCsr`, and so of every certificate that is issued for one. */
export const keyPair: TestKeyPair = await generateTestKeyPair({ type: 'ec', bits: 256 });
export const privateKeyPem: string = keyPair.key.export({ type: 'pkcs8', format: 'pem' }).toString();
export const createCsr = (commonName: string): string => buildCsrPem({ key: keyPair, commonName });

export async function setUpFleet(root: TestClient, database?: PostgresqlTestServer): Promise<void> {
  const token_policies = 'all';
  const capabilities = ['create', 'read', 'update', 'delete', 'list', 'sudo', 'subscribe'];
  await root.write('sys/policy/all', {
    policy: JSON.stringify({ path: { '*': { capabilities, subscribe_event_types: ['*'] } } }),
  });
  for (const type of ['approle', 'userpass', 'cert', 'spiffe']) await root.write(`sys/auth/${type}`, { type });
  for (const type of ['pki', 'spiffe', 'database', 'transit']) await root.write(`sys/mounts/${type}`, { type });
  await root.write('sys/mounts/secret', { type: 'kv-v2' });
  await root.write('auth/approle/role/jobs', { role_id: 'jobs-id', token_policies });
  await root.write('spiffe/config', { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256' });
  await root.write('spiffe/role/hosts', { template: '/{{workload.name}}', allowed_workloads: '*', ttl: '10m' });
  await root.write('auth/spiffe/config', {
    trust_domain: 'example.org',
    profile: 'local',
    mount: 'spiffe',
    audience: 'lockstep',
  });
  await root.write('auth/spiffe/role/workloads', { workload_id_patterns: '*', token_policies });
  const ca = { common_name: 'Root', key_type: 'ec', ttl: '700h' };
  const certificate = await root.write('pki/root/generate/internal', ca, 'data.certificate');
  await root.write('pki/roles/web', { allow_any_name: true, key_type: 'ec', ttl: '1h', require_cn: false });
  await root.write('auth/cert/certs/pki', { certificate, token_policies });
  await root.write('auth/cert/certs/svids', {
    certificate: (await root.call('GET', 'spiffe/trust_bundle/pem')).text,
    token_policies,
  });
  if (database === undefined) return;
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: database.connectionUrl };
  await root.write('database/config/main', { ...connection, ...database.admin, allowed_roles: '*' });
  await root.write('database/roles/app', {
    db_name: 'main',
    creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
  });
}

/** Creates an AppRole with an entity of the same name, and logs in. */
export async function enrollAppRole(admin: TestClient, name: string, policy = 'all'): Promise<TestClient> {
  await admin.write(`auth/approle/role/${name}`, { role_id: `${name}-id`, token_policies: policy });
  const workload = await admin.obtainToken('auth/approle/login', await issueSecretId(admin, name));
  await admin.write(`identity/entity/id/${await lookUpSelf(workload, 'entity_id')}`, { name });
  return workload;
}

/** Creates a user with the password `pw` and an entity of the same name, and logs in. */
export async function enrollUser(admin: TestClient, name: string): Promise<TestClient> {
  await admin.write(`auth/userpass/users/${name}`, { password: 'pw', token_policies: 'all' });
  const user = await admin.obtainToken(`auth/userpass/login/${name}`, { password: 'pw' });
  await admin.write(`identity/entity/id/${await lookUpSelf(user, 'entity_id')}`, { name });
  return user;
}

/** Returns the body of a login with a new secret ID. The role's ID must be `ROLE-id`. */
export async function issueSecretId(client: TestClient, role: string): Promise<{ role_id: string; secret_id: string }> {
  return {
    role_id: `${role}-id`,
    secret_id: await client.write(`auth/approle/role/${role}/secret-id`, {}, 'data.secret_id'),
  };
}

/** Returns a JWT-SVID for the workload `name`. */
export function mintJwt(host: TestClient, name: string): Promise<string> {
  return host.write('spiffe/role/hosts/mintjwt', { audience: 'lockstep', workload: { name } }, 'data.token');
}

/** Returns an X.509-SVID for the workload `name`, in PEM. Its key is `privateKeyPem`. */
export function mintX509(host: TestClient, name: string): Promise<string> {
  return host.write('spiffe/role/hosts/mintx509', { csr: createCsr(name), workload: { name } }, 'data.certificate');
}

/** Returns a field of the client's own token, such as `entity_id`. */
export function lookUpSelf(client: TestClient, field: string): Promise<string> {
  return client.read('auth/token/lookup-self', `data.${field}`);
}

/** Reports whether the node accepts the client's token. Fails the test on a status other than 200 or 403. */
export async function hasValidToken(client: TestClient): Promise<boolean> {
  const status = await client.status('GET', 'auth/token/lookup-self');
  expect([200, 403]).toContain(status);
  return status === 200;
}
