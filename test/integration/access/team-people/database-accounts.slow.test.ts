import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../../support/wait.ts';
import { createShop } from '../teams/teams.fixture.ts';
import { remove } from './people.fixture.ts';

const [node, database] = await Promise.all([startTestNode(), startPostgresql()]);
afterAll(async () => {
  await node.close();
  await database.stop();
});

test('a departure drops her database user, and lists the static account that she read', async () => {
  const { admin, lead, member } = await createShop(node, 'accounts');
  await node.client.write('sys/config/namespace-access', { allowed_addresses: ['127.0.0.1'] });
  await admin.write('sys/mounts/database', { type: 'database' });
  const connection = { plugin_name: 'postgresql-database-plugin', connection_url: database.connectionUrl };
  await admin.write('database/config/main', { ...connection, ...database.admin, allowed_roles: '*' });
  const creation_statements = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`;
  await admin.write('database/roles/shop-dev', { db_name: 'main', creation_statements });
  await database.query(`CREATE ROLE app LOGIN ADMIN ${database.admin.username}`);
  await admin.write('database/static-roles/shop-dev-app', { db_name: 'main', username: 'app', rotation_period: '24h' });
  const { username, password } = await member.read<{ username: string; password: string }>('database/creds/shop-dev');
  await database.logIn(username, password);
  await member.read('database/static-creds/shop-dev-app');

  expect(await remove(lead, 'mia')).toMatchObject({
    revoked_leases: 1,
    replace: [{ kind: 'static-account', name: 'database/static-creds/shop-dev-app' }],
  });
  const findUser = () => database.query('SELECT 1 FROM pg_roles WHERE rolname = $1', [username]);
  await waitUntil(async () => (await findUser()).length === 0, 'the revocation');
});
