import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { ApiRequest, ApiResponse } from '../api-request.ts';
import { DeliveryQueue, isDelivery } from './delivery-queue.ts';

const timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
let nowMs = 0;
const advance = (ms: number): Promise<void> => new Promise((resolve) => void after(ms, resolve));

function after(ms: number, run: () => void): () => void {
  const timer = { atMs: nowMs + ms, run };
  timers.add(timer);
  return () => void timers.delete(timer);
}

async function runTimers(): Promise<void> {
  await setImmediate();
  const [next] = [...timers].sort((a, b) => a.atMs - b.atMs);
  if (next === undefined) return;
  timers.delete(next);
  nowMs = next.atMs;
  next.run();
  await runTimers();
}

function createNode(getDurationMs: (running: number) => number = () => 1_000, timeoutMs = 10_000) {
  const counts = { running: 0, late: 0 };
  const queue = new DeliveryQueue({ nowMs: () => nowMs, after });
  const started = new Map<string, number | undefined>();
  const send = (host: string, { running = false, tenant = 'root', signal = new AbortController().signal } = {}) => {
    const request: ApiRequest = {
      operation: 'write',
      path: 'sys/hosts/self/deliver',
      data: { services: [{ name: 'orders' }], running },
      token: undefined,
      remoteAddress: '127.0.0.1',
      transport: 'http',
      requestId: host,
      namespace: undefined,
      idempotencyKey: undefined,
      wrapTtl: undefined,
      deadlineMs: timeoutMs,
      signal,
    };
    return queue.run(
      request,
      { shareKeys: [tenant, tenant, randomUUID()], hostId: host },
      async ({ deadlineMs = 0 }): Promise<ApiResponse> => {
        started.set(host, deadlineMs);
        const durationMs = getDurationMs(++counts.running);
        if (durationMs > deadlineMs) counts.late++;
        await advance(durationMs);
        counts.running--;
        return { kind: 'reply', reply: {}, requestId: host };
      },
    );
  };
  const startFleet = (length: number) => Array.from({ length }, (_, index) => send(`host-${index}`));
  /** Returns the number of requests. */
  const startHost = async (host: string): Promise<number> => {
    const response = await send(host);
    if (response.kind !== 'shed') return 1;
    await advance(1_000 * response.retryAfterSeconds);
    return 1 + (await startHost(host));
  };
  return { send, started, counts, startFleet, startHost };
}

test('starts 500 hosts with at most three requests each, and close to the shortest time', async () => {
  const { startHost } = createNode();
  const startMs = nowMs;
  const starts = Array.from({ length: 500 }, (_, index) => startHost(`host-${index}`));
  await runTimers();
  const counts = await Promise.all(starts);
  expect(Math.max(...counts)).toBeLessThanOrEqual(3);
  expect(counts.reduce((sum, count) => sum + count)).toBeLessThan(1_000);
  expect(nowMs - startMs).toBeLessThan(35_000);
});

test('serves a running host and another tenant before a backlog of starts', async () => {
  const { send, started, startFleet } = createNode();
  const responses = [...startFleet(200), send('running', { running: true }), send('other', { tenant: 'other' })];
  await runTimers();
  await Promise.all(responses);
  expect([started.get('running'), started.get('other'), started.get('host-20')]).toEqual([9_000, 10_000, 8_000]);
});

test('starts new hosts while running hosts keep the queue occupied', async () => {
  const { send, startHost } = createNode();
  const endMs = nowMs + 120_000;
  const poll = async (host: string): Promise<void> => {
    if ((await send(host, { running: true })).kind === 'shed') await advance(1_000);
    if (nowMs < endMs) await poll(host);
  };
  const polls = Array.from({ length: 200 }, (_, index) => poll(`running-${index}`));
  const starts = Promise.all(Array.from({ length: 10 }, (_, index) => startHost(`new-${index}`))).then(() => nowMs);
  await runTimers();
  await Promise.all(polls);
  expect(await starts).toBeLessThan(endMs);
});

test('gives a host two places, however many tokens it has', async () => {
  const { send, started } = createNode();
  const responses = [...Array.from({ length: 200 }, () => send('hostile')), send('honest')];
  await runTimers();
  expect((await Promise.all(responses)).filter(({ kind }) => kind === 'shed')).toHaveLength(198);
  expect(started.get('honest')).toBe(10_000);
});

test('never starts the delivery of a host that has disconnected', async () => {
  const { send, started, startFleet } = createNode();
  const connection = new AbortController();
  const responses = [...startFleet(16), send('gone', { signal: connection.signal }), send('waiting')];
  connection.abort();
  await runTimers();
  await Promise.all(responses);
  expect([started.has('gone'), started.has('waiting')]).toEqual([false, true]);
});

test('starts no delivery that misses its deadline on a node that completes two a second', async () => {
  const { startHost, counts } = createNode((running) => 500 * running);
  const startMs = nowMs;
  const starts = Array.from({ length: 100 }, (_, index) => startHost(`host-${index}`));
  await runTimers();
  expect((await Promise.all(starts)).reduce((sum, count) => sum + count)).toBeLessThan(250);
  expect(counts.late).toBe(0);
  expect(nowMs - startMs).toBeLessThan(65_000);
});

test.each([
  { hosts: 80, requestsMax: 1 },
  { hosts: 400, requestsMax: 2 },
])('starts $hosts hosts with long timeouts in at most $requestsMax requests each', async ({ hosts, requestsMax }) => {
  const { startHost, counts } = createNode((running) => 500 * running, 55_000);
  const startMs = nowMs;
  const starts = Array.from({ length: hosts }, (_, index) => startHost(`host-${index}`));
  await runTimers();
  expect([Math.max(...(await Promise.all(starts))), counts.late]).toEqual([requestsMax, 0]);
  expect(nowMs - startMs).toBeLessThan(1.05 * 500 * hosts);
});

test('frees the places of a host as soon as it disconnects', async () => {
  const { send, started, startFleet } = createNode();
  const connection = new AbortController();
  const { signal } = connection;
  const responses = [...startFleet(16), send('restarted', { signal }), send('restarted', { signal })];
  connection.abort();
  await setImmediate();
  await Promise.all([...responses, send('restarted'), runTimers()]);
  expect(started.has('restarted')).toBe(true);
});

test("one host's refused requests do not delay the return of another", async () => {
  const { send } = createNode();
  const connections = Array.from({ length: 1_028 }, () => new AbortController());
  // Four deliveries run, and the others fill the queue.
  const backlog = connections.map(({ signal }, index) => send(`host-${index}`, { signal }));
  nowMs += 900;
  for (let count = 0; count < 100; count++) await send('hostile');
  const response = await send('honest');
  for (const connection of connections) connection.abort();
  await Promise.all([...backlog, runTimers()]);
  expect(response).toEqual({ kind: 'shed', retryAfterSeconds: 1 });
});

test('recognizes a delivery of one service that is not in a list', () => {
  const forms = [{ name: 'orders' }, [], undefined];
  expect(forms.map((services) => isDelivery({ path: 'team/sys/hosts/self/deliver', data: { services } }))).toEqual([
    true,
    false,
    false,
  ]);
});
