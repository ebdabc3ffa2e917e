// MySQL's protocol through the relay, against real MySQL and MariaDB servers with TLS.
import { execFile, spawn } from 'node:child_process';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { startMariadb } from '@lockstep/engine-database/test-servers/mariadb.fixture';
import { startMysql } from '@lockstep/engine-database/test-servers/mysql.fixture';
import type { ServerTls } from '@lockstep/engine-database/test-servers/test-ca.fixture';
import { type Connection, type ConnectionOptions, createConnection, type RowDataPacket } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { findTool } from '../docs/page-commands.ts';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../support/cluster/test-node.ts';
import { waitUntil } from '../support/wait.ts';
import {
  createAppRole,
  createRole,
  createServerTls,
  exchange,
  getRoleName,
  openSocket,
  prepareCluster,
  relayPassword,
  startRelay,
  type TestRelay,
} from './relay.fixture.ts';

type Server = Awaited<ReturnType<typeof startMysql>>;

const admin = { username: 'lockstep', password: 'admin-password' };
const creation_statements = `CREATE USER '{{name}}'@'%' IDENTIFIED BY '{{password}}'; GRANT ALL ON shop.* TO '{{name}}'@'%'`;
let node: TestNode;
let tls: ServerTls;

beforeAll(async () => {
  [node, tls] = await Promise.all([startTestNode(), createServerTls()]);
  await prepareCluster(node.client);
});
afterAll(() => node.close());

async function startServer(product: string): Promise<Server> {
  const server = product === 'MySQL' ? await startMysql(tls) : (await startMariadb(tls))!;
  await server.query(`CREATE USER IF NOT EXISTS lockstep IDENTIFIED BY '${admin.password}'`);
  if (product === 'MySQL') await server.query('GRANT ALL ON *.* TO lockstep WITH GRANT OPTION');
  await server.query('CREATE DATABASE shop');
  await server.query('SET GLOBAL local_infile = ON, GLOBAL max_allowed_packet = 67108864');
  return server;
}

async function connect({ url }: TestRelay, options: ConnectionOptions = {}): Promise<Connection> {
  return (await createConnection({ uri: url, ...options })).on('error', () => undefined);
}

async function selectValue(connection: Connection, sql: string, values: readonly unknown[] = []): Promise<unknown> {
  const [rows] = await connection.query<RowDataPacket[]>(sql, [...values]);
  return Object.values(rows[0] ?? {}).at(-1);
}

describe.for(['MySQL', 'MariaDB'])('%s', (product) => {
  let server: Server;
  let relay: TestRelay;
  const getSettings = (): JsonFields => ({
    plugin_name: 'mysql-database-plugin',
    connection_url: `{{username}}:{{password}}@tcp(localhost:${server.port})/shop`,
    tls_ca: tls.ca,
    ...admin,
  });
  const createRoleWith = (connection: JsonFields, role: JsonFields = {}): Promise<string> =>
    createRole(node.client, { ...getSettings(), ...connection }, { creation_statements, ...role });
  const queryServer = async (sql: string): Promise<readonly unknown[]> =>
    [await server.query(sql)].flat().map((row) => Object.values(row ?? {}).at(-1));
  const listClientArgs = (): string[] =>
    `--no-defaults -h 127.0.0.1 -P ${relay.port} -u app -p${relayPassword} -N shop`.split(' ');

  beforeAll(async () => {
    server = await startServer(product);
    relay = await startRelay(node, await createRoleWith({}));
  });
  afterAll(async () => {
    await relay[Symbol.asyncDispose]();
    await server.stop();
  });

  test("logs in over TLS with the server's default plugin, and keeps the connection's ID", async () => {
    const connection = await connect(relay);
    const account = await selectValue(connection, `SELECT SUBSTRING_INDEX(USER(), '@', 1)`);
    expect(await queryServer(`SELECT plugin FROM mysql.user WHERE user = '${String(account)}'`)).toEqual([
      product === 'MySQL' ? 'caching_sha2_password' : 'mysql_native_password',
    ]);
    expect(await selectValue(connection, `SHOW STATUS LIKE 'Ssl_version'`)).toMatch(/^TLS/);
    expect(await selectValue(connection, 'SELECT CONNECTION_ID()')).toBe(connection.threadId);
    expect(await selectValue(connection, 'SELECT DATABASE()')).toBe('shop');
  });

  test('serves the mariadb client and PyMySQL', async () => {
    const run = promisify(execFile);
    expect((await run('mariadb', [...listClientArgs(), '-e', 'SELECT 42'])).stdout).toBe('42\n');
    const program = `import sqlalchemy, sys
print(sqlalchemy.create_engine(sys.argv[1].replace("mysql:", "mysql+pymysql:")).connect().scalar(sqlalchemy.text("SELECT 42")))`;
    const env = { ...process.env, PYTHONPATH: findTool('../share/sqlalchemy') };
    expect((await run('python3', ['-c', program, relay.url], { env })).stdout).toBe('42\n');
  });

  test('Ctrl-C in the client cancels a query', async () => {
    const client = spawn('mariadb', [...listClientArgs(), '-e', 'SELECT SLEEP(600)']);
    const listSleeping = () =>
      queryServer(`SELECT id FROM information_schema.processlist WHERE info = 'SELECT SLEEP(600)'`);
    await expect.poll(listSleeping).toHaveLength(1);
    client.kill('SIGINT');
    await client.stdout.toArray();
    await expect.poll(listSleeping).toEqual([]);
  });

  test('passes prepared statements, a value of several packets, and a file whose packets look like commands', async () => {
    const connection = await connect(relay);
    expect((await connection.execute('SELECT ? + 1 AS n', [41]))[0]).toEqual([{ n: 42 }]);
    expect(await selectValue(connection, 'SELECT LENGTH(?)', ['\u0011'.repeat(20e6)])).toBe(20e6);
    await connection.query('CREATE TEMPORARY TABLE bytes (b TEXT)');
    // Each line is a packet that starts like COM_CHANGE_USER, and one of them has the sequence ID 0.
    const infileStreamFactory = () => Readable.from(Array.from({ length: 600 }, () => Buffer.from('\u0011\n')));
    await connection.query({ sql: `LOAD DATA LOCAL INFILE 'file' INTO TABLE bytes`, infileStreamFactory });
    expect(await selectValue(connection, 'SELECT COUNT(*) FROM bytes')).toBe(600);
  });

  test('refuses a wrong password, compression and COM_CHANGE_USER, and passes on the refusals of the server', async () => {
    await expect(connect(relay, { password: 'guess' })).rejects.toMatchObject({ errno: 1045 });
    expect(await selectValue(await connect(relay, { compress: true }), `SHOW STATUS LIKE 'Compression'`)).toBe('OFF');
    const demandCompression = Buffer.from('0400000120820000', 'hex');
    expect((await exchange(relay.port, demandCompression)).toString()).toContain('compression are not supported');
    await expect(connect(relay, { database: 'mysql' })).rejects.toMatchObject({ errno: 1044 });
    await expect((await connect(relay)).changeUser({ user: 'lockstep', password: admin.password })).rejects.toThrow(
      'COM_CHANGE_USER is not supported',
    );
  });

  test('a flood causes few connections, and no login', async () => {
    const countStatus = async (name: string) => Number((await queryServer(`SHOW GLOBAL STATUS LIKE '${name}'`))[0]);
    const countWaiting = async () =>
      (await queryServer(`SELECT id FROM information_schema.processlist WHERE user = 'unauthenticated user'`)).length;
    const before = await countStatus('Connections');
    const { opened } = relay.relay.status().connections_total;
    for (let count = 0; count < 500; count++) await exchange(relay.port, Buffer.from('\u0004\0\0\u0001junk'));
    const silent = await Promise.all(Array.from({ length: 200 }, () => openSocket(relay.port)));
    await expect.poll(countWaiting).toBeGreaterThanOrEqual(32);
    expect(await countStatus('Connections')).toBeLessThan(before + 100);
    for (const socket of silent) socket.destroy();
    await expect.poll(countWaiting).toBe(0);
    expect(relay.relay.status().connections_total.opened).toBe(opened);
    await connect(relay);
  });

  test('changes accounts, and drops an old one when its last connection closes', async () => {
    const path = await createRoleWith({}, { default_ttl: '10s', max_ttl: '10s' });
    await using own = await startRelay(node, path, await createAppRole(node.client));
    const old = await connect(own);
    const account = await selectValue(old, `SELECT SUBSTRING_INDEX(USER(), '@', 1)`);
    await waitUntil(() => own.relay.status().accounts_total > 1);
    expect(await selectValue(await connect(own), 'SELECT USER()')).not.toContain(account);
    await old.ping();
    await old.end();
    await expect.poll(() => queryServer(`SELECT user FROM mysql.user WHERE user = '${String(account)}'`)).toEqual([]);
  });

  test("follows a static role's rotation within one login", async () => {
    const name = getRoleName(await createRoleWith({}));
    await server.query(`CREATE USER ${name}`);
    await server.query(`GRANT SELECT ON shop.* TO ${name}`);
    await node.client.write(`database/static-roles/${name}s`, { db_name: name, username: name, rotation_period: '1h' });
    await using own = await startRelay(node, `database/static-creds/${name}s`);
    await node.client.write(`database/rotate-role/${name}s`);
    expect(await selectValue(await connect(own), 'SELECT USER()')).toContain(name);
  });

  test('skips a read-only server, and follows a change of the primary', async () => {
    const other = await startServer(product);
    onTestFinished(other.stop);
    await other.query('SET GLOBAL read_only = ON');
    const client_url = `tcp(localhost:${other.port},localhost:${server.port})/shop`;
    const name = getRoleName(await createRoleWith({ client_url }));
    for (const one of [server, other]) await one.query(`CREATE USER ${name}`);
    for (const one of [server, other]) await one.query(`GRANT SELECT ON shop.* TO ${name}`);
    await node.client.write(`database/static-roles/${name}s`, { db_name: name, username: name, rotation_period: '1h' });
    const password = await node.client.read<string>(`database/static-creds/${name}s`, 'data.password');
    await other.query(`ALTER USER ${name} IDENTIFIED BY '${password}'`);
    await using own = await startRelay(node, `database/static-creds/${name}s`);
    expect(await selectValue(await connect(own), 'SELECT @@port')).toBe(server.port);

    await other.query('SET GLOBAL read_only = OFF');
    await server.query('SET GLOBAL read_only = ON');
    onTestFinished(async () => {
      await server.query('SET GLOBAL read_only = OFF');
    });
    await expect(connect(own)).rejects.toThrow('the primary server has changed');
    expect(await selectValue(await connect(own), 'SELECT @@port')).toBe(other.port);
  });

  test('without TLS, reveals the password to caching_sha2_password only if the connection allows it', async () => {
    const connection_url = `{{username}}:{{password}}@tcp(127.0.0.1:${server.port})/shop`;
    const refused = startRelay(node, await createRoleWith({ connection_url, tls_ca: '' }));
    if (product === 'MySQL') await expect(refused).rejects.toThrow('allowCleartextPasswords=true');
    else await (await refused).relay.close();
    const client_url = `${connection_url}?allowCleartextPasswords=true`;
    await using own = await startRelay(node, await createRoleWith({ connection_url, client_url, tls_ca: '' }));
    expect(await selectValue(await connect(own), `SHOW STATUS LIKE 'Ssl_version'`)).toBe('');
  });

  test('refuses a server whose certificate has another name', async () => {
    const path = await createRoleWith({ client_url: `tcp(127.0.0.1:${server.port})/shop` });
    await expect(startRelay(node, path)).rejects.toThrow(/does not match certificate/);
  });
});
