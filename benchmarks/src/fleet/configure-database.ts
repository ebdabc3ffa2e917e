import type { Client } from '@lockstep/client/client';
import { startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';

/** Starts PostgreSQL, and creates a role whose leases need no renewal during the run. */
export async function configureDatabase(root: Client, resources: AsyncDisposableStack): Promise<void> {
  const postgresql = await startDevPostgresql(18_400);
  if ('missing' in postgresql) throw new Error(`cannot start PostgreSQL: ${postgresql.missing}`);
  resources.defer(() => postgresql.stop());
  const connection = {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${postgresql.port}/postgres?sslmode=disable`,
    allowed_roles: 'fleet',
  };
  const role = {
    db_name: 'fleet',
    creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
    default_ttl: '24h',
  };
  await requestOrThrow(root, ['write', 'sys/mounts/database', { type: 'database' }]);
  await requestOrThrow(root, ['write', 'database/config/fleet', { ...connection, ...postgresql.login }]);
  await requestOrThrow(root, ['write', 'database/roles/fleet', role]);
}
