import vault from 'node-vault';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiResponse, ApiRequest } from '../request/api-request.ts';
import { startHttpListener } from './http/http-server.ts';
import type { Listener } from './listener.ts';
import { testCertificate } from './test-certificate.fixture.ts';

// Tests the node-vault client against the HTTP listener over TLS, with a stub handler that stores one secret.
let listener: Listener;
let client: vault.client;
let stored: { readonly [name: string]: unknown } | undefined;

async function handle(request: ApiRequest): Promise<ApiResponse> {
  const reply = (data?: object): ApiResponse => ({
    kind: 'reply',
    requestId: request.requestId,
    reply: data === undefined ? {} : { data: JSON.parse(JSON.stringify(data)) },
  });
  if (request.path === 'sys/seal-status')
    return { kind: 'flat', status: 200, body: { sealed: false, t: 3, n: 5, progress: 0, version: '1.21.4' } };
  if (request.token?.revealText() !== 'hvs.root')
    return { kind: 'error', code: 'denied', messages: ['permission denied'] };
  if (request.path === 'sys/mounts')
    return reply({ 'secret/': { type: 'kv', description: '', config: { default_lease_ttl: 0, max_lease_ttl: 0 } } });
  switch (request.operation) {
    case 'write':
    case 'patch':
      stored = { ...stored, ...request.data };
      return reply();
    case 'delete':
      stored = undefined;
      return reply();
    case 'list':
    case 'scan':
      return reply({ keys: stored === undefined ? [] : ['a'] });
    case 'read':
      return reply(stored);
  }
}

beforeAll(async () => {
  listener = await startHttpListener({
    host: '127.0.0.1',
    port: 0,
    tls: testCertificate,
    handle,
    onRefused: async ({ refusal: rejection }) => rejection,
    onFault: (error) => {
      throw error;
    },
  });
  client = vault({
    endpoint: `https://127.0.0.1:${listener.port}`,
    token: 'hvs.root',
    requestOptions: { ca: testCertificate.cert },
  });
});
afterAll(() => listener.close());

test('writes, reads, lists and deletes', async () => {
  await client.write('secret/a', { value: 'x' });
  expect((await client.read('secret/a')).data).toEqual({ value: 'x' });
  expect((await client.list('secret')).data).toEqual({ keys: ['a'] });
  await client.delete('secret/a');
  await expect(client.read('secret/a')).rejects.toThrow('Status 404');
  await expect(client.list('secret')).rejects.toThrow('Status 404');
});

test('patches with its own content type', async () => {
  await client.write('secret/a', { value: 'x', other: 1 });
  await client.update('secret/a', { value: 'y' });
  expect((await client.read('secret/a')).data).toEqual({ value: 'y', other: 1 });
});

test('reads top-level mount data and the seal status', async () => {
  expect(await client.mounts()).toHaveProperty(['secret/', 'type'], 'kv');
  expect(await client.status()).toMatchObject({ sealed: false, t: 3, n: 5 });
});

test('receives error messages', async () => {
  const unauthorizedClient = vault({
    endpoint: `https://127.0.0.1:${listener.port}`,
    token: 'hvs.other',
    requestOptions: { ca: testCertificate.cert },
  });
  await expect(unauthorizedClient.read('secret/a')).rejects.toThrow('permission denied');
});
