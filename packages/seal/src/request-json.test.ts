import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { requestJson } from './request-json.ts';

test('an error that echoes the request contains neither the token nor the key', async ({ signal }) => {
  const server = createServer((request, response) => {
    response.writeHead(400).write(`${request.headers.authorization} `);
    request.pipe(response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const request = { headers: { Authorization: 'Bearer a-token' }, body: { plaintext: 'a-key' } };
  await expect(requestJson({ name: 'a', url, method: 'POST', signal, ...request })).rejects.toThrow(
    'Bearer [secret] {"plaintext":"[secret]"}',
  );
});
