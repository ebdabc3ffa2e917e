import { createHook } from 'node:async_hooks';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { tryEngine } from '@lockstep/contract/try-engine';
import { createTestNetwork } from '@lockstep/net/restricted-network.fixture';
import { expect, onTestFinished, test } from 'vitest';
import { database } from '../engine.ts';

const createNetwork = () => createTestNetwork('127.0.0.1/32');

/**
 * Verifies a connection to a server that sends `greeting`, and then one response for each request. The last repeats.
 */
async function verify(
  kind: 'postgresql' | 'mysql',
  greeting: string,
  responses: readonly (string | ((request: string) => string))[],
  network = createNetwork(),
): Promise<unknown> {
  const server = createServer((socket) => {
    let at = 0;
    socket.on('error', () => socket.destroy());
    socket.on('data', (request) => {
      const response = responses[at++] ?? responses.at(-1) ?? '';
      socket.write(typeof response === 'string' ? response : response(request.toString()), 'latin1');
    });
    socket.write(greeting, 'latin1');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const engine = tryEngine(database, { random: randomBytes, network });
  onTestFinished(engine.close);
  const login = '{{username}}:{{password}}';
  const connection_url =
    kind === 'mysql' ? `${login}@tcp(${host})/` : `postgresql://${login}@${host}/a?sslmode=disable`;
  const config = { plugin_name: `${kind}-database-plugin`, connection_url, username: 'admin', password: 'pw' };
  return await engine.request('write', 'config/a', config);
}

const encodeInteger = (value: number, bytes: number): string =>
  Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex').toString('latin1');
const encodeMessage = (type: string, body: string): string => type + encodeInteger(body.length + 4, 4) + body;
const names = Array.from({ length: 200 }, (_, at) => String(100 + at));

function verifyPostgresql(typeOid: number, rows: string, network = createNetwork()): Promise<unknown> {
  const columns = names.map((name) => `${name}${'\0'.repeat(7)}${encodeInteger(typeOid, 4)}${'\0'.repeat(8)}`);
  const ready = encodeMessage('Z', 'I');
  const description = encodeMessage('T', encodeInteger(columns.length, 2) + columns.join(''));
  return verify(
    'postgresql',
    '',
    [encodeMessage('R', '\0\0\0\0') + ready, description + rows + encodeMessage('C', 'SELECT 1\0') + ready, ready],
    network,
  );
}

test('rejects a small PostgreSQL response with many columns and many empty rows', async () => {
  await expect(verifyPostgresql(25, encodeMessage('D', '\0\0').repeat(5000))).rejects.toThrow('values');
});

test('does not parse a PostgreSQL timestamp, which takes quadratic time', async () => {
  const startMs = readOwnThreadCpuMs();
  await verifyPostgresql(1114, encodeMessage('D', `\0\x01${encodeInteger(80_000, 4)}${'1'.repeat(80_000)}`));
  expect(readOwnThreadCpuMs() - startMs).toBeLessThan(500);
});

test('rejects repeated SCRAM challenges, each of which would occupy the thread pool', async () => {
  const challenge = (request: string): string =>
    encodeMessage('R', `\0\0\0\x0br=${request.split(',r=')[1]}x,s=c2FsdA==,i=1`).repeat(50);
  const responses = [encodeMessage('R', '\0\0\0\x0aSCRAM-SHA-256\0\0'), challenge, encodeMessage('E', 'Mno\0\0')];
  await expect(verify('postgresql', '', responses)).rejects.toThrow('repeated an authentication message');
});

test('rejects a flood of PostgreSQL notices', async () => {
  await expect(verifyPostgresql(25, encodeMessage('N', '\0').repeat(250_001))).rejects.toThrow('values');
});

test('limits the bytes of a result although the server makes the driver write', async () => {
  const row = encodeMessage('D', `\0\x01${encodeInteger(60_000, 4)}${'a'.repeat(60_000)}`);
  const copyInResponse = encodeMessage('G', '\0\0\0');
  await expect(verifyPostgresql(25, (row + copyInResponse).repeat(200))).rejects.toThrow('exceeds 8388608 bytes');
});

test('disconnects after a malformed PostgreSQL message, which the driver would parse again for each chunk', async () => {
  await expect(verifyPostgresql(25, encodeMessage('N', 'S'))).rejects.toThrow('unterminated message');
});

test('does not parse a long PostgreSQL array', async () => {
  const array = `{${'{}'.repeat(100_000)}}`;
  const row = encodeMessage('D', `\0\x01${encodeInteger(array.length, 4)}${array}`);
  await expect(verifyPostgresql(1009, row)).rejects.toThrow('array');
});

test('counts the elements of many short PostgreSQL arrays', async () => {
  const array = `{${'{}'.repeat(60_000)}}`;
  const row = encodeMessage('D', `\0\x01${encodeInteger(array.length, 4)}${array}`);
  await expect(verifyPostgresql(1009, row.repeat(5))).rejects.toThrow('values');
});

test("limits the sum of a tenant's large results, but not its small ones", async () => {
  const network = createNetwork();
  const rows = encodeMessage('D', '\0\0').repeat(1_200);
  await verifyPostgresql(25, rows, network);
  const results = await Promise.all(
    Array.from({ length: 20 }, () => verifyPostgresql(25, rows, network).then(() => '', String)),
  );
  expect(results.join()).toContain('too much data');
  await verifyPostgresql(25, '', network);
});

test("derives a tenant's SCRAM keys one at a time, because disk writes use the same threads", async () => {
  const running = new Set<number>();
  let runningMax = 0;
  const hook = createHook({
    init: (id, type) => {
      if (type === 'PBKDF2REQUEST') runningMax = Math.max(runningMax, running.add(id).size);
    },
    before: (id) => void running.delete(id),
  }).enable();
  onTestFinished(() => void hook.disable());
  const challenge = (request: string): string =>
    encodeMessage('R', `\0\0\0\x0br=${request.split(',r=')[1]}x,s=c2FsdA==,i=50000`);
  const responses = [encodeMessage('R', '\0\0\0\x0aSCRAM-SHA-256\0\0'), challenge, encodeMessage('E', 'Mwrong\0\0')];
  const network = createNetwork();
  await Promise.all(
    Array.from({ length: 4 }, () => expect(verify('postgresql', '', responses, network)).rejects.toThrow('wrong')),
  );
  expect(runningMax).toBe(1);
});

const encodePackets = (first: number, bodies: readonly string[]): string =>
  bodies
    .map((body, at) => String.fromCharCode(body.length % 256, body.length >> 8, 0, (first + at) % 256) + body)
    .join('');
const greeting = `\x0a8.0.0\0\x01\0\0\0saltsalt\0\0\x82\x21\x02\0\0\0\x15${'\0'.repeat(10)}saltsaltsalt\0`;
const ok = '\0\0\0\x02\0\0\0';
const eof = '\xfe\0\0\x02\0';
const verifyMysql = (...responses: readonly string[]): Promise<unknown> =>
  verify('mysql', encodePackets(0, [greeting]), [...responses, encodePackets(1, [ok])]);
const encodeSwitch = (plugin: string): string => `\xfe${plugin}\0${'s'.repeat(20)}`;

test('accepts only a public key from a MySQL server, because parsing a private key can take minutes', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const logIn = (pem: string | Buffer): Promise<unknown> =>
    verifyMysql(
      encodePackets(2, [encodeSwitch('sha256_password')]),
      encodePackets(4, [`\x01${String(pem)}`]),
      encodePackets(6, [ok]),
    );
  await logIn(publicKey.export({ type: 'spki', format: 'pem' }));
  await expect(logIn(privateKey.export({ type: 'pkcs8', format: 'pem' }))).rejects.toThrow('public key');
});

test('rejects a MySQL login with many steps', async () => {
  const steps = Array.from({ length: 50 }, (_, at) =>
    encodePackets(2 + 2 * at, [encodeSwitch('mysql_native_password')]),
  );
  await expect(verifyMysql(...steps, encodePackets(102, [ok]))).rejects.toThrow('outside of queries');
});

test("writes nothing to the node's output for a MySQL packet that is out of order", async () => {
  const logged: unknown[] = [];
  const onLine = (line: unknown): void => void logged.push(line);
  subscribe('console.error', onLine);
  onTestFinished(() => void unsubscribe('console.error', onLine));
  await verifyMysql(encodePackets(9, [ok]), encodePackets(9, [ok]));
  expect(logged).toEqual([]);
});

test('does not parse a MySQL JSON value, which can hold millions of objects', async () => {
  const column = '\x03def\0\0\0\x01a\0\x0c\x21\0\0\0\0\0\xf5\0\0\0\0\0';
  const result = encodePackets(1, ['\x01', column, eof, '\x01[', eof]);
  await expect(verifyMysql(encodePackets(2, [ok]), result)).resolves.toBeDefined();
});

test('rejects a MySQL response with a million values', async () => {
  const columns = names.map((name) => `\x03def\0\0\0\x03${name}\0\x0c\x21\0\0\0\0\0\xfd\0\0\0\0\0`);
  const rows = Array.from({ length: 5000 }, () => '\xfb'.repeat(names.length));
  const result = encodePackets(1, [String.fromCharCode(names.length), ...columns, eof, ...rows, eof]);
  const responses = [encodePackets(2, [ok]), result, encodePackets(1, [ok])];
  await expect(verify('mysql', encodePackets(0, [greeting]), responses)).rejects.toThrow('values');
});

test('does not parse a MySQL geometry, which can hold millions of arrays', async () => {
  const column = '\x03def\0\0\0\x01a\0\x0c\x21\0\0\0\0\0\xff\0\0\0\0\0';
  const result = encodePackets(1, ['\x01', column, eof, '\x0d\0\0\0\0\x01\x03\0\0\0\0\0\0\0', eof]);
  await expect(verifyMysql(encodePackets(2, [ok]), result)).rejects.toThrow('GEOMETRY');
});
