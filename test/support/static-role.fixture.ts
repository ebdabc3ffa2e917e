import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';

type Write = (path: string, body: { readonly [name: string]: unknown }) => Promise<unknown>;

/** Starts PostgreSQL with the account `app`. `configure` gives a server the static role `database/static-roles/app`. */
export async function startStaticRoleDatabase(): Promise<{
  readonly configure: (write: Write) => Promise<void>;
  readonly stop: () => Promise<void>;
}> {
  const database = await startPostgresql();
  await database.query(`CREATE ROLE app LOGIN ADMIN "${database.admin.username}"`);
  const connection = {
    plugin_name: 'postgresql-database-plugin',
    connection_url: database.connectionUrl,
    allowed_roles: '*',
  };
  return {
    configure: async (write) => {
      await write('sys/mounts/database', { type: 'database' });
      await write('database/config/app', { ...connection, ...database.admin });
      await write('database/static-roles/app', { db_name: 'app', username: 'app', rotation_period: '24h' });
    },
    stop: () => database.stop(),
  };
}
