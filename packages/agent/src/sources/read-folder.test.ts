import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { openHttpClient } from '@lockstep/client/http-client';
import { expect, it, onTestFinished } from 'vitest';
import { readFolder } from './read-folder.ts';

it.each([
  ['a secret', [{ keys: ['a', 'b'] }, { key: 'value' }]],
  ['a subfolder', [{ keys: ['a/'] }]],
])('fails if the mount is disabled from the request for %s on', async (_, responses) => {
  const remaining = [...responses];
  const server = createServer((_request, response) => {
    const data = remaining.shift();
    if (data === undefined) response.writeHead(404, { 'Content-Type': 'application/json' }).end('{"errors":[]}');
    else response.setHeader('Content-Type', 'application/json').end(JSON.stringify({ request_id: 'a', data }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = openHttpClient({ addresses: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`] });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const folder = { path: 'kv/apps/', apiPath: 'kv/apps/', listPath: 'kv/apps/', engine: 'kv-v1' } as const;
  await expect(readFolder(client, folder, { idempotencyKey: 'a', signal: undefined })).rejects.toThrow(
    'has no secrets',
  );
});
