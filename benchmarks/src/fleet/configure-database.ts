import type { Client } from '@lockstep/client/client';
import { startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';
import { reservePorts } from '@lockstep/test/support/cluster/ports';

/**
 * Starts PostgreSQL, and creates a role whose leases need no renewal during the run.
 * A cluster that already has the role is connected to the new server.
 */
export async function configureDatabase(root: Client, resources: AsyncDisposableStack): Promise<void> {
  const postgresql = await startDevPostgresql((await reservePorts()).http);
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
  const { data: mounts } = await requestOrThrow(root, ['read', 'sys/mounts']);
  if (!('database/' in mounts)) await requestOrThrow(root, ['write', 'sys/mounts/database', { type: 'database' }]);
  await requestOrThrow(root, ['write', 'database/config/fleet', { ...connection, ...postgresql.login }]);
  await requestOrThrow(root, ['write', 'database/roles/fleet', role]);
}
