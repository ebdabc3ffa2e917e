import type { LoginConfig } from '@lockstep/client/authenticated-client';
import { type DevPostgresql, enableDatabaseEngine } from '@lockstep/dev-cluster/dev-postgresql';
import pg from 'pg';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';

export const testTableName = 'orders';

const policy = `
path "database/creds/app" { capabilities = ["read"] }
path "sys/leases/renew" { capabilities = ["update"] }
path "sys/leases/revoke" { capabilities = ["update"] }
`;

/**
 * Creates a test table and sets up database credentials that can read it, with a default TTL of `shortTtlSeconds`.
 * Returns an AppRole login that may request these credentials.
 */
export async function setUpDatabaseCredentials(
  cluster: TestCluster,
  postgresql: DevPostgresql,
  shortTtlSeconds: number,
): Promise<LoginConfig> {
  const { username: user, password } = postgresql.login;
  const client = new pg.Client({ host: '127.0.0.1', port: postgresql.port, database: 'postgres', user, password });
  await client.connect();
  await client.query(`CREATE TABLE ${testTableName} AS SELECT 1 AS number`);
  await client.end();
  await enableDatabaseEngine(cluster, postgresql);
  const node = await cluster.waitForLeader();
  const post = async (path: string, body: { readonly [name: string]: unknown }): Promise<string> => {
    const response = await node.call('POST', path, { body });
    if (response.status >= 300) throw new Error(`${path} failed with ${response.status}: ${response.text}`);
    return response.text;
  };
  await post('database/roles/app', { default_ttl: `${shortTtlSeconds}s` });
  await post('sys/policies/acl/app', { policy });
  await post('sys/auth/approle', { type: 'approle' });
  const role = { role_id: 'app', secret_id: 'known-on-this-machine-alone' };
  await post('auth/approle/role/app', { token_policies: 'app', token_ttl: '24h', role_id: role.role_id });
  await post('auth/approle/role/app/custom-secret-id', { secret_id: role.secret_id });
  return { path: 'auth/approle/login', data: () => role };
}
