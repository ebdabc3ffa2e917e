import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import type { Client, ClientOptions } from './client.ts';
import { EndpointList } from './endpoints/endpoint-list.ts';
import { EpochTracker } from './epoch-tracker.ts';
import { openHttpClient, buildRequestTarget, loadTlsSettings, openEndpoint } from './http-client.ts';
import { subscribeToEvents } from './http-events.ts';
import { openHttpRelay } from './http-relay.ts';

type Handler = (request: IncomingMessage, response: ServerResponse, body: string) => void;
const opened: { close: () => void }[] = [];
afterEach(() => {
  for (const item of opened.splice(0)) item.close();
});

async function startServer(handler: Handler): Promise<string> {
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk) => (body += chunk));
    request.on('end', () => handler(request, response, body));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  opened.push({
    close: () => {
      server.closeAllConnections();
      server.close();
    },
  });
  const address = server.address();
  return `http://127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`;
}

function createClient(addresses: readonly string[], options: Partial<ClientOptions> = {}): Client {
  const created = openHttpClient({ addresses, deadlineMs: 5000, token: 'hvs.x', ...options });
  opened.push(created);
  return created;
}

const json =
  (status: number, body: object, headers: Record<string, string> = {}): Handler =>
  (_request, response) => {
    response.writeHead(status, { 'Content-Type': 'application/json', ...headers });
    response.end(JSON.stringify(body));
  };
const envelope = {
  request_id: 'r',
  lease_id: '',
  renewable: false,
  lease_duration: 0,
  data: { a: 1 },
  wrap_info: null,
  warnings: null,
  auth: null,
};
const ok = json(200, envelope);

test('sends a write and parses the response', async () => {
  let seen: { method: string | undefined; url: string | undefined; headers: object; body: string } | undefined;
  const address = await startServer((request, response, body) => {
    seen = { method: request.method, url: request.url, headers: request.headers, body };
    ok(request, response, body);
  });
  expect(
    await createClient([address]).request('write', 'kv/data/a b', { data: { x: 1 } }, { idempotencyKey: 'k' }),
  ).toEqual({
    kind: 'applied',
    data: { a: 1 },
    address,
  });
  expect(seen).toMatchObject({ method: 'PUT', url: '/v1/kv/data/a%20b', body: '{"data":{"x":1}}' });
  expect(seen?.headers).toMatchObject({
    'x-vault-token': 'hvs.x',
    'idempotency-key': 'k',
    'x-lockstep-timeout': expect.stringMatching(/^\d+ms$/),
  });
});

test('lets a request override the idempotency key setting', async () => {
  const keys: unknown[] = [];
  const address = await startServer((request, response, body) => {
    keys.push(request.headers['idempotency-key']);
    ok(request, response, body);
  });
  await createClient([address]).request('write', 'pki/issue/web', {}, { idempotencyKeys: 'none' });
  await createClient([address], { idempotencyKeys: 'none' }).request(
    'write',
    'x',
    {},
    { idempotencyKeys: 'each-write' },
  );
  expect(keys).toEqual([undefined, expect.any(String)]);
});

test('requests response wrapping', async () => {
  let wrapTtl: unknown;
  const address = await startServer((request, response, body) => {
    wrapTtl = request.headers['x-vault-wrap-ttl'];
    json(200, { ...envelope, data: null, wrap_info: { token: 'hvs.w', accessor: 'a', ttl: 60 } })(
      request,
      response,
      body,
    );
  });
  const outcome = await createClient([address]).request('read', 'secret/data/a', undefined, { wrapSeconds: 60 });
  expect(outcome).toMatchObject({ data: {}, wrapped: { token: 'hvs.w', accessor: 'a', ttlSeconds: 60 } });
  expect(wrapTtl).toBe('60s');
});

test('issues a certificate', async () => {
  let url: string | undefined;
  const address = await startServer((request, response, body) => {
    ({ url } = request);
    json(200, { ...envelope, data: { certificate: JSON.parse(body).common_name } })(request, response, body);
  });
  expect(await createClient([address]).issueCertificate({ role: 'web', common_name: 'a.example' })).toMatchObject({
    kind: 'applied',
    data: { certificate: 'a.example' },
  });
  expect(url).toBe('/v1/pki/issue/web');
});

test.each<[string, Handler, object]>([
  ['nothing', (_q, r) => r.writeHead(204).end(), { kind: 'applied', data: {} }],
  [
    'a flat body',
    json(200, { sealed: true }, { 'X-Lockstep-Epoch': 'c:0' }),
    { kind: 'applied', data: { sealed: true } },
  ],
  [
    'auth and warnings',
    json(200, { ...envelope, data: null, auth: { client_token: 't' }, warnings: ['w'] }),
    { kind: 'applied', data: {}, auth: { client_token: 't' }, warnings: ['w'] },
  ],
  [
    'raw bytes',
    (_q, r) => r.writeHead(200, { 'Content-Type': 'application/pkix-crl', 'X-Lockstep-Epoch': 'c:0' }).end('CRL'),
    { kind: 'applied', raw: Buffer.from('CRL') },
  ],
  [
    'an error with its code',
    json(503, { errors: ['it is sealed'] }, { 'X-Lockstep-Error': 'denied' }),
    { kind: 'refused', code: 'denied', message: 'it is sealed' },
  ],
  [
    'an error with its field',
    json(
      400,
      { errors: ['ttl must not be negative'] },
      { 'X-Lockstep-Error': 'invalid-input', 'X-Lockstep-Field': 'ttl' },
    ),
    { kind: 'refused', code: 'invalid-input', field: 'ttl' },
  ],
  ['a bare 404', json(404, { errors: [] }), { kind: 'refused', code: 'not-found', message: 'not-found' }],
  ['a proxy that failed', json(502, { errors: ['bad gateway'] }), { kind: 'unknown', message: 'bad gateway' }],
  [
    'an unknown outcome',
    json(409, { errors: ['lost'] }, { 'X-Lockstep-Error': 'outcome-unknown' }),
    { kind: 'unknown', message: 'lost' },
  ],
  ['broken JSON', (_q, r) => r.writeHead(200, { 'Content-Type': 'application/json' }).end('{'), { kind: 'unknown' }],
  ['a broken connection', (q) => q.socket.destroy(), { kind: 'unknown' }],
  [
    'a truncated response',
    (_q, r) => {
      r.writeHead(200, { 'Content-Length': '10' }).write('{', () => r.destroy());
    },
    { kind: 'unknown' },
  ],
])('a write that gets %s', async (_name, handler, expected) => {
  const address = await startServer(handler);
  expect(await createClient([address], { idempotencyKeys: 'none' }).request('write', 'x', {})).toMatchObject(expected);
});

test('fails over from dead and leaderless nodes', async () => {
  const dead = await startServer(ok);
  opened.shift()?.close();
  const leaderless = await startServer(json(503, { errors: ['no leader'] }, { 'X-Lockstep-Error': 'no-leader' }));
  const serving = await startServer(ok);
  expect(
    await createClient([dead, leaderless, serving], { idempotencyKeys: 'none' }).request('write', 'x', {}),
  ).toMatchObject({ kind: 'applied', address: serving });
});

test('reports that a node has shed a request', async () => {
  const headers = { 'X-Lockstep-Error': 'unavailable', 'X-Lockstep-Subcode': 'overloaded', 'Retry-After': '60' };
  const address = await startServer(json(503, { errors: ['overloaded'] }, headers));
  expect(await createClient([address]).request('write', 'x', {})).toMatchObject({ subcode: 'overloaded' });
});

test('returns unknown if a write without an idempotency key times out', async () => {
  const silent = await startServer(() => {});
  expect(
    await createClient([silent], { idempotencyKeys: 'none' }).request('write', 'x', {}, { deadlineMs: 100 }),
  ).toMatchObject({ kind: 'unknown' });
});

test('paths and queries are encoded', () => {
  expect(buildRequestTarget('a/b c/é%', { list: true, after: 'x&y', versions: [1, 2], none: undefined })).toBe(
    '/v1/a/b%20c/%C3%A9%25?list=true&after=x%26y&versions=1&versions=2',
  );
});

test.each([
  [502, 'text/html', '<h1>Bad Gateway</h1>', 'unknown'],
  [504, 'application/json', '{"message":"timeout"}', 'unknown'],
  [503, 'application/json', '{"message":"no upstream"}', 'unknown'],
  [403, 'text/plain', '', 'refused'],
  [302, 'text/html', 'Found', 'refused'],
])("does not report a write as applied after a proxy's %i in %s", async (status, type, body, kind) => {
  const address = await startServer((_request, response) =>
    response.writeHead(status, { 'Content-Type': type }).end(body),
  );
  expect(await createClient([address], { idempotencyKeys: 'none' }).request('write', 'kv/a', {})).toMatchObject({
    kind,
  });
});

test('returns the body of sys/health at an error status', async () => {
  const address = await startServer(json(429, { standby: true }));
  expect(await createClient([address]).request('read', 'sys/health')).toMatchObject({
    kind: 'applied',
    data: { standby: true },
  });
});

test.each([
  [undefined, 20],
  [60_000, 5],
])(
  'with connectBackoffMsMax %s, twenty requests try a node that refuses handshakes at most %s times',
  async (connectBackoffMsMax, count) => {
    let connectionCount = 0;
    const refusing = createTcpServer((socket) => {
      connectionCount += 1;
      socket.destroy();
    });
    await new Promise<void>((resolve) => refusing.listen(0, '127.0.0.1', resolve));
    opened.push(refusing);
    const address = refusing.address();
    const port = typeof address === 'object' && address !== null ? address.port : 0;
    const client = createClient([`127.0.0.1:${port}`], {
      attemptsMax: 1,
      ...(connectBackoffMsMax && { connectBackoffMsMax }),
    });
    for (let n = 0; n < 20; n++) expect(await client.request('read', 'a')).toMatchObject({ code: 'unavailable' });
    expect(connectionCount).toBeLessThanOrEqual(count);
    expect(connectionCount).toBeGreaterThan(count - 5);
  },
);

test.each([200, 403, 404])('discards status %i from an earlier epoch, and tries the next node', async (status) => {
  const epochs = new EpochTracker();
  const stale = await startServer((...exchange) => {
    // Another request sees the promotion while this one is in flight.
    epochs.accept('c:1');
    json(status, status === 200 ? envelope : { errors: [] }, { 'X-Lockstep-Epoch': 'c:0' })(...exchange);
  });
  const promoted = await startServer(json(200, envelope, { 'X-Lockstep-Epoch': 'c:1' }));
  expect(await createClient([stale, promoted], { epochs }).request('read', 'a')).toMatchObject({ address: promoted });
  expect(await createClient([stale], { epochs, attemptsMax: 1 }).request('write', 'a')).toMatchObject(
    status === 200 ? { kind: 'unknown' } : { kind: 'refused', code: 'unavailable' },
  );
});

test('reconnects if a load balancer has routed its connection to an earlier epoch', async () => {
  let staleSocket: unknown;
  const balancer = await startServer((...exchange) => {
    staleSocket ??= exchange[1].socket;
    if (exchange[1].socket === staleSocket) json(503, { errors: [] }, { 'X-Lockstep-Epoch': 'c:0' })(...exchange);
    else json(200, envelope, { 'X-Lockstep-Epoch': 'c:1' })(...exchange);
  });
  const client = createClient([balancer], { epochs: new EpochTracker({ saved: 'c:1' }), attemptsMax: 2 });
  expect(await client.request('read', 'a')).toMatchObject({ kind: 'applied' });
});

test('relays a write whose response is lost again only with an idempotency key, and then keeps its outcome unknown', async () => {
  let count = 0;
  const refuse = json(400, { errors: ['exists'] });
  const address = await startServer((request, response, body) =>
    count++ < 2 ? void request.socket.destroy() : refuse(request, response, body),
  );
  const relay = openHttpRelay({ addresses: [address] });
  opened.push(relay);
  const request = { method: 'PUT', target: '/v1/a', headers: {}, body: '{}' };
  expect([await relay.send(request, {}), count]).toMatchObject([{ kind: 'unknown' }, 1]);
  expect([await relay.send(request, { idempotencyKey: 'a' }), count]).toMatchObject([{ kind: 'unknown' }, 3]);
  expect(await relay.send(request, {})).toMatchObject({ kind: 'response', status: 400 });
});

test("relays a request past a sealed node, in the client's namespace unless it names another", async () => {
  const sealed = await startServer(json(503, { errors: ['sealed'] }, { 'X-Lockstep-Error': 'sealed' }));
  const open = await startServer((request, response) =>
    response.setHeader('X-Lockstep-Epoch', 'c:0').end(request.headers['x-vault-namespace']),
  );
  const relay = openHttpRelay({ addresses: [sealed, open], namespace: 'shop' });
  opened.push(relay);
  const request = { method: 'PUT', target: '/v1/a', headers: {}, body: '{}' };
  expect(await relay.send(request, {})).toMatchObject({ body: Buffer.from('shop') });
  expect(await relay.send(request, { namespace: 'shop/a' })).toMatchObject({ body: Buffer.from('shop/a') });
});

test('refuses an empty CA file, with which Node.js would trust its built-in CAs', () => {
  expect(() => createClient(['127.0.0.1:1'], { caFile: '/dev/null' })).toThrow('/dev/null has no PEM certificate');
});

test.each([200, 302, 400, 401, 403, 404])(
  "takes a load balancer's page with status %i for an outage",
  async (status) => {
    const servePage = (headers: object): Promise<string> =>
      startServer((_, response) =>
        response.writeHead(status, { 'Content-Type': 'text/html; charset=utf-8', ...headers }).end('<h1>Sorry</h1>'),
      );
    const read = (...addresses: string[]) => createClient(addresses, { attemptsMax: 2 }).request('read', 'a');
    const balancer = await servePage({});
    expect(await read(balancer)).toMatchObject({ kind: 'refused', code: 'unavailable' });
    expect(await read(balancer, await startServer(ok))).toMatchObject({ data: { a: 1 } });
    expect(await read(await servePage({ 'X-Lockstep-Epoch': 'c:0' }))).not.toMatchObject({ code: 'unavailable' });
  },
);

test.each<[string, Handler]>([
  ['an internal error', json(500, { errors: [] }, { 'X-Lockstep-Error': 'internal' })],
  ['a full disk', json(507, { errors: [] }, { 'X-Lockstep-Error': 'disk-full' })],
  ["a proxy's 408", (_request, response) => response.writeHead(408).end()],
  ["a proxy's page in place of a node's 409", (_request, response) => response.writeHead(409).end()],
  ["a proxy's 502", (_request, response) => response.writeHead(502).end()],
  ['a lost response', (request) => request.socket.destroy()],
])('does not repeat a write without a key after %s, but moves the next one', async (_name, handler) => {
  const sick = await startServer(handler);
  const serving = await startServer(ok);
  const client = createClient([sick, serving], { idempotencyKeys: 'none' });
  expect((await client.request('write', 'a')).kind).not.toBe('applied');
  expect(await client.request('write', 'a')).toMatchObject({ address: serving });
});

test("repeats a read after a proxy's 502", async () => {
  const proxy = await startServer((_, response) => response.writeHead(502).end());
  const serving = await startServer(ok);
  expect(await createClient([proxy, serving]).request('read', 'a')).toMatchObject({ address: serving });
});

test('reconnects if a load balancer has routed its connection to a sealed node', async () => {
  let first: unknown;
  const sealed = json(503, { errors: [] }, { 'X-Lockstep-Error': 'sealed' });
  const balancer = await startServer((...exchange) =>
    ((first ??= exchange[1].socket) === exchange[1].socket ? sealed : ok)(...exchange),
  );
  expect(await createClient([balancer], { attemptsMax: 2 }).request('read', 'a')).toMatchObject({ kind: 'applied' });
});

test('completes a write in flight when another request ejects its node', async () => {
  let finish: (() => void) | undefined;
  const address = await startServer((...exchange) => {
    if (exchange[0].url === '/v1/slow') finish = () => ok(...exchange);
    else json(500, { errors: [] }, { 'X-Lockstep-Error': 'internal' })(...exchange);
  });
  const client = createClient([address], { idempotencyKeys: 'none' });
  const slow = client.request('write', 'slow');
  await expect.poll(() => finish).toBeDefined();
  await client.request('write', 'bad');
  await client.request('write', 'bad');
  finish?.();
  expect(await slow).toMatchObject({ kind: 'applied' });
});

test("stays with a node that misses a caller's short deadline", async () => {
  const first = await startServer((...exchange) => (exchange[0].url === '/v1/slow' ? undefined : ok(...exchange)));
  const client = createClient([first, await startServer(ok)]);
  await client.request('read', 'slow', {}, { deadlineMs: 20 });
  expect(await client.request('read', 'a')).toMatchObject({ address: first });
});

test.each([
  ['text/plain', 'Sign in'],
  ['application/json; charset=utf-8', '{"message":"Sign in"}'],
  ['text/plain', ''],
])("neither applies nor relays a proxy's 200 in %s with the body %j", async (type, body) => {
  const address = await startServer((_, response) => response.writeHead(200, { 'Content-Type': type }).end(body));
  const failure = { kind: 'unknown', message: expect.stringContaining("not from Lockstep's HTTP API") };
  expect(await createClient([address], { idempotencyKeys: 'none' }).request('write', 'kv/a', {})).toMatchObject(
    failure,
  );
  const relay = openHttpRelay({ addresses: [address] });
  opened.push(relay);
  expect(await relay.send({ method: 'PUT', target: '/v1/kv/a', headers: {}, body: '{}' }, {})).toMatchObject(failure);
});

test("requests and subscriptions have the gateway's path and headers", async () => {
  const received: unknown[] = [];
  const origin = await startServer((request, response, body) => {
    received.push([request.url, request.headers['proxy-token']]);
    ok(request, response, body);
  });
  const options = { addresses: [`${origin}/vault/`], gatewayHeaders: { 'Proxy-Token': 'a' } };
  const client = openHttpClient(options);
  opened.push(client);
  await client.request('read', 'kv/a');
  const node = openEndpoint(await client.endpoints.select(), loadTlsSettings(options));
  const listeners = { onEvent: () => undefined, signal: new AbortController().signal };
  await subscribeToEvents(node, { target: '/v1/sys/events/subscribe/a', headers: {} }, listeners);
  expect(received).toEqual([
    ['/vault/v1/kv/a', 'a'],
    ['/vault/v1/sys/events/subscribe/a', 'a'],
  ]);
});

test.each([
  [{ addresses: ['https://a'] }, true],
  [{ addresses: ['https://a/vault'] }, false],
  [{ addresses: ['https://a'], gatewayHeaders: { 'Proxy-Token': 'a' } }, false],
])('a client with %j learns addresses: %s', (options, learns) => {
  const list = new EndpointList({ ...options, caPem: 'ca' }, 'http', () => undefined);
  expect(list.canLearnFrom(list.configured[0])).toBe(learns);
});
