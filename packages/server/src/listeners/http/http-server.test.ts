import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ApiResponse, ApiRequest } from '../../request/api-request.ts';
import { headerBytesMax, tokenBytesMax } from '../limits.ts';
import { requestTargetBytesMax } from './http-request.ts';
import type { Listener } from '../listener.ts';
import { startHttpListener } from './http-server.ts';

let listener: Listener;
let lastRequest: ApiRequest | undefined;
let handler: (request: ApiRequest) => ApiResponse | Promise<ApiResponse>;
const errors: unknown[] = [];
const echo = (request: ApiRequest): ApiResponse => ({
  kind: 'reply',
  requestId: request.requestId,
  reply: { data: { operation: request.operation, path: request.path } },
});

beforeAll(async () => {
  listener = await startHttpListener({
    host: '127.0.0.1',
    port: 0,
    limits: { bodyBytesMax: 1000, headersTimeoutMs: 1500, requestTimeoutMs: 1500 },
    newRequestId: () => '5f2b0c1e-0000-4000-8000-000000000000',
    onFault: (error) => errors.push(error),
    onRefused: async ({ refusal: rejection }) => rejection,
    handle: async (request) => {
      lastRequest = request;
      return await handler(request);
    },
  });
});
afterAll(() => listener.close());

interface RawResponse {
  readonly status: number;
  readonly head: string;
  readonly body: string;
}

/** Sends raw bytes and returns everything received until the server closes the connection. */
function exchange(...packets: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(listener.port, '127.0.0.1');
    socket.setNoDelay(true);
    // Fail before a default timer, of 30 s or more, closes the connection.
    socket.setTimeout(20_000, () => socket.destroy(new Error('the server kept the connection open')));
    let received = '';
    socket.on('data', (chunk) => (received += chunk.toString('latin1')));
    socket.on('close', () => resolve(received));
    socket.on('error', reject);
    for (const packet of packets) socket.write(packet, 'latin1');
  });
}

function parse(text: string): RawResponse {
  const at = text.indexOf('\r\n\r\n');
  return { status: Number(text.slice(9, 12)), head: text.slice(0, at).toLowerCase(), body: text.slice(at + 4) };
}

async function send(
  method: string,
  target: string,
  {
    body = '',
    headers = {},
    reply = echo,
  }: { body?: string; headers?: Record<string, string>; reply?: typeof handler } = {},
): Promise<RawResponse> {
  handler = reply;
  lastRequest = undefined;
  const length =
    body === '' && !('Content-Length' in headers) ? {} : { 'Content-Length': String(Buffer.byteLength(body)) };
  const lines = Object.entries({ Host: 'x', Connection: 'close', ...length, ...headers }).map(([k, v]) => `${k}: ${v}`);
  return parse(
    await exchange(
      `${method} ${target} HTTP/1.1\r\n${lines.join('\r\n')}\r\n\r\n${Buffer.from(body).toString('latin1')}`,
    ),
  );
}

const parseErrors = (received: RawResponse): unknown => JSON.parse(received.body);

describe('invalid requests', () => {
  test.each<[string, string, Record<string, string>, string, number, string]>([
    ['GET', 'http://evil/v1/sys', {}, '', 400, 'absolute request target not allowed'],
    [
      'GET',
      `/v1/${'a'.repeat(requestTargetBytesMax)}`,
      {},
      '',
      400,
      `request target is longer than ${requestTargetBytesMax} bytes`,
    ],
    ['GET', '/v1/kv/%2e%2e/x', {}, '', 400, 'path contains relative segments'],
    ['GET', '/v1/a?list=maybe', {}, '', 400, 'list must be true or false'],
    ['GET', '/v1/a?list=true&list=false', {}, '', 400, 'list must be true or false'],
    ['GET', '/v1/a?scan=true&list=true', {}, '', 400, 'list and scan are mutually exclusive'],
    ['OPTIONS', '/v1/a', {}, '', 405, 'unsupported operation'],
    ['TRACE', '/v1/a', {}, '', 405, 'unsupported operation'],
    ['LINK', '/v1/a', {}, '', 405, 'unsupported operation'],
    ['HEAD', '/v1/a', {}, '', 405, ''],
    ['FOO', '/v1/a', {}, '', 405, 'unsupported operation'],
    ['POST', '/v1/sys/unseal?key=x', {}, '', 400, 'a write does not accept query parameters; send them in the body'],
    ['POST', '/v1/a', {}, '{"a":', 400, 'request body is not valid JSON'],
    ['POST', '/v1/a', {}, 'hello', 400, 'request body is not valid JSON'],
    ['POST', '/v1/a', {}, '[1]', 400, 'request body must be a JSON object'],
    ['POST', '/v1/a', {}, '{"x":{"__proto__":1}}', 400, 'request body has the forbidden key "__proto__"'],
    ['POST', '/v1/a', { 'Content-Encoding': 'gzip' }, '{}', 415, 'content-encoding is not supported'],
    ['PATCH', '/v1/a', {}, '{}', 415, 'a patch needs content type application/merge-patch+json'],
    [
      'PATCH',
      '/v1/a',
      { 'Content-Type': 'application/json' },
      '{}',
      415,
      'a patch needs content type application/merge-patch+json',
    ],
    ['GET', '/v1/a', { 'X-Vault-Token': 'a b' }, '', 400, 'malformed token'],
    ['GET', '/v1/a', { 'X-Vault-Token': 'a,b' }, '', 400, 'malformed token'],
    ['GET', '/v1/a', { 'X-Vault-Token': 'a\xe9' }, '', 400, 'malformed token'],
    ['GET', '/v1/a', { 'X-Vault-Token': 'a'.repeat(tokenBytesMax + 1) }, '', 400, 'malformed token'],
    ['GET', '/v1/a', { 'X-Vault-Policy-Override': 'x' }, '', 400, 'header x-vault-policy-override is not supported'],
    [
      'GET',
      '/v1/a',
      { 'Idempotency-Key': 'k'.repeat(129) },
      '',
      400,
      'header idempotency-key is longer than 128 bytes',
    ],
    ['GET', '/v1/a', { 'X-Lockstep-Timeout': '5' }, '', 400, 'header x-lockstep-timeout must be like 1500ms or 5s'],
    ['POST', '/v1/a', {}, `{"a":"${'x'.repeat(1000)}"}`, 413, 'request body is larger than 1000 bytes'],
  ])('%s %s %o %s: %i', async (method, target, headers, body, status, message) => {
    const received = await send(method, target, { headers, body });
    expect(received.status).toBe(status);
    if (method !== 'HEAD') expect(parseErrors(received)).toEqual({ errors: [message] });
    expect(received.head).toContain('content-type: application/json\r\n');
    expect(received.head).toContain('cache-control: no-store');
    if (status === 405) expect(received.head).toContain('allow: get, head, list, scan, post, put, patch, delete');
    expect(lastRequest).toBeUndefined();
  });

  test.each([
    [
      'duplicate Host headers',
      'GET /v1/a HTTP/1.1\r\nHost: a\r\nHost: b\r\nConnection: close\r\n\r\n',
      'duplicate host header',
    ],
    [
      'duplicate Authorization headers',
      'GET /v1/a HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer a\r\nAuthorization: Bearer b\r\nConnection: close\r\n\r\n',
      'duplicate authorization header',
    ],
    [
      'two tokens',
      'GET /v1/a HTTP/1.1\r\nHost: a\r\nX-Vault-Token: a\r\nX-Vault-Token: b\r\nConnection: close\r\n\r\n',
      'malformed token',
    ],
    [
      'duplicate Content-Length headers',
      'POST /v1/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n',
      'conflicting message length',
    ],
    [
      'Content-Length with chunked encoding',
      'POST /v1/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n',
      'transfer-encoding is unsupported or conflicts with content-length',
    ],
    [
      'an unknown transfer encoding',
      'POST /v1/a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: xchunked\r\n\r\n',
      'transfer-encoding is unsupported or conflicts with content-length',
    ],
    ['a space before the colon', 'GET /v1/a HTTP/1.1\r\nHost : a\r\n\r\n', 'malformed request'],
    ['bytes that are not HTTP', '\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03', 'malformed request'],
    ['a peer frame', '\x00\x00\x00\x10garbagegarbage!!', 'malformed request'],
  ])('%s', async (_name, bytes, message) => {
    const received = parse(await exchange(bytes));
    expect(received.status).toBe(400);
    expect(parseErrors(received)).toEqual({ errors: [message] });
  });

  test('rejects oversized headers', async () => {
    const received = await send('GET', '/v1/a', { headers: { 'X-Long': 'x'.repeat(headerBytesMax) } });
    expect(received.status).toBe(431);
    expect((await send('GET', '/v1/a', { headers: { 'X-Long': 'x'.repeat(20 * 1024) } })).status).toBe(200);
  });

  test('times out incomplete headers and bodies', async () => {
    handler = echo;
    const [head, body] = await Promise.all([
      exchange('GET /v1/a HTTP/1.1\r\nHost: a\r\nX-'),
      exchange('POST /v1/a HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n{'),
    ]);
    expect(parseErrors(parse(head))).toEqual({ errors: ['request was not complete in time'] });
    expect(parse(body).status).toBe(408);
  });

  test("returns Vault's empty 404 for a path outside /v1/", async () => {
    const received = await send('GET', '/ui/vault');
    expect(received.status).toBe(404);
    expect(parseErrors(received)).toEqual({ errors: [] });
  });

  test('returns 413 for an oversized chunked body', async () => {
    const chunk = `3e8\r\n${'x'.repeat(1000)}\r\n`;
    const head = 'POST /v1/a HTTP/1.1\r\nHost: a\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n';
    const received = parse(await exchange(head, chunk, chunk, chunk, '0\r\n\r\n'));
    expect(received.status).toBe(413);
  });

  test('returns 413 instead of 100 Continue for an oversized body', async () => {
    const received = await exchange(
      'POST /v1/a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1001\r\n\r\n',
    );
    expect(received).toMatch(/^HTTP\/1\.1 413 /);
    expect(received.toLowerCase()).toContain('connection: close');
  });

  test('keeps serving after invalid requests', async () => {
    expect((await send('GET', '/v1/a')).status).toBe(200);
    expect(errors).toEqual([]);
  });
});

describe('request parsing', () => {
  test.each<[string, string, Record<string, string>, string, object]>([
    ['GET', '/v1/a/b?version=2', {}, '', { operation: 'read', path: 'a/b', data: { version: '2' } }],
    ['GET', '/v1/a?list=True', {}, '', { operation: 'list', path: 'a', data: {} }],
    ['GET', '/v1/a/?list=1&after=x', {}, '', { operation: 'list', path: 'a', data: { after: 'x' } }],
    ['GET', '/v1/a?list=false', {}, '', { operation: 'read', data: {} }],
    ['GET', '/v1/a', {}, '{"ignored":1}', { operation: 'read', data: {} }],
    ['LIST', '/v1/kv/metadata/', {}, '', { operation: 'list', path: 'kv/metadata', data: {} }],
    ['POST', '/v1/a', {}, '{"k":[1,null]}', { operation: 'write', data: { k: [1, null] } }],
    ['PUT', '/v1/a', {}, '{"k":"é"}', { operation: 'write', data: { k: 'é' } }],
    ['PUT', '/v1/a', { 'Content-Type': 'text/plain' }, ' \n{"k":1}', { data: { k: 1 } }],
    ['POST', '/v1/a', { 'Content-Type': 'application/x-www-form-urlencoded' }, '{"k":1}', { data: { k: 1 } }],
    [
      'POST',
      '/v1/a',
      { 'Content-Type': 'application/x-www-form-urlencoded' },
      'k=1&l=a+b',
      { data: { k: '1', l: 'a b' } },
    ],
    [
      'POST',
      '/v1/a',
      { 'Content-Type': 'application/json', 'Content-Length': '0' },
      '',
      { operation: 'write', data: {} },
    ],
    ['POST', '/v1/a', {}, 'null', { data: {} }],
    [
      'PATCH',
      '/v1/a',
      { 'Content-Type': 'application/merge-patch+json; charset=utf-8' },
      '{"k":null}',
      { operation: 'patch', data: { k: null } },
    ],
    ['DELETE', '/v1/a?versions=1&versions=2', {}, '', { operation: 'delete', data: { versions: ['1', '2'] } }],
    [
      'HEAD',
      '/v1/sys/health?standbyok=true',
      {},
      '',
      { operation: 'read', path: 'sys/health', data: { standbyok: 'true' } },
    ],
    [
      'GET',
      '/v1/a',
      { 'X-Vault-Namespace': 'team', 'X-Vault-Wrap-TTL': '60s', 'Idempotency-Key': 'k-1', 'X-Lockstep-Timeout': '5s' },
      '',
      { namespace: 'team', wrapTtl: '60s', idempotencyKey: 'k-1', deadlineMs: 5000 },
    ],
    ['GET', '/v1/a', { 'X-Lockstep-Timeout': '9999s' }, '', { deadlineMs: 90_000 }],
    [
      'GET',
      '/v1/a',
      {},
      '',
      {
        transport: 'http',
        remoteAddress: '127.0.0.1',
        token: undefined,
        deadlineMs: undefined,
        requestId: '5f2b0c1e-0000-4000-8000-000000000000',
      },
    ],
  ])('%s %s %o %s', async (method, target, headers, body, expected) => {
    const received = await send(method, target, { headers, body });
    expect(received.status).toBe(200);
    expect(lastRequest).toMatchObject(expected);
  });

  test.each([
    { 'X-Vault-Token': 'hvs.abc' },
    { Authorization: 'Bearer hvs.abc' },
    { 'X-Vault-Token': 'hvs.abc', Authorization: 'bearer hvs.abc' },
    { 'X-Vault-Token': 'hvs.abc', Authorization: 'Basic eDp5' },
  ] as const)('extracts the token from %o', async (headers) => {
    await send('GET', '/v1/a', { headers: { ...headers } });
    expect(lastRequest?.token?.revealText()).toBe('hvs.abc');
  });

  test('the namespace is echoed', async () => {
    expect((await send('GET', '/v1/a', { headers: { 'X-Vault-Namespace': 'root' } })).head).toContain(
      'x-vault-namespace: root',
    );
  });

  test('aborts the request when the client disconnects', async () => {
    let aborted: (reason: string) => void;
    const seen = new Promise<string>((resolve) => (aborted = resolve));
    handler = (request) =>
      new Promise((resolve) => {
        request.signal.addEventListener('abort', () => {
          aborted('aborted');
          resolve(echo(request));
        });
        socket.destroy();
      });
    const socket = connect(listener.port, '127.0.0.1', () => socket.write('GET /v1/a HTTP/1.1\r\nHost: a\r\n\r\n'));
    expect(await seen).toBe('aborted');
  });
});

describe('replies', () => {
  const reply =
    (parts: Partial<Extract<ApiResponse, { kind: 'reply' }>>): typeof handler =>
    (request) => ({
      kind: 'reply',
      requestId: request.requestId,
      reply: {},
      ...parts,
    });
  const emptyEnvelope = {
    request_id: '5f2b0c1e-0000-4000-8000-000000000000',
    lease_id: '',
    renewable: false,
    lease_duration: 0,
    data: null,
    wrap_info: null,
    warnings: null,
    auth: null,
  };

  test('returns data in a complete envelope with the exact content type', async () => {
    const received = await send('GET', '/v1/a', {
      reply: reply({ reply: { data: { a: 1 }, lease: { id: 'x/1', isRenewable: true, ttlSeconds: 60 } } }),
    });
    expect(JSON.parse(received.body)).toEqual({
      ...emptyEnvelope,
      data: { a: 1 },
      lease_id: 'x/1',
      renewable: true,
      lease_duration: 60,
    });
    expect(Object.keys(JSON.parse(received.body))).toEqual(Object.keys(emptyEnvelope));
    expect(received.head).toContain('content-type: application/json\r\n');
    expect(received.head).toContain('cache-control: no-store');
  });

  test('returns a lease without data, as for a renewal', async () => {
    const lease = { id: 'x/1', isRenewable: true, ttlSeconds: 60 };
    const received = await send('PUT', '/v1/sys/leases/renew', { reply: reply({ reply: { lease } }) });
    expect(JSON.parse(received.body)).toEqual({
      ...emptyEnvelope,
      lease_id: 'x/1',
      renewable: true,
      lease_duration: 60,
    });
  });

  test("returns auth in Vault's format", async () => {
    const auth = {
      clientToken: 't',
      accessor: 'a',
      policies: ['p'],
      metadata: { m: '1' },
      leaseDurationSeconds: 5,
      isRenewable: true,
      isOrphan: false,
      tokenType: 'service' as const,
      numUses: 0,
    };
    const received = await send('POST', '/v1/a', { reply: reply({ reply: { auth } }) });
    expect(JSON.parse(received.body)).toEqual({
      ...emptyEnvelope,
      auth: {
        client_token: 't',
        accessor: 'a',
        policies: ['p'],
        token_policies: ['p'],
        metadata: { m: '1' },
        lease_duration: 5,
        renewable: true,
        entity_id: '',
        token_type: 'service',
        orphan: false,
        mfa_requirement: null,
        num_uses: 0,
      },
    });
  });

  test('returns 204 for an empty reply, with the content type that Vault Proxy needs to detect a revocation', async () => {
    for (const method of ['POST', 'DELETE']) {
      const received = await send(method, '/v1/a', { reply: reply({}) });
      expect(received).toMatchObject({ status: 204, body: '' });
      expect(received.head).toContain('content-type: application/json');
      expect(received.head).not.toContain('content-length');
    }
  });

  test.each<[string, object]>([
    ['GET', {}],
    ['LIST', {}],
    ['LIST', { data: { keys: [] } }],
  ])('returns 404 for an empty %s result (%o)', async (method, parts) => {
    const received = await send(method, '/v1/a', { reply: reply({ reply: parts }) });
    expect(received.status).toBe(404);
    expect(JSON.parse(received.body)).toEqual({ errors: [] });
  });

  test('returns a reply that has only warnings', async () => {
    const received = await send('POST', '/v1/a', { reply: reply({ reply: { warnings: ['w'] } }) });
    expect(JSON.parse(received.body)).toEqual({ ...emptyEnvelope, warnings: ['w'] });
  });

  test('sends a raw reply unchanged', async () => {
    const received = await send('GET', '/v1/pki/crl', {
      reply: reply({ reply: { raw: { contentType: 'application/pkix-crl', body: Buffer.from([0x30, 0xff]) } } }),
    });
    expect(received.head).toContain('content-type: application/pkix-crl\r\n');
    expect(received.body).toBe('0\xff');
  });

  test('sends a flat reply with its own status and no envelope', async () => {
    const received = await send('GET', '/v1/sys/health', {
      reply: () => ({ kind: 'flat', status: 503, body: { sealed: true } }),
    });
    expect(received).toMatchObject({ status: 503, body: '{"sealed":true}' });
  });

  test.each(['sys/mounts', 'sys/mounts/kv', 'sys/auth', 'sys/policy/x', 'sys/capabilities-self', 'sys/audit'])(
    '%s repeats its data at the top level',
    async (path) => {
      const received = await send('GET', `/v1/${path}`, {
        reply: reply({ reply: { data: { 'kv/': 1, data: 'hidden' } } }),
      });
      expect(JSON.parse(received.body)).toEqual({ ...emptyEnvelope, 'kv/': 1, data: { 'kv/': 1, data: 'hidden' } });
    },
  );

  test.each(['sys/policies/acl/x', 'kv/sys/mounts', 'sys/mountsx', 'sys/leases'])(
    '%s does not repeat its data at the top level',
    async (path) => {
      const received = await send('GET', `/v1/${path}`, { reply: reply({ reply: { data: { a: 1 } } }) });
      expect(JSON.parse(received.body)).toEqual({ ...emptyEnvelope, data: { a: 1 } });
    },
  );

  test('an error can include data and Retry-After', async () => {
    const deleted = await send('GET', '/v1/a', {
      reply: () => ({ kind: 'error', code: 'not-found', messages: [], body: { data: null } }),
    });
    expect(deleted.status).toBe(404);
    expect(JSON.parse(deleted.body)).toEqual({ ...emptyEnvelope, request_id: '', data: { data: null } });
    const limited = await send('GET', '/v1/a', {
      reply: () => ({ kind: 'error', code: 'rate-limited', messages: ['slow down'], retryAfterSeconds: 1.2 }),
    });
    expect(limited.head).toContain('retry-after: 2');
  });

  test('logs an unexpected error and returns only "internal error"', async () => {
    errors.length = 0;
    const error = new Error('secret detail');
    const received = await send('GET', '/v1/a', { reply: () => Promise.reject(error) });
    expect(received).toMatchObject({ status: 500, body: '{"errors":["internal error"]}' });
    expect(errors).toEqual([error]);
  });
});

test('a closing listener completes requests in flight, then closes their connections', async () => {
  let release: () => void = () => {};
  const closing = await startHttpListener({
    host: '127.0.0.1',
    port: 0,
    onFault: () => {},
    onRefused: async ({ refusal: rejection }) => rejection,
    handle: (request) => new Promise((resolve) => (release = () => resolve(echo(request)))),
  });
  const socket = connect(closing.port, '127.0.0.1');
  let received = '';
  socket.on('data', (chunk) => (received += chunk.toString()));
  const closed = new Promise((resolve) => socket.once('close', resolve));
  const started = new Promise<void>((resolve) => {
    const before = release;
    const poll = (): void => {
      if (release === before) setImmediate(poll);
      else resolve();
    };
    socket.write('GET /v1/a HTTP/1.1\r\nHost: a\r\n\r\n', poll);
  });
  await started;
  const done = closing.close();
  release();
  await Promise.all([done, closed]);
  expect(received).toContain('200 OK');
  expect(received).toContain('Connection: close');
});
