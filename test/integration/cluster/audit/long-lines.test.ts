import { createSocket } from 'node:dgram';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parseAuditedAction } from '@lockstep/audit/query-trail';
import { verifyAuditTrail } from '@lockstep/audit/verify-trail';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';

// Tests that a client cannot hide a request from a device that limits the size or content of a line.
const received = { syslog: [] as string[], socket: [] as string[], http: [] as string[] };
const syslog = createSocket({ type: 'udp4', recvBufferSize: 1024 * 1024 });
const socket = createSocket({ type: 'udp4', recvBufferSize: 1024 * 1024 });
const collector = createServer((request, response) => {
  void text(request).then((line) => {
    const status = line.length > 20_000 ? 413 : line.includes('<script>') ? 403 : 204;
    if (status === 204) received.http.push(line);
    response.writeHead(status).end();
  });
});
let node: TestNode;
let file: string;

beforeAll(async () => {
  syslog.on('message', (message) => received.syslog.push(`${String(message).replace(/^[^{]*/, '')}\n`));
  socket.on('message', (message) => received.socket.push(String(message)));
  await new Promise<void>((resolve) => syslog.bind(0, '127.0.0.1', resolve));
  await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve));
  await new Promise<void>((resolve) => collector.listen(0, '127.0.0.1', resolve));
  const uri = `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
  node = await startTestNode({
    hasKv: true,
    change: (config) => {
      file = join(dirname(config.dataDirectory), 'all.log');
      const audit = [
        { type: 'file', path: file },
        { type: 'syslog', name: 'syslog', options: { address: `udp://127.0.0.1:${syslog.address().port}` } },
        {
          type: 'socket',
          name: 'socket',
          options: { address: `127.0.0.1:${socket.address().port}`, socket_type: 'udp' },
        },
        { type: 'http', name: 'http', options: { uri } },
      ];
      return { ...config, audit };
    },
  });
  await node.data('POST', 'secret/data/a', { data: { b: 'c' } });
});
afterAll(async () => {
  await node.close();
  syslog.close();
  socket.close();
  collector.close();
});

const manyFields = Object.fromEntries(Array.from({ length: 1_500 }, (_, at) => [`field-${at}`, 'value']));
const requests = [
  ['a long User-Agent', 'GET', { headers: { 'User-Agent': '"'.repeat(33_000) } }],
  ['a header that a firewall refuses', 'GET', { headers: { 'User-Agent': '<script>' } }],
  ['a long field name', 'POST', { body: { data: {}, ['n'.repeat(200_000)]: 1 } }],
  ['many fields', 'POST', { body: { data: manyFields } }],
  ['a large response', 'GET', {}],
] as const;

test.each(requests)('every device learns who sent a request with %s', async (_, method, options) => {
  const { status, body } = await node.call(method, 'secret/data/a', options);
  expect(status).toBe(200);
  const findActions = (lines: readonly string[]): unknown =>
    lines
      .flatMap((line) => parseAuditedAction(line)?.action ?? [])
      .filter(({ requestId }) => requestId === body['request_id'])
      .map((action) => ({ ...action, time: '' }))
      .toSorted((a, b) => a.outcome.localeCompare(b.outcome));
  const readFile = (): unknown => findActions(readFileSync(file, 'utf8').split('\n'));
  await expect
    .poll(readFile)
    .toMatchObject([
      { path: 'secret/data/a', accessor: expect.stringMatching(/^hmac/), outcome: 'succeeded' },
      { outcome: 'unknown' },
    ]);
  for (const lines of Object.values(received)) await expect.poll(() => findActions(lines)).toEqual(readFile());
});

test('only a device with a limit gets shortened lines, and they are part of its hash chain', async () => {
  expect(readFileSync(file, 'utf8')).not.toContain('"shortened"');
  expect(received.syslog.join('')).toContain('"shortened":true');
  const copy = join(dirname(file), 'syslog.log');
  writeFileSync(copy, received.syslog.join(''));
  expect(await verifyAuditTrail([copy])).toMatchObject({ problems: [] });
});
