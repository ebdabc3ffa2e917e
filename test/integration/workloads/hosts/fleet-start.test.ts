// The agent's delivery client and poll schedule against a node's delivery queue, on virtual time.
import { PollSchedule } from '@lockstep/agent/changes/poll-schedule';
import { DeliveryClient } from '@lockstep/agent/service/delivery-client';
import type { Requester } from '@lockstep/agent/workload/options';
import { type RequestAttemptResult, type RequestAttemptSender, RequestRetrier } from '@lockstep/client/attempts';
import type { JsonObject } from '@lockstep/client/client';
import { EndpointPool } from '@lockstep/client/endpoints/endpoint-pool';
import { batchHeartbeatIntervalMs } from '@lockstep/server/listeners/http/http-batch';
import { DeliveryQueue } from '@lockstep/server/request/overload/delivery-queue';
import { expect, onTestFinished, test, vi } from 'vitest';

const { signal } = new AbortController();
const elapse = (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

type Serve = (path: string, data: JsonObject, deadlineMs: number) => Promise<RequestAttemptResult<JsonObject>>;

/** Returns a host's client. The node sends heartbeats while a request waits. */
function connect(serve: Serve): Requester {
  const options = { addresses: ['127.0.0.1'], attemptsMax: 1 };
  const pool = new EndpointPool(options, 'http', async () => ({ status: 200, body: {} }));
  const retrier = new RequestRetrier(options, pool);
  return {
    request: (operation, path, data = {}, requestOptions = {}) =>
      retrier.run(operation, requestOptions, ({ timeoutMs, onProgress }) => {
        const timer = setInterval(() => onProgress?.('heartbeat'), batchHeartbeatIntervalMs);
        return serve(path, data, timeoutMs).finally(() => clearInterval(timer));
      }),
  };
}

/**
 * The node has one thread. A start takes 500 ms of it, and a poll 100 ms, so the polls of 330 hosts take two thirds.
 */
function createFleet() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const queue = new DeliveryQueue();
  const seen = { started: 0, startRequests: 0, polls: 0, pollRequests: 0, errors: 0, warnings: 0, pollGapMsMax: 0 };
  let freeAtMs = 0;
  const serve = async (
    hostId: string,
    path: string,
    data: JsonObject,
    deadlineMs: number,
  ): Promise<RequestAttemptResult<JsonObject>> => {
    const isPoll = JSON.stringify(data).includes('held');
    seen[isPoll ? 'pollRequests' : 'startRequests'] += 1;
    const unset = { token: undefined, namespace: undefined, idempotencyKey: undefined, wrapTtl: undefined };
    const origin = { remoteAddress: '127.0.0.1', transport: 'http', requestId: hostId } as const;
    const request = { ...unset, ...origin, operation: 'write', path, data, deadlineMs, signal } as const;
    const response = await queue.run(request, { shareKeys: [], hostId }, async () => {
      freeAtMs = Math.max(freeAtMs, performance.now()) + (isPoll ? 100 : 500);
      await elapse(freeAtMs - performance.now());
      return { kind: 'reply', reply: {}, requestId: hostId };
    });
    if (response.kind !== 'shed') return { kind: 'applied', data: { services: [{ absent: true }] }, address: '' };
    const retryAfterMs = 1_000 * response.retryAfterSeconds;
    return { kind: 'refused', code: 'unavailable', subcode: 'overloaded', message: '', retryAfterMs };
  };
  const startHost = async (hostId: string) => {
    const schedule = new PollSchedule(60_000);
    const client = new DeliveryClient(
      connect((...request) => serve(hostId, ...request)),
      { log: () => (seen.warnings += 1), onFirstResponse: () => schedule.noteStart() },
    );
    const deliver = (held?: string): Promise<unknown> =>
      client.request({ name: 'orders', held }, signal).catch(() => {
        seen.errors++;
        return deliver(held);
      });
    const poll = async (): Promise<void> => {
      const lastMs = performance.now();
      await elapse(schedule.getDelayMs());
      await deliver('tag');
      seen.polls += 1;
      seen.pollGapMsMax = Math.max(seen.pollGapMsMax, performance.now() - lastMs);
      await poll();
    };
    await deliver();
    seen.started += 1;
    return { deliver, poll };
  };
  const startHosts = (count: number): void => {
    for (let index = 0; index < count; index++) void startHost(`host-${index}`).then(({ poll }) => poll());
  };
  return { seen, startHost, startHosts };
}

test('running hosts poll on time, with about one request, while the rest of the fleet starts', async () => {
  const { seen, startHosts } = createFleet();
  startHosts(330);
  await vi.advanceTimersByTimeAsync(400_000);
  expect(seen.started).toBe(330);
  expect(seen.warnings, 'deliveries that were given up while they waited').toBe(0);
  expect(seen.startRequests / seen.started).toBeLessThan(2.2);
  expect(seen.pollRequests / seen.polls).toBeLessThan(1.1);
  expect(seen.pollGapMsMax).toBeLessThan(75_000);
});

test('a host that has begun receives a further service before the hosts that wait', async () => {
  const { seen, startHost, startHosts } = createFleet();
  const finished = startHost('first').then(({ deliver }) => deliver().then(() => seen.started));
  startHosts(80);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(await finished).toBeLessThan(10);
});

test.each(['new', 'running'])('a %s host leaves a node that loses its response after six seconds', async (host) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const options = { addresses: ['127.0.0.1', '127.0.0.2'] };
  const pool = new EndpointPool(options, 'http', async () => ({ status: 200, body: {} }));
  const [lossy] = pool.configured;
  pool.record(lossy, { kind: 'applied' });
  // The host's subscription still works.
  setInterval(() => pool.recordHeartbeat(lossy, true), 3_000);
  const send: RequestAttemptSender<JsonObject> = async ({ endpoint, timeoutMs }) => {
    if (endpoint !== lossy) return { kind: 'applied', data: { services: [{ absent: true }] }, address: '' };
    await elapse(timeoutMs);
    return { kind: 'unknown', message: 'no response' };
  };
  const retrier = new RequestRetrier(options, pool);
  const logged: string[] = [];
  const client = new DeliveryClient(
    { request: (operation, _path, _data, requestOptions = {}) => retrier.run(operation, requestOptions, send) },
    { log: (_level, message) => logged.push(message) },
  );
  const delivery = client.request({ name: 'orders', held: host === 'running' ? 'tag' : undefined }, signal);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(logged).toEqual([]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect(logged).toEqual([expect.stringContaining('repeating a delivery: no response')]);
  expect(await pool.select()).not.toBe(lossy);
  await vi.advanceTimersByTimeAsync(10_000);
  await delivery;
});
