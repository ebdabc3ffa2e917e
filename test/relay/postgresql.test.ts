// PostgreSQL's protocol through the relay, against a real server with TLS.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { promisify } from 'node:util';
import {
  encodeCancelRequest,
  encodeMessage,
  encodeStartupMessage,
  type Message,
  readMessage,
} from '@lockstep/agent/relay/postgresql/messages';
import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../support/cluster/test-cluster.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { waitUntil } from '../support/wait.ts';
import {
  createRole,
  createServerTls,
  exchange,
  findAccount,
  getRoleName,
  openSession,
  openSocket,
  prepareCluster,
  relayPassword,
  startRelay,
  startTlsPostgresql,
  type TestRelay,
  type TlsPostgresql,
} from './relay.fixture.ts';

let node: TestNode;
let database: TlsPostgresql;
let relay: TestRelay;

beforeAll(async () => {
  [node, database] = await Promise.all([startTestNode(), startTlsPostgresql()]);
  await prepareCluster(node.client);
  await database.query('ALTER SYSTEM SET log_connections = on');
  await database.query('SELECT pg_reload_conf()');
  // With this parameter, a login succeeds only with SCRAM-SHA-256-PLUS.
  const connection_url = `${database.connection.connection_url}&channel_binding=require`;
  relay = await startRelay(node, await createRole(node.client, { ...database.connection, connection_url }));
});
afterAll(async () => {
  await relay[Symbol.asyncDispose]();
  await node.close();
  await database.stop();
});

const shell = async (script: string): Promise<string> =>
  (await promisify(execFile)('bash', ['-eo', 'pipefail', '-c', script], { env: { ...process.env, URL: relay.url } }))
    .stdout;
const waitForSleep = (seconds: number): Promise<number> =>
  waitUntil(async () => (await database.query(sleepingSql, [`SELECT pg_sleep(${seconds})`])).length);
const sleepingSql = `SELECT FROM pg_stat_activity WHERE query = $1 AND wait_event = 'PgSleep'`;
const encodeStartup = (version: number, extra: readonly [string, Buffer][] = []): Buffer =>
  encodeStartupMessage({ version, parameters: new Map([['user', Buffer.from('app')], ...extra]) });
const encodePassword = (password: string): Buffer => encodeMessage('p', Buffer.from(`${password}\0`));
const countConnections = (): number => database.process.log().split('connection received').length;

async function logInRaw(startup: Buffer) {
  const socket = await openSocket(relay.port);
  socket.write(Buffer.concat([startup, encodePassword(relayPassword)]));
  const readUntilReady = async (): Promise<readonly Message[]> => {
    const messages: Message[] = [];
    while (messages.at(-1)?.type !== 'Z') messages.push(await readMessage(socket));
    return messages;
  };
  return { socket, readUntilReady, messages: await readUntilReady() };
}

test("uses TLS to the server, and passes on the client's parameters", async () => {
  const { client } = await openSession(`${relay.url}&application_name=shop&options=-c%20search_path%3Dorders`);
  const { rows } = await client.query(
    `SELECT ssl, current_setting('application_name') AS name, current_setting('search_path') AS path
      FROM pg_stat_ssl WHERE pid = pg_backend_pid()`,
  );
  expect(rows).toEqual([{ ssl: true, name: 'shop', path: 'orders' }]);
});

test("passes on the server's refusal", async () => {
  await expect(findAccount(relay.url.replace('/postgres?', '/absent?'))).rejects.toMatchObject({ code: '3D000' });
});

test('Ctrl-C in psql cancels a query', async () => {
  // Without sslmode, psql first asks for TLS.
  const psql = spawn('psql', ['-X', relay.url.replace(/\?.*/, ''), '-c', 'SELECT pg_sleep(600)']);
  const output = psql.stderr.toArray();
  await waitForSleep(600);
  psql.kill('SIGINT');
  expect((await output).join('')).toContain('canceling statement due to user request');
});

test('cancels a query with the long key of protocol 3.2', async () => {
  const { socket, messages, readUntilReady } = await logInRaw(encodeStartup(0x3_0002));
  const key = messages.find(({ type }) => type === 'K')!.body;
  expect(key.length).toBeGreaterThan(8);
  socket.write(encodeMessage('Q', Buffer.from('SELECT pg_sleep(601)\0')));
  await waitForSleep(601);
  await exchange(relay.port, encodeCancelRequest(key));
  expect((await readUntilReady()).find(({ type }) => type === 'E')?.body.toString()).toContain('57014');
});

test('tells a client that the server has an older protocol', async () => {
  const { messages } = await logInRaw(encodeStartup(0x3_0009, [['_pq_.future', Buffer.from('on')]]));
  expect(messages.find(({ type }) => type === 'v')?.body.toString()).toContain('_pq_.future');
});

test('declines GSSAPI encryption and TLS, and then authenticates', async () => {
  const requests = Buffer.from('0000000804d216300000000804d2162f', 'hex');
  const login = [requests, encodeStartup(0x3_0000), encodePassword(relayPassword), encodeMessage('X')];
  expect((await exchange(relay.port, Buffer.concat(login))).toString('latin1')).toMatch(/^NNR.*Z.{4}I$/s);
});

test('passes notifications to an idle session', async () => {
  const { client } = await openSession(relay.url);
  await client.query('LISTEN orders');
  const notified = once(client, 'notification');
  await database.query(`NOTIFY orders, 'teapot'`);
  expect(await notified).toMatchObject([{ payload: 'teapot' }]);
});

test('passes a pipeline that follows the password without a pause', async () => {
  const statement = [
    encodeMessage('P', Buffer.from('\0SELECT 42\0\0\0')),
    encodeMessage('B', Buffer.alloc(8)),
    encodeMessage('E', Buffer.alloc(5)),
    encodeMessage('S'),
  ];
  const pipeline = Array.from({ length: 1_000 }, () => statement).flat();
  const sent = [encodeStartup(0x3_0000), encodePassword(relayPassword), ...pipeline, encodeMessage('X')];
  expect((await exchange(relay.port, Buffer.concat(sent))).toString('latin1').match(/SELECT 1\0/g)).toHaveLength(1_000);
});

test('copies a gigabyte of rows to a reader that pauses, and rows to the server, with bounded memory', async () => {
  const before = process.memoryUsage().arrayBuffers;
  let peak = 0;
  const sampler = setInterval(() => (peak = Math.max(peak, process.memoryUsage().arrayBuffers - before)), 20);
  onTestFinished(() => clearInterval(sampler));
  const rows = `COPY (SELECT repeat('x', 99999) FROM generate_series(1, 10000)) TO STDOUT`;
  expect(await shell(`psql -X "$URL" -c "${rows}" | { sleep 3; wc -c; }`)).toBe('1000000000\n');
  const load = `-c 'CREATE TEMP TABLE t (n int)' -c 'COPY t FROM STDIN' -c 'SELECT sum(n) FROM t'`;
  expect(await shell(`seq 1000000 | psql -XAtq "$URL" ${load}`)).toBe('500000500000\n');
  expect(peak).toBeLessThan(200e6);
});

test('a wrong password, an unknown cancel key and a flood cause no connection to the database', async () => {
  const before = countConnections();
  await expect(findAccount(relay.url.replace(relayPassword, 'guess'))).rejects.toMatchObject({ code: '28P01' });
  expect(await exchange(relay.port, encodeCancelRequest(Buffer.alloc(8)))).toHaveLength(0);
  expect(await exchange(relay.port, Buffer.from('GET / HTTP/1.1\r\n\r\n'))).toHaveLength(0);
  const flood: Socket[] = [];
  for (let count = 0; count < 1_500; count++) flood.push((await openSocket(relay.port)).resume());
  await waitUntil(() => flood.filter(({ closed }) => closed).length >= 1_500 - 1_024);
  // The flood does not keep the application out.
  await findAccount(relay.url);
  await expect.poll(countConnections).toBe(before + 1);
  for (const socket of flood) socket.destroy();
});

test('logs in with MD5 to an account that has such a password', async () => {
  await database.query(`COPY (VALUES ('host all all all md5')) TO '${await findHbaFile()}'`);
  await database.query('SELECT pg_reload_conf()');
  const creation_statements = `SET password_encryption = md5; CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`;
  const connection = { ...database.connection, password_authentication: 'password' };
  await using own = await startRelay(node, await createRole(node.client, connection, { creation_statements }));
  const stored = await database.query('SELECT rolpassword FROM pg_authid WHERE rolname = $1', [
    await findAccount(own.url),
  ]);
  expect(stored).toEqual([{ rolpassword: expect.stringMatching(/^md5/) }]);
});

const findHbaFile = async (): Promise<string> => String((await database.query('SHOW hba_file'))[0]?.['hba_file']);

test('refuses a server whose certificate has another name or CA', async () => {
  const client_url = `postgresql://127.0.0.1:${database.port}/postgres?sslmode=verify-full`;
  const path = await createRole(node.client, { ...database.connection, client_url });
  await expect(startRelay(node, path)).rejects.toThrow(/does not match certificate/);
  await node.client.write(`database/config/${getRoleName(path)}`, {
    connection_url: database.connectionUrl.concat('?sslmode=disable'),
    client_url: client_url.replace('127.0.0.1', 'localhost'),
    tls_ca: (await createServerTls()).ca,
  });
  await expect(startRelay(node, path)).rejects.toThrow(/certificate/);
});

test('skips a standby, and follows a failover', async () => {
  const primary = await startPostgresql();
  onTestFinished(primary.stop);
  const standby = await primary.startReplica();
  onTestFinished(standby.stop);
  const path = await createRole(node.client, {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${standby.port},127.0.0.1:${primary.port}/postgres`,
    ...primary.admin,
  });
  await using own = await startRelay(node, path);
  const findPort = async (): Promise<number> =>
    (await (await openSession(own.url)).client.query('SELECT inet_server_port() AS port')).rows[0].port;
  expect(await findPort()).toBe(primary.port);
  const account = await findAccount(own.url);
  await expect.poll(() => standby.query('SELECT FROM pg_roles WHERE rolname = $1', [account])).toHaveLength(1);
  await primary.process.stop('SIGQUIT');
  await expect(findPort()).rejects.toMatchObject({ code: '08006' });
  await standby.query('SELECT pg_promote()');
  expect(await findPort()).toBe(standby.port);
});
