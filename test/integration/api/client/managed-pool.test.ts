import { type Client, managePool } from '@lockstep/client';
import { type PostgresqlTestServer, startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import pg from 'pg';
import { afterAll, beforeAll, test } from 'vitest';
import { definePoolTests } from './managed-pool.fixture.ts';
import { CredentialRotationFixture } from './rotation.fixture.ts';

let cluster: CredentialRotationFixture;
let server: PostgresqlTestServer;
beforeAll(async () => {
  [cluster, server] = await Promise.all([CredentialRotationFixture.start(), startPostgresql()]);
  await cluster.write('sys/mounts/database', { type: 'database' });
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: server.connectionUrl };
  await cluster.write('database/config/test', { ...connection, ...server.admin, allowed_roles: '*' });
});
afterAll(async () => {
  await cluster.close();
  await server.stop();
});

const creationStatements = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'`;
const createPool = (credentials: pg.PoolConfig): pg.Pool =>
  new pg.Pool({ host: '127.0.0.1', port: server.port, database: 'postgres', max: 1, ...credentials });
const getCurrentUser = async (pool: Pick<pg.Pool, 'query'>): Promise<string> =>
  (await pool.query('SELECT current_user')).rows[0].current_user;

definePoolTests<pg.Pool>(() => ({
  cluster,
  creationStatements,
  createPool,
  getCurrentUser,
  checkOut: async (pool) => {
    const connection = await pool.connect();
    return { getUser: () => getCurrentUser(connection), release: () => connection.release() };
  },
}));

test.concurrent('replaces a long lease when its token nears the maximum TTL', async ({ expect }) => {
  await cluster.write('database/roles/long', {
    db_name: 'test',
    creation_statements: creationStatements,
    default_ttl: '1h',
  });
  const policy = `path "database/creds/long" { capabilities = ["read"] }
    path "sys/leases/revoke/*" { capabilities = ["update"] }`;
  const client = await cluster.logIn('long', policy, { role: { token_ttl: 4, token_max_ttl: 4 } });
  let poolCount = 0;
  // Expect the pool to replace its database account when the client logs in again. The test runs no query, so nothing
  // else can trigger the replacement.
  const database = await managePool(client, {
    role: 'long',
    createPool: (credentials) => {
      poolCount++;
      return createPool(credentials);
    },
  });
  await expect.poll(() => poolCount).toBeGreaterThan(1);
  await database.close();
  await client.logOut();
  await expect.poll(() => cluster.listLeases('database/creds/long')).toEqual([]);
});

test.concurrent('leaves no lease if responses with credentials are lost', async ({ expect }) => {
  const path = 'database/creds/lost';
  await cluster.write('database/roles/lost', { db_name: 'test', creation_statements: creationStatements });
  let reads = 0;
  const request: Client['request'] = async (...args) => {
    // Refuse every lease renewal, which makes the pool replace its database account.
    if (args[1] === 'sys/leases/renew') return { kind: 'refused', code: 'invalid-input', message: 'lease not found' };
    if (args[1] !== path) return await cluster.admin.request(...args);
    // Disrupt the credential requests: the first is sent twice, the second loses its response, and the third fails in
    // the database.
    reads++;
    await cluster.write('database/roles/lost', {
      creation_statements: reads === 3 ? 'SELECT 1/0' : creationStatements,
    });
    const outcome = await cluster.admin.request(...args);
    if (reads === 1) return await cluster.admin.request(...args);
    return reads === 2 ? { kind: 'unknown', message: 'lost' } : outcome;
  };
  const database = await managePool({ request }, { role: 'lost', createPool, onError: () => undefined });
  const firstUser = await getCurrentUser(database);
  await database.use(() => Promise.reject(Object.assign(new Error(), { code: '28P01' }))).catch(() => undefined);
  await expect.poll(() => getCurrentUser(database)).not.toBe(firstUser);
  await database.close();
  await expect.poll(() => cluster.listLeases(path)).toEqual([]);
});
