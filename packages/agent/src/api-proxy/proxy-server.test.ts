import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { openHttpRelay } from '@lockstep/client/http-relay';
import { expect, it, onTestFinished } from 'vitest';
import { openSession } from '../login/session.ts';
import { openAgentContext } from '../workload/context.ts';
import { createProxyServer } from './proxy-server.ts';

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

it('runs one request of each workload and 16 others, so that busy workloads block no other', async () => {
  const held: (() => void)[] = [];
  let isHolding = true;
  const epoch = { 'X-Lockstep-Epoch': 'c:0' };
  const node = createHttpServer(({ url }, response) =>
    url === '/v1/slow' && isHolding
      ? held.push(() => response.writeHead(200, epoch).end())
      : response.writeHead(200, epoch).end(),
  );
  const connection = { addresses: [await listen(node)] };
  const { client, proxyQueue } = openAgentContext({ connection, now: Date.now, log: () => undefined });
  const session = openSession(client, { connection, login: { method: 'token', token: () => 'workload' } });
  const startProxy = (): Promise<string> => {
    const relay = openHttpRelay(connection);
    onTestFinished(relay.close);
    const serve = createProxyServer({ relay, session, forcesToken: false }, proxyQueue);
    return listen(createServer({ pauseOnConnect: true }, (socket) => void serve(socket)));
  };
  const get = async (url: string): Promise<number> =>
    (await fetch(url, { headers: { 'X-Vault-Token': 'own' } })).status;
  const busy = await Promise.all(Array.from({ length: 5 }, startProxy));
  const slow = busy.flatMap((address) => Array.from({ length: 8 }, () => get(`${address}/v1/slow`)));
  await expect.poll(() => held.length).toBeGreaterThanOrEqual(5 + 16);
  expect(await get(`${await startProxy()}/v1/fast`)).toBe(200);
  const heldCount = held.length;
  isHolding = false;
  for (const respond of held) respond();
  expect([heldCount, new Set(await Promise.all(slow))]).toEqual([5 + 16, new Set([200])]);
});

it('passes the headers of a conditional write in both directions', async () => {
  const headers = { 'if-none-match': '*', 'x-lockstep-if-state': 'a, b', 'x-lockstep-want-state': 'true' };
  const node = createHttpServer((request, response) =>
    response
      .writeHead(200, { 'X-Lockstep-Epoch': 'c:0', 'X-Lockstep-State': 'c' })
      .end(JSON.stringify(request.headers)),
  );
  const connection = { addresses: [await listen(node)] };
  const { client, proxyQueue } = openAgentContext({ connection, now: Date.now, log: () => undefined });
  const session = openSession(client, { connection, login: { method: 'token', token: () => 'workload' } });
  const relay = openHttpRelay(connection);
  onTestFinished(relay.close);
  const serve = createProxyServer({ relay, session, forcesToken: false }, proxyQueue);
  const address = await listen(createServer({ pauseOnConnect: true }, (socket) => void serve(socket)));
  const response = await fetch(`${address}/v1/a`, { method: 'PUT', headers: { ...headers, 'X-Vault-Token': 'own' } });
  expect(await response.json()).toMatchObject(headers);
  expect(response.headers.get('X-Lockstep-State')).toBe('c');
});
