import { connect } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LockstepError } from '@lockstep/contract/errors';
import type { ApiResponse, ApiRequest } from '../../request/api-request.ts';
import type { Listener } from '../listener.ts';
import { startHttpListener } from './http-server.ts';

const path = 'sys/storage/raft/snapshot';
const requestTimeoutMs = 1_500;
let listener: Listener;
let handler: (request: ApiRequest) => Promise<ApiResponse>;
const errors: unknown[] = [];

beforeAll(async () => {
  listener = await startHttpListener({
    host: '127.0.0.1',
    port: 0,
    streamedUploadPaths: new Set([path, `${path}-force`]),
    limits: { bodyBytesMax: 1000, headersTimeoutMs: requestTimeoutMs, requestTimeoutMs },
    onFault: (error) => errors.push(error),
    onRefused: async ({ refusal: rejection }) => rejection,
    handle: async (request) => await handler(request),
  });
});
afterAll(() => listener.close());

async function countBytes(body: AsyncIterable<Uint8Array> | undefined): Promise<number> {
  let bytes = 0;
  for await (const data of body ?? []) bytes += data.length;
  return bytes;
}

const createReply = (request: ApiRequest, data: { readonly [name: string]: number | string }): ApiResponse => ({
  kind: 'reply',
  requestId: request.requestId,
  reply: { data },
});
const consumeBody = async (request: ApiRequest): Promise<ApiResponse> =>
  createReply(request, { bytes: await countBytes(request.body) });
const denied: ApiResponse = { kind: 'error', code: 'denied', messages: ['permission denied'] };
const url = (): string => `http://127.0.0.1:${listener.port}/v1/${path}`;

/** Opens a raw connection that can send text and wait for the received data to match a pattern. */
function connectRaw(): { readonly send: (text: string) => void; readonly until: (pattern: RegExp) => Promise<string> } {
  const socket = connect(listener.port, '127.0.0.1');
  let received = '';
  return {
    send: (text) => socket.write(text, 'latin1'),
    until: (pattern) =>
      new Promise((resolve, reject) => {
        const check = (): void => {
          if (pattern.test(received)) resolve(received);
        };
        socket.on('data', (chunk) => {
          received += chunk.toString('latin1');
          check();
        });
        socket.on('close', () =>
          pattern.test(received) ? resolve(received) : reject(new Error(`closed after: ${received}`)),
        );
        socket.on('error', reject);
      }),
  };
}

test('rejects an unauthorized upload before reading its body', async () => {
  handler = async () => denied;
  const { send, until } = connectRaw();
  send(`POST /v1/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 100000000\r\nExpect: 100-continue\r\n\r\n`);
  expect(await until(/permission denied/)).toMatch(/^HTTP\/1\.1 403 /);
});

test('returns the error of an upload that is rejected midway', async () => {
  handler = async (request) => {
    for await (const _data of request.body ?? []) throw new LockstepError('invalid-input', 'the file is no snapshot');
    return denied;
  };
  const { send, until } = connectRaw();
  send(`POST /v1/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nab`);
  expect(await until(/the file is no snapshot/)).toMatch(/^HTTP\/1\.1 400 /);
  handler = consumeBody;
  send(`cdPOST /v1/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nxyz`);
  expect(await until(/"bytes":3/)).toContain('the file is no snapshot');
});

test('reports a truncated body to the handler', async () => {
  const { promise, resolve } = Promise.withResolvers<unknown>();
  handler = async (request) => {
    await countBytes(request.body).catch(resolve);
    return denied;
  };
  const socket = connect(listener.port, '127.0.0.1');
  socket.write(`POST /v1/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 1000\r\n\r\nabc`, () => socket.destroy());
  expect(await promise).toMatchObject({ code: 'invalid-input', message: 'request body ended early' });
});

test.each(['POST', 'PUT'])('streams a large %s body to the handler', async (method) => {
  handler = consumeBody;
  const received = await fetch(url(), { method, body: Buffer.alloc(5_000_000) });
  expect([received.status, await received.json()]).toMatchObject([200, { data: { bytes: 5_000_000 } }]);
});

test('lets an active upload exceed the request timeout', async () => {
  handler = consumeBody;
  const { send, until } = connectRaw();
  const started = performance.now();
  send(`POST /v1/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nab`);
  // Node checks for timeouts once a second. Wait for a second, stalled request to get a 408, which shows that the check
  // has run.
  const late = connectRaw();
  late.send('POST /v1/a HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nab');
  await late.until(/408/);
  expect(performance.now() - started).toBeGreaterThan(requestTimeoutMs);
  send('cd');
  expect(await until(/"bytes":4/)).toMatch(/^HTTP\/1\.1 200 /);
});

test('applies the body size limit to other paths', async () => {
  handler = consumeBody;
  const received = await fetch(`http://127.0.0.1:${listener.port}/v1/sys/other`, {
    method: 'POST',
    body: Buffer.alloc(1001),
  });
  expect(received.status).toBe(413);
});

let closed = 0;
function createStreamResponse(request: ApiRequest, chunks: AsyncIterable<Uint8Array>): ApiResponse {
  closed = 0;
  const { requestId } = request;
  const close = async (): Promise<void> => {
    closed++;
  };
  const contentType = 'application/octet-stream';
  return { kind: 'stream', requestId, contentType, fileName: 'a.snapshot', chunks, close };
}

test('sends a complete streamed response', async () => {
  handler = async (request) =>
    createStreamResponse(
      request,
      (async function* () {
        for (let i = 0; i < 60; i++) yield Buffer.alloc(100_000, i);
      })(),
    );
  const received = await fetch(url());
  expect([
    received.status,
    received.headers.get('transfer-encoding'),
    received.headers.get('content-disposition'),
  ]).toEqual([200, 'chunked', 'attachment; filename="a.snapshot"']);
  expect((await received.arrayBuffer()).byteLength).toBe(6_000_000);
  expect(closed).toBe(1);
});

test('aborts a streamed response that fails midway and reports the error', async () => {
  errors.length = 0;
  handler = async (request) =>
    createStreamResponse(
      request,
      (async function* () {
        yield Buffer.alloc(100_000);
        throw new LockstepError('sealed', 'Vault is sealed');
      })(),
    );
  const received = await fetch(url());
  await expect(received.arrayBuffer()).rejects.toThrow();
  expect(errors).toMatchObject([{ code: 'sealed' }]);
  expect(closed).toBe(1);
});

test('ends the stream when the client disconnects', async () => {
  const { promise, resolve } = Promise.withResolvers<void>();
  errors.length = 0;
  handler = async (request) =>
    createStreamResponse(
      request,
      (async function* () {
        try {
          for (;;) yield Buffer.alloc(100_000);
        } finally {
          resolve();
        }
      })(),
    );
  const socket = connect(listener.port, '127.0.0.1');
  socket.write(`GET /v1/${path} HTTP/1.1\r\nHost: a\r\n\r\n`);
  socket.once('data', () => socket.destroy());
  await promise;
  expect(errors).toEqual([]);
});

test.each([70_000, 700_000])(
  'keeps the connection usable after a handler abandons a body of %i bytes',
  async (bytes) => {
    handler = async (request) => {
      await request.body?.[Symbol.asyncIterator]().next();
      handler = consumeBody;
      return denied;
    };
    const { send, until } = connectRaw();
    send(`POST /v1/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${bytes}\r\n\r\n${'x'.repeat(bytes)}`);
    await until(/permission denied/);
    send(`POST /v1/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nxyz`);
    expect(await until(/"bytes":3/)).toContain('HTTP/1.1 200');
  },
);
