// 64 clients race through three nodes. No update is lost, and nothing is granted twice or after its revocation.
import { HttpClient } from '@lockstep/dev-cluster/admin-call';
import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { getAt } from '../../support/get-at.ts';
import type { TestClient } from '../../support/test-client.ts';

const clientCount = 64;
const agent = new HttpClient();
const [cluster, database] = await Promise.all([TestCluster.start({ nodes: 3, hasKv: true }), startPostgresql()]);
afterAll(async () => {
  agent.destroy();
  await cluster.close();
  await database.stop();
});

const admin = cluster.first.client;
await admin.write('sys/auth/approle', { type: 'approle' });
await admin.write('auth/approle/role/shared', { role_id: 'shared' });
await admin.write('sys/mounts/database', { type: 'database' });
await admin.write('database/config/main', {
  plugin_name: 'postgresql-database-plugin',
  connection_url: database.connectionUrl,
  ...database.admin,
  allowed_roles: '*',
});
await admin.write('database/roles/r0', {
  db_name: 'main',
  creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`,
  default_ttl: '1h',
});

function runClients<T>(run: (client: TestClient, at: number) => Promise<T>): Promise<T[]> {
  const getClient = (at: number): TestClient => cluster.getNode(at % 3).client.with({ agent });
  return Promise.all(Array.from({ length: clientCount }, (_, at) => run(getClient(at), at)));
}

test('repeated patches of different fields keep every field', async () => {
  await admin.write('secret/data/patched', { data: {} });
  await runClients(async (client, at) => {
    for (const round of [1, 2, 3]) await client.send('PATCH', 'secret/data/patched', { data: { [`f${at}`]: round } });
  });
  const expected = Object.fromEntries(Array.from({ length: clientCount }, (_, at) => [`f${at}`, 3]));
  expect(await admin.read('secret/data/patched', 'data.data')).toEqual(expected);
  expect(await admin.read('secret/metadata/patched', 'data.current_version')).toBe(1 + 3 * clientCount);
});

test('only one client wins a check-and-set, a mount path, a single-use secret ID or a wrapping token', async () => {
  const secretIds = 'auth/approle/role/shared/secret-id';
  const secret_id = await admin.write(secretIds, { num_uses: 1 }, 'data.secret_id');
  const wrapped = await admin.call('POST', secretIds, { body: {}, headers: { 'x-vault-wrap-ttl': '1h' } });
  for (const send of [
    (client: TestClient) => client.status('POST', 'secret/data/once', { body: { data: {}, options: { cas: 0 } } }),
    (client: TestClient) => client.status('PATCH', 'secret/data/once', { body: { data: {}, options: { cas: 1 } } }),
    (client: TestClient, at: number) =>
      client.status('POST', `sys/mounts/${['once', 'Once/a', 'once/A/b'][at % 3]}`, { body: { type: 'kv' } }),
    (client: TestClient) => client.status('POST', 'auth/approle/login', { body: { role_id: 'shared', secret_id } }),
    (client: TestClient) =>
      client.status('POST', 'sys/wrapping/unwrap', { body: { token: getAt(wrapped.body, 'wrap_info.token') } }),
  ]) {
    const failures = (await runClients(send)).filter((status) => status >= 300);
    expect(failures).toEqual(Array.from({ length: clientCount - 1 }, () => 400));
  }
});

test('a lease renewal that waits for its turn does not commit after its token is revoked', async () => {
  const lease = { lease_id: await admin.read('database/creds/r0', 'lease_id') };
  const { token } = await admin.createToken({ policies: ['default'] });
  const first = Promise.withResolvers<number>();
  const renewals = runClients((client) =>
    client.with({ token }).status('POST', 'sys/leases/renew', { body: lease }).then(first.resolve),
  );
  expect(await first.promise).toBe(200);
  await admin.write('auth/token/revoke', { token });
  const readLastRenewal = () => admin.write('sys/leases/lookup', lease, 'data.last_renewal');
  const atRevocation = await readLastRenewal();
  await renewals;
  expect(await readLastRenewal()).toBe(atRevocation);
});
