import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { openHttpRelay } from './http-relay.ts';

test("drops a response that exceeds the request's limit", async () => {
  const server = createServer((_, response) => response.setHeader('X-Lockstep-Epoch', 'c:0').end('x'.repeat(100)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const relay = openHttpRelay({ addresses: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`] });
  onTestFinished(() => {
    relay.close();
    server.close();
  });
  const request = { method: 'POST', target: '/v1/a', headers: {}, body: undefined };
  expect(await relay.send({ ...request, responseBytesMax: 100 }, {})).toMatchObject({ kind: 'response', status: 200 });
  expect(await relay.send({ ...request, responseBytesMax: 99 }, {})).toMatchObject({
    kind: 'unknown',
    message: expect.stringContaining('exceeds 99 bytes'),
  });
});
