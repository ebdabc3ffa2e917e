import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { createServer as createTcpServer, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Client, ClientOptions, Outcome } from './client.ts';
import { combineHttpRequests } from './http-batch.ts';
import { openHttpClient } from './http-client.ts';

interface Item {
  readonly path: string;
  readonly headers: Record<string, string>;
}
type BatchHandler = (items: readonly Item[], response: ServerResponse) => void;

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

function open(options: ClientOptions): Client {
  const client = openHttpClient({ idempotencyKeys: 'none', ...options });
  onTestFinished(client.close);
  return client;
}

/** `received` has the path of each single request, and the paths of each batch. */
async function start(onBatch: BatchHandler, options: Partial<ClientOptions> = {}) {
  const seen = { received: new Array<string | readonly string[]>(), connections: 0 };
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const items: readonly Item[] | undefined =
        request.url === '/v1/sys/batch' ? JSON.parse(body).requests : undefined;
      seen.received.push(items?.map(({ path }) => path.slice(4)) ?? request.url?.slice(4) ?? '');
      return items === undefined ? response.writeHead(204).end() : onBatch(items, response);
    });
  }).on('connection', () => (seen.connections += 1));
  const client = open({ addresses: [`http://127.0.0.1:${await listen(server)}`], ...options });
  const write = (...paths: string[]): Promise<Outcome[]> =>
    Promise.all(paths.map((path) => client.request('write', path)));
  return { client, seen, write };
}

const ndjson = { 'content-type': 'application/x-ndjson' };
const line = (index: number, headers = {}): string => `${JSON.stringify({ index, status: 204, headers })}\n`;
/** Answers each item whose path is not `slow`. */
const answer: BatchHandler = (items, response) => {
  const lines = items.flatMap(({ path }, index) => (path === '/v1/slow' ? [] : [line(index)]));
  response.writeHead(200, ndjson)[lines.length === items.length ? 'end' : 'write'](lines.join(''));
};
const kinds = (outcomes: readonly Outcome[]): readonly string[] => outcomes.map(({ kind }) => kind);

test('combines concurrent calls, and sends lone, large and streaming requests by themselves', async () => {
  const { client, seen, write } = await start(answer);
  await write('lone');
  expect(kinds(await write('a', 'b'))).toEqual(['applied', 'applied']);
  await write('c', 'd');
  expect(seen).toEqual({ received: ['lone', ['a', 'b'], ['c', 'd']], connections: 1 });
  await Promise.all([client.request('write', 'large', { a: 'é'.repeat(9_000) }), write('sys/monitor', 'e')]);
  expect(seen.received.slice(3).map(String).toSorted()).toEqual(['e', 'large', 'sys/monitor']);
});

test('a lone request that may queue is sent in a batch, whose heartbeats show that the node is healthy', async () => {
  const responses: ServerResponse[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      responses.push(response.writeHead(200, ndjson));
      if (JSON.parse(body).heartbeats === true) response.write('\n');
    });
  });
  const client = openHttpClient({ addresses: [`http://127.0.0.1:${await listen(server)}`] });
  onTestFinished(client.close);
  const outcome = client.request('write', 'a', {}, { mayQueue: true });
  await expect.poll(() => client.endpoints.configured[0].heartbeatAtMs).toBeGreaterThan(0);
  responses[0]?.end(`\n${line(0)}`);
  expect([(await outcome).kind, responses.length]).toEqual(['applied', 1]);
});

test('splits calls at the limits of a batch', async () => {
  const { client, seen, write } = await start(answer);
  await write(...Array.from({ length: 130 }, String));
  await Promise.all(Array.from({ length: 6 }, () => client.request('write', 'a', { a: 'x'.repeat(15_000) })));
  expect(seen.received.map(({ length }) => length).toSorted((a, b) => a - b)).toEqual([2, 2, 4, 128]);
});

test.each<readonly [string, (response: ServerResponse) => void]>([
  ['breaks', (response) => response.destroy()],
  ['ends with a malformed line', (response) => response.end('{\n')],
  ['ends early', (response) => response.end()],
  ['is malformed', (response) => response.write('{"index":\n')],
])('reports unanswered writes as unknown if the response %s', async (_, fail) => {
  const { seen, write } = await start((_items, response) =>
    response.writeHead(200, ndjson).write(line(1), () => fail(response)),
  );
  expect(kinds(await write('a', 'b', 'c'))).toEqual(['unknown', 'applied', 'unknown']);
  expect(seen.received).toHaveLength(1);
});

test.each([200, 502])('does not repeat the writes of a batch that got status %d without results', async (status) => {
  const { seen, write } = await start((_items, response) => response.writeHead(status).end());
  expect(kinds(await write('a', 'b'))).toEqual(['unknown', 'unknown']);
  expect(seen.received).toHaveLength(1);
});

test.each([
  [409, 'outcome-unknown', 'unknown'],
  [429, 'rate-limited', 'refused'],
])('applies status %d of a batch to each of its calls', async (status, code, kind) => {
  const { seen, write } = await start((_items, response) =>
    response.writeHead(status, { 'x-lockstep-error': code }).end(),
  );
  expect(kinds(await write('a', 'b'))).toEqual([kind, kind]);
  expect(seen.received).toHaveLength(1);
});

test.each([307, 403, 404, 405])('sends single requests after a batch got status %d', async (status) => {
  const { seen, write } = await start((_items, response) => response.writeHead(status).end());
  expect(kinds([...(await write('a', 'b')), ...(await write('c', 'd'))])).toEqual(Array(4).fill('applied'));
  expect(seen.received.filter(Array.isArray)).toEqual([['a', 'b']]);
});

test('applies a deadline and a signal to their own call, and disconnects when no call waits', async () => {
  const closed = Promise.withResolvers<void>();
  const { client, seen } = await start((items, response) => answer(items, response.once('close', closed.resolve)));
  const early = new AbortController();
  const late = new AbortController();
  const calls = [
    client.request('write', 'unsent', {}, { signal: early.signal }),
    client.request('write', 'slow', {}, { signal: late.signal }),
    client.request('write', 'slow', {}, { deadlineMs: 1_000 }),
    client.request('write', 'fast').finally(() => late.abort()),
  ];
  early.abort();
  expect(kinds(await Promise.all(calls))).toEqual(['refused', 'unknown', 'unknown', 'applied']);
  expect(seen.received).toEqual([['slow', 'slow', 'fast']]);
  await closed.promise;
});

test('keeps the connection if the response ends with the result of a cancelled call', async () => {
  const stop = new AbortController();
  const { client, seen, write } = await start((items, response) => {
    stop.abort();
    answer(items, response);
  });
  const calls = [client.request('write', 'a'), client.request('write', 'b', {}, { signal: stop.signal })];
  expect(kinds(await Promise.all(calls))).toEqual(['applied', 'unknown']);
  await write('c');
  expect(seen.connections).toBe(1);
});

test('refuses the writes of a batch whose connection is never ready', async () => {
  const port = await listen(createTcpServer((socket) => void socket.on('error', () => undefined).resume()));
  const client = open({ addresses: [`127.0.0.1:${port}`] });
  const calls = [50, 100].map((deadlineMs) => client.request('write', 'a', {}, { deadlineMs }));
  expect(await Promise.all(calls)).toMatchObject([{ subcode: 'not-sent' }, { subcode: 'not-sent' }]);
});

test('discards the result of an earlier epoch', async () => {
  const { write } = await start((_items, response) =>
    response
      .writeHead(200, ndjson)
      .end(line(0, { 'x-lockstep-epoch': 'c:2' }) + line(1, { 'x-lockstep-epoch': 'c:1' })),
  );
  expect(kinds(await write('a', 'b'))).toEqual(['applied', 'unknown']);
});

test('with a delay, keeps to one connection unless a batch stalls', async () => {
  const later: Promise<unknown>[] = [];
  const { client, seen, write } = await start(
    (items, response) => {
      if (later.length === 0) later.push(write('c'), write('d'));
      answer(items, response);
    },
    // A longer wait would also open a connection for a probe.
    { batch: { delayMs: 1 }, deadlineMs: 5_000 },
  );
  await write('a', 'b');
  await Promise.all(later);
  expect(seen).toEqual({
    received: [
      ['a', 'b'],
      ['c', 'd'],
    ],
    connections: 1,
  });
  const stop = new AbortController();
  const slow = client.request('write', 'slow', {}, { signal: stop.signal });
  await write('e');
  expect(kinds(await write('f', 'g'))).toEqual(['applied', 'applied']);
  expect(seen.connections).toBe(2);
  stop.abort();
  await slow;
});

test('sends the next batch after 250 ms if a lone request about a lease hangs', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const sent: string[] = [];
  const send = combineHttpRequests(
    ({ target }) => {
      sent.push(target);
      return new Promise(() => undefined);
    },
    'node',
    1,
  );
  const request = { method: 'GET', headers: { 'Idempotency-Key': 'a' }, body: undefined, timeoutMs: 10_000 };
  void send({ ...request, target: '/v1/database/creds/a' });
  await vi.advanceTimersByTimeAsync(10);
  void send({ ...request, target: '/v1/secret/a' });
  await vi.advanceTimersByTimeAsync(250);
  expect(sent).toEqual(['/v1/database/creds/a', '/v1/secret/a']);
});
