// A starting host tells a request that waits at a busy node from one whose response is lost.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer, request as sendRequest, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { deliveryPath } from '@lockstep/reports/host-delivery';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { shortWaitTimeoutMs, waitUntil } from '../../../support/wait.ts';
import { subscribeToEvents } from '../../../support/subscriber.fixture.ts';
import { configureAgent, declareService, isReady, waitForService } from '../agent/services.fixture.ts';
import { HostMachine, prepareForServices } from './enrolled-host.fixture.ts';

let node: TestNode;
/** No request ends while this is pending. */
let auditPause = Promise.resolve();
const auditServer = createServer((request, response) => {
  request.resume();
  void auditPause.then(() => response.end());
});

beforeAll(async () => {
  await once(auditServer.listen(0, '127.0.0.1'), 'listening');
  const options = { uri: getUrl(auditServer), write_timeout: '5s' };
  node = await startTestNode({ settings: { audit: [{ type: 'http', options }] } });
  await prepareForServices(node);
  await node.data('POST', 'secret/data/shop/api', { data: { key: 'hunter2' } });
  await declareService(node, 'orders', { env: { API: 'secret/shop/api' } });
});
afterAll(async () => {
  await node.close();
  auditServer.close().closeAllConnections();
});

const getUrl = (server: Server): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

interface Proxy {
  readonly url: string;
  /** The path and the body of each request. */
  readonly requests: readonly string[];
}

interface ProxyOptions {
  /** Returns what reaches the host of a part of a delivery's response. Without a part, it gets no headers either. */
  readonly editDelivery?: (part: string) => string | undefined;
  /** Subscriptions wait for this. */
  readonly subscribing?: Promise<unknown>;
  readonly onHeartbeat?: () => void;
}

/** Returns another address of the node. */
async function startProxy({
  editDelivery = (part) => part,
  subscribing,
  onHeartbeat,
}: ProxyOptions = {}): Promise<Proxy> {
  const { hostname: host, port } = new URL(node.http);
  const requests: string[] = [];
  const server = createServer((request, response) => {
    const { method, url: path = '', headers } = request;
    const at = requests.push(path) - 1;
    request.on('data', (chunk) => (requests[at] += chunk));
    const upstream = sendRequest({ host, port, method, path, headers }, (reply) => {
      response.writeHead(reply.statusCode ?? 0, reply.headers);
      reply.on('data', (chunk) => String(chunk) === '\n' && onHeartbeat?.());
      if (requests[at]?.includes(deliveryPath) !== true) return void reply.pipe(response);
      reply.on('data', (chunk) => {
        const part = editDelivery(String(chunk));
        if (part !== undefined) response.write(part);
      });
      reply.on('end', () => editDelivery('') === undefined || response.end());
    });
    request.pipe(upstream).on('error', () => response.destroy());
  });
  server.on('upgrade', ({ url = '', headers }, socket) => {
    requests.push(url);
    const upstream = connect(Number(port), host);
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    void Promise.resolve(subscribing).then(() => upstream.write(`GET ${url} HTTP/1.1\r\n${lines.join('')}\r\n`));
    for (const end of [socket, upstream]) end.on('error', () => socket.destroy());
    socket.pipe(upstream).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { url: getUrl(server), requests };
}

async function startBehind(proxy: Proxy, name: string, service = 'orders'): Promise<HostMachine> {
  const machine = await HostMachine.enroll(node, name, [service]);
  // No poll comes before the test's deadline.
  configureAgent(machine, { address: [proxy.url, node.http], refresh_interval: '10m' });
  await machine.startAgent();
  return machine;
}

test('a login that waits gets heartbeats, and the host subscribes only after its delivery', async () => {
  const heard = Promise.withResolvers<void>();
  const proxy = await startProxy({ onHeartbeat: heard.resolve });
  await using machine = await HostMachine.enroll(node, 'patient', ['orders']);
  configureAgent(machine, { address: [proxy.url, node.http] });
  auditPause = heard.promise;
  await machine.startAgent();
  await waitForService(machine, 'orders', isReady);
  await waitUntil(() => proxy.requests.some((one) => one.includes('events/subscribe')));
  const steps = proxy.requests.flatMap(
    (one) => /approle\/login|deliver(?=.*orders.*if-needed)|subscribe.*after=/.exec(one) ?? [],
  );
  expect(steps).toEqual(['approle/login', 'deliver', expect.stringContaining('subscribe')]);
  expect(machine.logged.filter((line) => line.includes('"warn"'))).toEqual([]);
});

test('an agent stops without waiting for its login', async () => {
  const heard = Promise.withResolvers<void>();
  const proxy = await startProxy({ onHeartbeat: heard.resolve });
  await using machine = await HostMachine.enroll(node, 'stopping');
  configureAgent(machine, { address: proxy.url });
  const resumed = Promise.withResolvers<void>();
  auditPause = resumed.promise;
  await machine.startAgent();
  await heard.promise;
  await machine.agent?.stop().finally(resumed.resolve);
  expect(proxy.requests.filter((one) => one.includes('approle/login'))).toHaveLength(1);
  expect(machine.logged.filter((line) => line.includes('"warn"'))).toEqual([]);
});

test('a change before the subscription opens reaches the host', async () => {
  const name = 'events-after';
  await node.data('POST', `secret/data/shop/${name}`, { data: { key: 'before' } });
  await declareService(node, name, { env: { API: `secret/shop/${name}` } });
  const changed = Promise.withResolvers<void>();
  await using machine = await startBehind(await startProxy({ subscribing: changed.promise }), name, name);
  await waitForService(machine, name, isReady);
  await node.data('POST', `secret/data/shop/${name}`, { data: { key: 'after' } });
  changed.resolve();
  await expect.poll(() => machine.read(`run/${name}/env`), { timeout: shortWaitTimeoutMs }).toContain('after');
});

test('a subscription from the position of a delivery repeats no event that the delivery has covered', async () => {
  const token = await (await HostMachine.enroll(node, 'position')).logIn();
  await node.data('POST', 'secret/data/shop/earlier', { data: { key: 'a' } });
  const body = { services: [{ name: 'orders' }] };
  const position = await node.client.with({ token }).write(deliveryPath, body, 'data.events_after');
  await node.data('POST', 'secret/data/shop/later', { data: { key: 'a' } });
  const subscriber = await subscribeToEvents(node, 'kv*', node.rootToken, `&after=${position}`);
  onTestFinished(subscriber.close);
  expect((await subscriber.next()).data.event.metadata['data_path']).toBe('secret/data/shop/later');
});

test('a new host leaves the node before the timeout of its first delivery, and logs why', async () => {
  const lossy = await startProxy({ editDelivery: () => undefined });
  await using machine = await startBehind(lossy, 'web-1');
  await expect
    .poll(() => existsSync(join(machine.folder, 'run/orders/env')), { timeout: shortWaitTimeoutMs })
    .toBe(true);
  expect(machine.logged.filter((line) => line.includes('"warn"'))).toEqual([
    expect.stringContaining(`no response from ${lossy.url}, which has sent no heartbeat for 6 seconds`),
  ]);
});
