import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { startGrpcListener, grpcKeepaliveMs } from './grpc/grpc-server.ts';
import { startHttpListener } from './http/http-server.ts';
import type { ListenerOptions } from './listener.ts';

let started = Promise.withResolvers<void>();
let released = Promise.withResolvers<void>();
let isDraining = false;

const options: ListenerOptions = {
  host: '127.0.0.1',
  port: 0,
  isDraining: () => isDraining,
  handle: async ({ requestId, path }) => {
    if (path !== 'fast') {
      started.resolve();
      await released.promise;
    }
    return { kind: 'reply', requestId, reply: { data: { sealed: false } } };
  },
  onRefused: async ({ refusal }) => refusal,
  onFault: (error) => expect.unreachable(String(error)),
};

beforeEach(() => {
  started = Promise.withResolvers();
  released = Promise.withResolvers();
  isDraining = false;
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'setTimeout', 'clearTimeout'] });
  return () => void vi.useRealTimers();
});

function advance(ms: number, state: 'healthy' | 'draining'): void {
  isDraining = state === 'draining';
  vi.advanceTimersByTime(ms);
}

/** Returns the `Connection` header of the response. */
async function send(socket: Socket, path = 'fast'): Promise<string | undefined> {
  socket.write(`PUT /v1/${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n`);
  return /^HTTP\/1.1 200 .*Connection: (\S+)/s.exec(String(await once(socket, 'data')))?.[1];
}

test('the HTTP listener ends each connection after its request, and keeps a new one until the next round', async () => {
  const { port, close } = await startHttpListener(options);
  onTestFinished(close);
  const open = (): Socket => connect(port, options.host);
  const idle = open();
  const busy = open();
  const slow = open();
  const slowResponse = send(slow, 'slow');
  await Promise.all([send(idle), send(busy), started.promise]);
  advance(500, 'draining');
  advance(5_000, 'healthy');
  expect(await send(busy)).toBe('keep-alive');

  advance(1_000, 'draining');
  expect(await send(busy)).toBe('close');
  const returned = open();
  expect([await send(returned), await send(returned)]).toEqual(['keep-alive', 'keep-alive']);
  advance(2_000, 'draining');
  await once(idle, 'close');
  expect(await send(returned)).toBe('close');
  advance(10_000, 'draining');
  released.resolve();
  expect(await slowResponse).toBe('close');
});

test('the gRPC listener sends GOAWAY in each round, and completes a call that outlasts a keepalive ping', async () => {
  const { port, close } = await startGrpcListener({ ...options, isServing: () => !isDraining, nowMs: Date.now });
  onTestFinished(close);
  const session = connectHttp2(`http://${options.host}:${port}`);
  const headers = {
    ':method': 'POST',
    ':path': '/lockstep.sys.v1.SysService/Health',
    'content-type': 'application/grpc',
  };
  const call = session.request(headers).end(Buffer.alloc(5)).resume();
  const ended = Promise.race([once(call, 'trailers'), once(call, 'close')]);
  await started.promise;
  advance(1_000, 'draining');
  expect((await once(session, 'goaway'))[0]).toBe(0);

  const returned = connectHttp2(`http://${options.host}:${port}`);
  await once(returned, 'remoteSettings');
  advance(grpcKeepaliveMs, 'draining');
  await once(returned, 'goaway');
  released.resolve();
  expect((await ended)[0]).toMatchObject({ 'grpc-status': '0' });
});
