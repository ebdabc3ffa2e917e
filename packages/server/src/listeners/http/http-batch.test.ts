import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ApiRequest, ApiResponse, RejectedRequest } from '../../request/api-request.ts';
import { batchBytesMax, batchItemsMax } from '../limits.ts';
import { batchHeartbeatIntervalMs } from './http-batch.ts';
import { type HttpListenerOptions, startHttpListener } from './http-server.ts';

interface Line {
  readonly index: number;
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body?: string;
  readonly body_base64?: string;
}

const reply = ({ requestId, path }: ApiRequest): ApiResponse => ({
  kind: 'reply',
  requestId,
  reply: { data: { path } },
});
const get = (path: string, headers = {}): object => ({ method: 'GET', path: `/v1/${path}`, headers });

async function start(options: Partial<HttpListenerOptions> = {}) {
  const handled: ApiRequest[] = [];
  const refused: RejectedRequest[] = [];
  const faults: unknown[] = [];
  const listener = await startHttpListener({
    host: '127.0.0.1',
    port: 0,
    stateIndex: { clusterId: 'c', epoch: () => 2, applied: () => 7 },
    onFault: (error) => faults.push(error),
    onRefused: async (rejected) => {
      refused.push(rejected);
      return rejected.refusal;
    },
    ...options,
    handle: async (request) => {
      handled.push(request);
      return await (options.handle ?? reply)(request);
    },
  });
  onTestFinished(async () => {
    await listener.close();
    expect(faults).toEqual([]);
  });
  const open = async (requests: unknown, headers = {}, heartbeats?: unknown): Promise<IncomingMessage> => {
    const outgoing = httpRequest(`http://127.0.0.1:${listener.port}/v1/sys/batch`, {
      method: 'POST',
      agent: false,
      headers: { 'content-type': 'application/json', ...headers },
    });
    return (await once(outgoing.end(JSON.stringify({ requests, heartbeats })), 'response'))[0];
  };
  const send = async (requests: unknown, headers = {}): Promise<readonly Line[]> => {
    const lines: Line[] = [];
    for await (const line of createInterface(await open(requests, headers))) lines.push(JSON.parse(line));
    return lines.toSorted((a, b) => a.index - b.index);
  };
  return { handled, refused, open, send };
}

test.each([
  { heartbeats: true, isDraining: false, count: 3 },
  { heartbeats: true, isDraining: true, count: 0 },
  { heartbeats: undefined, isDraining: false, count: 0 },
])('sends $count heartbeats if heartbeats is $heartbeats, and draining is $isDraining', async (one) => {
  const arrived = Promise.withResolvers<void>();
  const resumed = Promise.withResolvers<void>();
  const handle = async (request: ApiRequest): Promise<ApiResponse> => {
    arrived.resolve();
    await resumed.promise;
    return reply(request);
  };
  const { open } = await start({ handle, isDraining: () => one.isDraining });
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const response = open([get('a')], {}, one.heartbeats);
  await arrived.promise;
  vi.advanceTimersByTime(3 * batchHeartbeatIntervalMs);
  resumed.resolve();
  expect(await text(await response)).toMatch(new RegExp(`^\n{${one.count}}\\{"index":0,.*\n$`));
  expect(vi.getTimerCount()).toBe(0);
});

test('refuses a value of heartbeats that is not a boolean', async () => {
  const { handled, open } = await start();
  expect(await text(await open([get('a')], {}, 'yes'))).toContain('heartbeats must be true or false');
  expect(handled).toEqual([]);
});

test('refuses an invalid envelope before any item starts', async () => {
  const { handled, open } = await start();
  const cases: readonly (readonly [unknown, object, number])[] = [
    [{}, {}, 400],
    [[get('a'), 0], {}, 400],
    [[get('a'), { method: 'GET', path: 'a' }], {}, 400],
    [[{ ...get('a'), body: {} }], {}, 400],
    [Array.from({ length: batchItemsMax + 1 }, () => get('a')), {}, 400],
    [[{ ...get('a'), body: 'x'.repeat(batchBytesMax) }], {}, 413],
    [[get('a')], { 'content-type': 'text/plain' }, 415],
    [[get('a')], { 'x-vault-token': 'of-a-proxy' }, 400],
    [[get('a')], { 'x-vault-namespace': 'of-a-proxy' }, 400],
    [[get('a')], { 'x-lockstep-console': 'session', 'sec-fetch-site': 'same-origin' }, 400],
  ];
  for (const [requests, headers, status] of cases)
    expect((await open(requests, headers)).resume().statusCode).toBe(status);
  expect(handled).toEqual([]);
});

test('refuses batches if they are turned off', async () => {
  const { handled, open } = await start({ refusesBatches: true });
  expect((await open([get('a')])).resume().statusCode).toBe(405);
  expect(handled).toEqual([]);
});

test('refuses and audits each invalid item by itself', async () => {
  const { handled, refused, send } = await start();
  const forged = ['X-Forwarded-For', 'Host', 'Cookie', 'X-Lockstep-Console', 'Sec-Fetch-Site', 'Upgrade'];
  const invalid = [
    ...forged.map((name) => get('a', { [name]: 'x' })),
    get('a', { 'x-vault-token': 'a', 'X-Vault-Token': 'b' }),
    get('a', { 'user-agent': 'a\nb' }),
    get('a/%2e%2e/b'),
    { method: 'PUT', path: '/v1/a', body: '{"__proto__":{}}' },
    { method: 'PUT', path: '/v1/a?b=c' },
  ];
  const streams = [
    get('sys//monitor'),
    get('sys/storage/raft/snapshot'),
    { method: 'PUT', path: '/v1/sys/storage/raft/snapshot-force' },
    { method: 'POST', path: '/v1/sys/batch', body: '{"requests":[]}' },
  ];
  const lines = await send([...invalid, ...streams, get('valid')]);
  expect(lines.map(({ status }) => status)).toEqual([...invalid.map(() => 400), ...streams.map(() => 405), 200]);
  expect(handled.map(({ path }) => path)).toEqual(['valid']);
  expect(new Set(refused.map(({ requestId }) => requestId)).size).toBe(invalid.length + streams.length);
});

test('gives each item its own headers and exact body, and the origin of the envelope', async () => {
  const forwardedFor = {
    authorizedCidrs: ['127.0.0.1/32'],
    hopSkips: 0,
    rejectsUnauthorized: true,
    rejectsMissing: true,
    certificateHeader: undefined,
    certificateDecoders: [],
  };
  const { handled, send } = await start({ proxy: { forwardedFor } });
  const headers = {
    'X-Vault-Token': 'one',
    'X-Vault-Namespace': 'shop',
    'Idempotency-Key': 'k',
    'X-Lockstep-New': 'v',
  };
  const write = { method: 'PUT', path: '/v1/a', headers, body: '{"n":12345678901234567890}' };
  const hops = `${'127.0.0.8, '.repeat(100)}127.0.0.9`;
  const lines = await send([write, get('b?list=true')], { 'x-forwarded-for': hops, 'user-agent': 'envelope' });
  const [first, second] = handled;
  expect(first).toMatchObject({ namespace: 'shop', idempotencyKey: 'k', data: { n: '12345678901234567890' } });
  expect(first?.token?.revealText()).toBe('one');
  expect(first?.headerValues?.('x-lockstep-new')).toEqual(['v']);
  expect(second).toMatchObject({ operation: 'list', token: undefined, remoteAddress: '127.0.0.9' });
  expect(second?.headerValues?.('x-forwarded-for')).toEqual([hops.slice(-512)]);
  expect(second?.headerValues?.('user-agent')).toEqual([]);
  expect(lines[0]?.headers).toMatchObject({ 'x-lockstep-epoch': 'c:2', 'x-vault-index': btoa('v1:c:7:2:') });
  expect(await send([], { 'x-forwarded-for': hops })).toEqual([]);
});

test('returns results while another item runs, and cancels only that item after a disconnect', async () => {
  const { handled, open } = await start({
    handle: async (request) => {
      if (request.path === 'slow') await once(request.signal, 'abort');
      return { kind: 'reply', requestId: '', reply: { raw: { contentType: 'a/b', body: Buffer.from([255]) } } };
    },
  });
  const response = await open([get('slow'), get('a'), get('b')]);
  const [chunk] = await once(response, 'data');
  const lines = String(chunk).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([{ index: 1, body_base64: '/w==' }, { index: 2 }]);
  response.destroy();
  await expect.poll(() => handled.map(({ signal }) => signal.aborted)).toEqual([true, false, false]);
});

test('encodes large results only as the client reads them', async () => {
  const raw = { contentType: 'application/pkix-crl', body: Buffer.alloc(1024 * 1024) };
  const { send } = await start({
    // The results fit in this thread's memory, but would not fit in base64.
    threadCount: 3,
    handle: async () => ({ kind: 'reply', requestId: '', reply: { raw } }),
  });
  const lines = await send(Array.from({ length: 9 }, () => get('pki/crl')));
  expect(lines.map(({ status }) => status)).toEqual(Array(9).fill(200));
});

describe('a single batch with large results', () => {
  const data = { value: 'x'.repeat(1024 * 1024) };
  const sendLarge = async (headers: object): Promise<readonly Line[]> => {
    const { send } = await start({
      threadCount: 16,
      callers: { isAlive: () => true, catchUp: () => Promise.resolve() },
      handle: async () => ({ kind: 'reply', requestId: '', reply: { data } }),
    });
    return await send(Array(32).fill(get('a', headers)));
  };

  test("drops the results that exceed the listener's memory, and reports their outcome as unknown", async () => {
    const statuses = (await sendLarge({ 'x-vault-token': 'b' })).map(({ status }) => status);
    expect(new Set(statuses)).toEqual(new Set([200, 409]));
    expect(statuses.filter((status) => status === 200).length).toBeLessThanOrEqual(16);
  });

  test('closes a connection whose results exceed the memory for unauthenticated clients', async () => {
    await expect(sendLarge({})).rejects.toThrow('socket hang up');
  });
});
