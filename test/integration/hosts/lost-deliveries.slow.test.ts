// A node's subscription answers, but the responses to its deliveries do not arrive.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer, request as sendRequest, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { deliveryPath } from '@lockstep/reports/host-delivery';
import { deliveryWindow } from '@lockstep/server/request/overload/limits';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { shortWaitTimeoutMs, waitUntil } from '../../support/wait.ts';
import { subscribeToEvents } from '../../support/subscriber.fixture.ts';
import { configureAgent, declareService } from '../agent/services.fixture.ts';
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
  node = await startTestNode({ settings: { audit: [{ type: 'http', options: { uri: getUrl(auditServer) } }] } });
  await prepareForServices(node);
  await node.data('POST', 'secret/data/shop/api', { data: { key: 'hunter2' } });
  await declareService(node, 'orders', { env: { API: 'secret/shop/api' } });
});
afterAll(async () => {
  await node.close();
  auditServer.close().closeAllConnections();
});

const getUrl = (server: Server): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

/** Returns another address of the node, which forwards everything but the responses to deliveries. */
async function startLossyProxy(): Promise<string> {
  const { hostname: host, port } = new URL(node.http);
  const server = createServer((request, response) => {
    const { method, url: path, headers } = request;
    let text = path ?? '';
    request.on('data', (chunk) => (text += chunk));
    const upstream = sendRequest({ host, port, method, path, headers }, (reply) => {
      if (text.includes(deliveryPath)) reply.resume();
      else reply.pipe(response.writeHead(reply.statusCode ?? 0, reply.headers));
    });
    request.pipe(upstream).on('error', () => response.destroy());
  });
  server.on('upgrade', ({ url, headers }, socket) => {
    const upstream = connect(Number(port), host);
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    upstream.write(`GET ${url} HTTP/1.1\r\n${lines.join('')}\r\n`);
    for (const end of [socket, upstream]) end.on('error', () => socket.destroy());
    socket.pipe(upstream).pipe(socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return getUrl(server);
}

test('a node tells its subscribers when deliveries begin to wait, and when its queue is empty again', async () => {
  const tokens: string[] = [];
  for (let index = 0; index <= deliveryWindow.initial; index++)
    tokens.push(await (await HostMachine.enroll(node, `queued-${index}`)).logIn());
  const { socket } = await subscribeToEvents(node, 'kv*');
  const states: string[] = [];
  socket.on('pong', (data) => data.length > 0 && states.push(data.toString()));
  const waitForStates = (count: number): Promise<unknown> =>
    waitUntil(() => {
      socket.ping();
      return states.length === count;
    });
  await waitForStates(1);

  const resumed = Promise.withResolvers<void>();
  auditPause = resumed.promise;
  const body = { services: [{ name: 'orders' }] };
  const deliveries = Promise.all(tokens.map((token) => node.call('POST', deliveryPath, { token, body })));
  await waitForStates(2).finally(resumed.resolve);
  await deliveries;
  await waitForStates(3);
  expect(states).toEqual(['queue-empty', 'queue-busy', 'queue-empty']);
});

test('a new host leaves the node before the timeout of its first delivery, and logs why', async () => {
  const lossy = await startLossyProxy();
  await using machine = await HostMachine.enroll(node, 'web-1', ['orders']);
  configureAgent(machine, { address: [lossy, node.http] });
  await machine.startAgent();
  await expect
    .poll(() => existsSync(join(machine.folder, 'run/orders/env')), { timeout: shortWaitTimeoutMs })
    .toBe(true);
  expect(machine.logged.filter((line) => line.includes('"warn"'))).toEqual([
    expect.stringContaining(`no response from ${lossy}, although no delivery waits in its queue`),
  ]);
});
