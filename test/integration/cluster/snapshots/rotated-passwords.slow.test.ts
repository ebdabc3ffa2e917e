// A snapshot has the passwords of its time, while a real PostgreSQL server has the latest ones.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { SecretsCluster } from '../../workloads/agent/secrets-cluster.fixture.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';

const cluster = await SecretsCluster.start();
afterAll(() => cluster.close());
const { client: root } = cluster.node;
const { admin, connectionUrl } = cluster.postgresql;
await root.write('sys/config/namespace-access', { allowed_addresses: ['127.0.0.1'] });
const creation_statements = `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`;

/** Creates a namespace with the connection `db/config/pg`, which has an account of its own, and a role. */
async function connect(name: string): Promise<void> {
  await cluster.postgresql.query(`CREATE ROLE ${name} LOGIN SUPERUSER PASSWORD 'first'`);
  await root.write(`sys/namespaces/${name}`, {});
  await root.write(`${name}/sys/mounts/db`, { type: 'database' });
  const plugin = { plugin_name: 'postgresql-database-plugin', connection_url: connectionUrl };
  await root.write(`${name}/db/config/pg`, { ...plugin, username: name, password: 'first', allowed_roles: '*' });
  await root.write(`${name}/db/roles/app`, { db_name: 'pg', creation_statements });
}

const save = async (): Promise<Buffer> => (await root.call('GET', 'sys/storage/raft/snapshot')).bytes;
async function restore(snapshot: Buffer): Promise<string> {
  const { status, text } = await root.call('POST', 'sys/storage/raft/snapshot', { body: snapshot });
  expect(status, text).toBeLessThan(300);
  return text;
}

test('a restore keeps the passwords that were rotated after the snapshot, and needs no further command', async () => {
  await connect('rotated');
  await cluster.postgresql.query('CREATE ROLE fixed LOGIN');
  await root.write('rotated/db/static-roles/fixed', { db_name: 'pg', username: 'fixed', rotation_period: '24h' });
  const snapshot = await save();
  await root.write('rotated/db/rotate-root/pg', {});
  await root.write('rotated/db/rotate-role/fixed', {});
  const { password } = await root.read<{ password: string }>('rotated/db/static-creds/fixed');

  expect(await restore(snapshot)).toContain('rotated/db/config/pg');
  await cluster.query(await root.read('rotated/db/creds/app'));
  await cluster.query(await root.read('rotated/db/static-creds/fixed'));
  expect(await root.read('rotated/db/static-creds/fixed', 'data.password')).toBe(password);
});

test('a restore drops the accounts whose leases it has lost, without waiting for the periodic scan', async () => {
  await connect('lost');
  await root.read('lost/db/creds/app');
  const snapshot = await save();
  const account = await root.read<{ username: string; password: string }>('lost/db/creds/app');
  await cluster.query(account);
  await restore(snapshot);
  await expect.poll(() => cluster.query(account).catch(() => 'refused'), { timeout: 20_000 }).toBe('refused');
});

test('a restore rotates the password of a static role that was rotated and then deleted', async () => {
  await connect('deleted');
  await cluster.postgresql.query('CREATE ROLE returned LOGIN');
  const path = 'deleted/db/static-roles/returned';
  await root.write(path, { db_name: 'pg', username: 'returned', rotation_period: '24h' });
  const snapshot = await save();
  await root.write('deleted/db/rotate-role/returned', {});
  await root.send('DELETE', path);
  expect(await restore(snapshot)).toContain(`${path} no longer worked, and was rotated`);
  await cluster.query(await root.read('deleted/db/static-creds/returned'));
});

test('the first read after a restore rotates a static password that the database refuses', async () => {
  await connect('late');
  await cluster.postgresql.query('CREATE ROLE missed LOGIN');
  await root.write('late/db/static-roles/missed', { db_name: 'pg', username: 'missed', rotation_period: '24h' });
  await restore(await save());
  await cluster.postgresql.query(`ALTER ROLE missed PASSWORD 'other'`);
  await cluster.query(await root.read('late/db/static-creds/missed'));
});

test('a new cluster serves no stale password and changes none, until lease resume rotates it', async () => {
  await connect('copied');
  await cluster.postgresql.query('CREATE ROLE shared LOGIN');
  await root.write('copied/db/static-roles/shared', { db_name: 'pg', username: 'shared', rotation_period: '24h' });
  const snapshot = await save();
  await root.write('copied/db/rotate-role/shared', {});
  const seal = { type: 'static', key_file: join(cluster.node.configFile, '../../seal.key') };
  const node = await startTestNode({ settings: { seal } });
  onTestFinished(() => node.close());
  const restored = await node.call('POST', 'sys/storage/raft/snapshot-force', { body: snapshot });
  expect(restored.text).toContain('"needs_resume":true');
  const copy = node.client.with({ token: cluster.node.rootToken });
  await expect
    .poll(async () => (await copy.call('GET', 'copied/db/static-creds/shared')).text)
    .toContain('lease resume');
  await cluster.query(await root.read('copied/db/static-creds/shared'));
  expect(await copy.write('sys/leases/resume', {}, 'data.rotated_passwords')).toContain(
    'copied/db/static-roles/shared',
  );
  await cluster.query(await copy.read('copied/db/static-creds/shared'));
});

test("a restore uses the snapshot's password if the database has that one again", async () => {
  await connect('reverted');
  const snapshot = await save();
  await root.write('reverted/db/rotate-root/pg', {});
  await cluster.postgresql.query(`ALTER ROLE reverted PASSWORD 'first'`);
  expect(await restore(snapshot)).not.toContain('reverted/');
  await cluster.query(await root.read('reverted/db/creds/app'));
});

test("a restore keeps no password of another account, and says how to repair the connection's", async () => {
  await connect('moved');
  const snapshot = await save();
  await root.write('moved/db/rotate-root/pg', {});
  await root.write('moved/db/config/pg', admin);
  expect(await restore(snapshot)).toContain('moved/db/config/pg no longer works; set a new password for its account');
  await cluster.postgresql.query(`ALTER ROLE moved PASSWORD 'repaired'`);
  await root.write('moved/db/config/pg', { password: 'repaired' });
  await cluster.query(await root.read('moved/db/creds/app'));
});

test('only one of several static roles that are created at once gets an account', async () => {
  await connect('raced');
  await cluster.postgresql.query('CREATE ROLE contested LOGIN');
  const body = { db_name: 'pg', username: 'contested', rotation_period: '24h' };
  const statuses = await Promise.all(
    ['a', 'b', 'c', 'd'].map((name) => root.status('POST', `raced/db/static-roles/${name}`, { body })),
  );
  expect(statuses.filter((status) => status < 300)).toHaveLength(1);
  expect(await root.read('raced/db/static-roles?list=true', 'data.keys')).toHaveLength(1);
});

test("a silent database in one namespace does not prevent the test of another namespace's password", async () => {
  const silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  const connection = {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${(silent.address() as AddressInfo).port}/x`,
    username: 'admin',
    verify_connection: false,
  };
  const writeConnections = async (password: string): Promise<void> => {
    for (let count = 0; count < 16; count++) await root.write(`silent/config/c${count}`, { ...connection, password });
  };
  await root.write('sys/mounts/silent', { type: 'database' });
  await writeConnections('first');
  await connect('starved');
  const snapshot = await save();
  await writeConnections('second');
  await root.write('starved/db/rotate-root/pg', {});
  await cluster.postgresql.query(`ALTER ROLE starved PASSWORD 'first'`);
  await restore(snapshot);
  await cluster.query(await root.read('starved/db/creds/app'));
});
