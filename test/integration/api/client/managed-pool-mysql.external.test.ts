import { type MariadbTestServer, startMariadb } from '@lockstep/engine-database/test-servers/mariadb.fixture';
import { createPool, type Pool, type RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, beforeEach } from 'vitest';
import { definePoolTests } from './managed-pool.fixture.ts';
import { CredentialRotationFixture } from './rotation.fixture.ts';

let cluster: CredentialRotationFixture;
let server: MariadbTestServer | undefined;
beforeAll(async () => {
  [cluster, server] = await Promise.all([CredentialRotationFixture.start(), startMariadb()]);
  if (server === undefined) return;
  await cluster.write('sys/mounts/database', { type: 'database' });
  const connection = { plugin_name: 'mysql-database-plugin', connection_url: server.connectionUrl };
  await cluster.write('database/config/test', { ...connection, ...server.admin, allowed_roles: '*' });
});
beforeEach(({ skip }) => skip(server === undefined, 'MariaDB is not installed'));
afterAll(async () => {
  await cluster.close();
  await server?.stop();
});

async function getCurrentUser(pool: Pick<Pool, 'query'>): Promise<string> {
  const [rows] = await pool.query<RowDataPacket[]>("SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', 1) AS name");
  return rows[0]?.['name'];
}

definePoolTests<Pool>(() => ({
  cluster,
  creationStatements: `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}'`,
  createPool: (credentials) =>
    createPool({ host: '127.0.0.1', port: server!.port, connectionLimit: 1, ...credentials }),
  getCurrentUser,
  checkOut: async (pool) => {
    const connection = await pool.getConnection();
    return { getUser: () => getCurrentUser(connection), release: () => connection.release() };
  },
}));
