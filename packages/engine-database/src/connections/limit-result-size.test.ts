import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, onTestFinished, test } from 'vitest';
import { database } from '../engine.ts';

/** Verifies a connection to a server that sends `greeting`, and then one response for each request. The last repeats. */
async function verify(kind: 'postgresql' | 'mysql', greeting: string, responses: readonly string[]): Promise<unknown> {
  const server = createServer((socket) => {
    let at = 0;
    socket.on('error', () => socket.destroy());
    socket.on('data', () => socket.write(responses[at++] ?? responses.at(-1) ?? '', 'latin1'));
    socket.write(greeting, 'latin1');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const engine = tryEngine(database, { random: randomBytes });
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

function verifyPostgresql(typeOid: number, rows: string): Promise<unknown> {
  const columns = names.map((name) => `${name}${'\0'.repeat(7)}${encodeInteger(typeOid, 4)}${'\0'.repeat(8)}`);
  const ready = encodeMessage('Z', 'I');
  const description = encodeMessage('T', encodeInteger(columns.length, 2) + columns.join(''));
  return verify('postgresql', '', [
    encodeMessage('R', '\0\0\0\0') + ready,
    description + rows + encodeMessage('C', 'SELECT 1\0') + ready,
    ready,
  ]);
}

test('rejects a small PostgreSQL response with many columns and many empty rows', async () => {
  await expect(verifyPostgresql(25, encodeMessage('D', '\0\0').repeat(5000))).rejects.toThrow('values');
});

test('does not parse a PostgreSQL timestamp, which takes quadratic time', async () => {
  const startMs = readOwnThreadCpuMs();
  await verifyPostgresql(1114, encodeMessage('D', `\0\x01${encodeInteger(80_000, 4)}${'1'.repeat(80_000)}`));
  expect(readOwnThreadCpuMs() - startMs).toBeLessThan(500);
});

test('rejects a MySQL response with a million values', async () => {
  const encodePackets = (first: number, bodies: readonly string[]): string =>
    bodies.map((body, at) => String.fromCharCode(body.length, 0, 0, (first + at) % 256) + body).join('');
  const greeting = `\x0a8.0.0\0\x01\0\0\0saltsalt\0\0\x82\x21\x02\0\0\0\x15${'\0'.repeat(10)}saltsaltsalt\0`;
  const [ok, eof] = ['\0\0\0\x02\0\0\0', '\xfe\0\0\x02\0'];
  const columns = names.map((name) => `\x03def\0\0\0\x03${name}\0\x0c\x21\0\0\0\0\0\xfd\0\0\0\0\0`);
  const rows = Array.from({ length: 5000 }, () => '\xfb'.repeat(names.length));
  const result = encodePackets(1, [String.fromCharCode(names.length), ...columns, eof, ...rows, eof]);
  const responses = [encodePackets(2, [ok]), result, encodePackets(1, [ok])];
  await expect(verify('mysql', encodePackets(0, [greeting]), responses)).rejects.toThrow('values');
});
