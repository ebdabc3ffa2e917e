import { createServer, type Socket } from 'node:net';
import type { DatabaseKind } from '@lockstep/database-plugin/database';
import { expect, test } from 'vitest';
import { mysql } from '../mysql/mysql.ts';
import { postgresql } from '../postgresql/postgresql.ts';
import { redis } from '../redis/redis.ts';

// A connection can be configured to point at a malicious server. Its responses must not exhaust the node's memory.

/**
 * Behavior of a fake database server: it sends an optional opening message and the scripted responses, then repeats
 * `chunk` forever.
 */
interface ServerScript {
  readonly kind: DatabaseKind;
  readonly greeting?: Buffer;
  /** Responses to the client's first messages, in order. */
  readonly responses: readonly Buffer[];
  readonly chunk: Buffer;
}

const filler = Buffer.alloc(60_000, 'x');

function postgresMessage(type: string, body: Buffer): Buffer {
  const head = Buffer.from(`${type}0000`);
  head.writeUInt32BE(body.length + 4, 1);
  return Buffer.concat([head, body]);
}
const postgresReady = Buffer.concat([postgresMessage('R', Buffer.alloc(4)), postgresMessage('Z', Buffer.from('I'))]);
const postgresColumn = postgresMessage('T', Buffer.from('\0\u0001c\0'.padEnd(22, '\0'), 'latin1'));
const postgresRow = postgresMessage('D', Buffer.concat([Buffer.from([0, 1, 0, 0, 0xea, 0x60]), filler]));

function mysqlPacket(sequence: number, body: Buffer): Buffer {
  return Buffer.concat([Buffer.from([body.length & 255, body.length >> 8, 0, sequence]), body]);
}
const mysqlGreeting = Buffer.concat([
  Buffer.from('\n5.7.0\0\u0001\0\0\x0012345678\0', 'latin1'),
  Buffer.from([0x00, 0x82, 33, 2, 0, 8, 0, 21, ...Buffer.alloc(10)]),
  Buffer.from('123456789012\0mysql_native_password\0'),
]);
const mysqlDone = Buffer.from([0, 0, 0, 2, 0, 0, 0]);

const redisDone = Buffer.from('+OK\r\n');

const scripts: { readonly [what: string]: ServerScript } = {
  'PostgreSQL sending endless rows': {
    kind: postgresql,
    responses: [postgresReady, postgresColumn],
    chunk: postgresRow,
  },
  'PostgreSQL sending an endless message': {
    kind: postgresql,
    responses: [postgresReady, Buffer.from([0x44, 0x7f, 0xff, 0xff, 0xff])],
    chunk: filler,
  },
  'PostgreSQL sending an endless greeting': {
    kind: postgresql,
    responses: [Buffer.from([0x52, 0x7f, 0xff, 0xff, 0xff])],
    chunk: filler,
  },
  'MySQL sending an endless message': {
    kind: mysql,
    greeting: mysqlPacket(0, mysqlGreeting),
    responses: [mysqlPacket(2, mysqlDone), mysqlPacket(1, mysqlDone)],
    chunk: Buffer.concat([Buffer.from([0xff, 0xff, 0xff, 1]), Buffer.alloc(0xffffff, 'x')]),
  },
  'Redis sending an endless string': {
    kind: redis,
    responses: [redisDone, Buffer.from('$2000000000\r\n')],
    chunk: filler,
  },
  'Redis sending an endless array': {
    kind: redis,
    responses: [redisDone, Buffer.from('*2000000000\r\n')],
    chunk: Buffer.from(`+${'x'.repeat(60_000)}\r\n`),
  },
};

test.each(Object.entries(scripts))('disconnects from %s', async (_, script) => {
  expect(await getVerifyError(script)).toContain('response exceeds');
});

test('rejects nested Redis arrays with too many values in total', async () => {
  const responses = [redisDone, Buffer.from('*200000\r\n')];
  const chunk = Buffer.from(`*60000\r\n${'+\r\n'.repeat(60_000)}`);
  expect(await getVerifyError({ kind: redis, responses, chunk })).toContain('250000 values');
});

test('truncates a long server error', async () => {
  const error = postgresMessage('E', Buffer.concat([Buffer.from('SERROR\0C42601\0M'), filler, Buffer.from('\0\0')]));
  const message = await getVerifyError({ kind: postgresql, responses: [postgresReady, error], chunk: Buffer.alloc(0) });
  expect(message).toMatch(/returned an error: x{989}\[truncated\] \(SQLSTATE 42601\)$/);
});

async function getVerifyError({ kind, ...script }: ServerScript): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => undefined));
    void playScript(socket, script);
  });
  const port = await new Promise<number>((resolve) => {
    server.listen(0, '127.0.0.1', () => resolve((server.address() as { readonly port: number }).port));
  });
  const url = kind === mysql ? `u:p@tcp(127.0.0.1:${port})/` : `postgresql://u:p@127.0.0.1:${port}/x?sslmode=disable`;
  const database = kind.open({ fields: { connection_url: url, host: '127.0.0.1', port }, password: undefined });
  try {
    return await database.verify(AbortSignal.timeout(50_000)).then(() => 'none', String);
  } finally {
    await database.close();
    for (const socket of sockets) socket.destroy();
    server.close();
  }
}

async function playScript(
  socket: Socket,
  { greeting, responses, chunk: piece }: Omit<ServerScript, 'kind'>,
): Promise<void> {
  if (greeting !== undefined) socket.write(greeting);
  for (const response of responses) {
    await new Promise((resolve) => {
      socket.once('data', resolve);
    });
    socket.write(response);
  }
  socket.resume();
  const writeMore = (): void => {
    if (!socket.destroyed && piece.length > 0) socket.write(piece, writeMore);
  };
  writeMore();
}
