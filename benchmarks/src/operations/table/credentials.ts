// SSH certificates, one-time passwords and database accounts.
import { defineHttp, get, post } from '../http-operation.ts';
import { getText, type MeasuredServer } from '../measured-server.ts';
import type { Operation } from '../operation.ts';

export const credentialOperations: readonly Operation[] = [
  defineHttp({
    name: 'ssh-sign-ed25519',
    count: 400,
    setUp: mountSsh,
    request: (_, public_key) => post('ssh/sign/user', { public_key, valid_principals: 'deploy' }),
    expect: 'ssh-ed25519-cert-v01',
  }),
  defineHttp({
    name: 'ssh-issue-ed25519',
    count: 400,
    setUp: mountSsh,
    request: () => post('ssh/issue/user', { key_type: 'ed25519', valid_principals: 'deploy' }),
    expect: 'ssh-ed25519-cert-v01',
  }),
  defineHttp({
    name: 'totp-code',
    count: 1_000,
    setUp: mountTotp,
    request: () => get('totp/code/app'),
    expect: '"code"',
  }),
  defineHttp({
    name: 'totp-key-create',
    count: 100,
    setUp: mountTotp,
    request: (n) => post(`totp/keys/user-${n}`, { generate: true, issuer: 'example', account_name: `user-${n}` }),
    expect: '"barcode"',
  }),
  defineHttp({
    name: 'database-credentials',
    count: 120,
    setUp: mountDatabase,
    request: () => get('database/creds/app'),
    expect: '"password"',
  }),
  defineHttp({
    name: 'database-renew',
    count: 120,
    setUp: async (server) => await createAccounts(server, 1),
    request: (_, [lease_id = '']) => post('sys/leases/renew', { lease_id }),
    expect: '"lease_duration"',
  }),
  defineHttp({
    name: 'database-revoke',
    count: 60,
    setUp: createAccounts,
    request: (n, leaseIds) => post('sys/leases/revoke', { lease_id: leaseIds[n] ?? '', sync: true }),
    expect: 204,
  }),
];

/** Returns a public key to sign. A second mount generates it, so that no other tool is needed. */
async function mountSsh(server: MeasuredServer): Promise<string> {
  await server.write('sys/mounts/ssh', { type: 'ssh' });
  await server.write('sys/mounts/ssh-other', { type: 'ssh' });
  const ca = { generate_signing_key: true, key_type: 'ssh-ed25519' };
  await server.write('ssh/config/ca', ca);
  await server.write('ssh/roles/user', {
    key_type: 'ca',
    allow_user_certificates: true,
    allowed_users: 'deploy',
    ttl: '1h',
  });
  return getText(await server.write('ssh-other/config/ca', ca), 'public_key');
}

async function mountTotp(server: MeasuredServer): Promise<void> {
  await server.write('sys/mounts/totp', { type: 'totp' });
  await server.write('totp/keys/app', { generate: true, issuer: 'example', account_name: 'app' });
}

async function mountDatabase(server: MeasuredServer): Promise<void> {
  const { port, login } = await server.getPostgresql();
  await server.write('sys/mounts/database', { type: 'database' });
  await server.write('database/config/app', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${port}/postgres?sslmode=disable`,
    ...login,
    allowed_roles: 'app',
    // Lockstep hashes the password by default. OpenBao would leave that to PostgreSQL, whose CPU time is not counted.
    password_authentication: 'scram-sha-256',
  });
  await server.write('database/roles/app', {
    db_name: 'app',
    creation_statements: [`CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`],
    default_ttl: '1h',
    max_ttl: '24h',
  });
}

/** Returns the IDs of the accounts' leases. */
async function createAccounts(server: MeasuredServer, count: number): Promise<readonly string[]> {
  await server.provide(mountDatabase);
  return await server.fill(count, async (admin) =>
    getText(await admin.requestBody('GET', 'database/creds/app'), 'lease_id'),
  );
}
