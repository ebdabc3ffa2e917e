import { connect as connectHttp2, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { LockstepError } from '@lockstep/contract/errors';
import { afterEach, describe, expect, test } from 'vitest';
import { startGrpcListener } from './grpc/grpc-server.ts';
import { startHttpListener } from './http/http-server.ts';
import {
  bodyChunksMax,
  requestOverheadBytes,
  unauthenticatedBodyBytesMax,
  unauthenticatedConnectionsMax,
} from './limits.ts';
import { unauthenticatedInFlightBytesMax } from './connection-tracker.ts';
import { healthWatchesMax } from './grpc/health.ts';
import type { Listener } from './listener.ts';
import { testCertificate } from './test-certificate.fixture.ts';
import type { TokenChecker } from './connection-tracker.ts';

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of cleanups.splice(0).toReversed()) await close();
});

const callers: TokenChecker = {
  isAlive: (token) => token.revealText() === 'alive',
  catchUp: () => Promise.resolve(),
};
const common: Omit<Parameters<typeof startHttpListener>[0], 'limits'> = {
  host: '127.0.0.1',
  port: 0,
  callers,
  onFault: (error) => expect.unreachable(String(error)),
  onRefused: async ({ refusal: rejection }) => rejection,
  handle: async ({ requestId, data }) => ({
    kind: 'reply',
    requestId,
    reply: { data: { bytes: JSON.stringify(data).length } },
  }),
};

async function startHttp(options: Partial<Parameters<typeof startHttpListener>[0]> = {}): Promise<Listener> {
  // A timeout must not close a connection that a test expects a limit to close.
  const limits = { headersTimeoutMs: 3_600_000, requestTimeoutMs: 3_600_000, ...options.limits };
  const listener = await startHttpListener({ ...common, ...options, limits });
  cleanups.push(() => listener.close());
  return listener;
}

async function startGrpc(unauthenticatedMax = unauthenticatedConnectionsMax): Promise<Listener> {
  const listener = await startGrpcListener({
    ...common,
    unauthenticatedMax,
    isServing: () => true,
    nowMs: () => Date.now(),
  });
  cleanups.push(() => listener.close());
  return listener;
}

async function open(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  cleanups.push(() => socket.destroy());
  await new Promise((resolve) => socket.once('connect', resolve).once('close', resolve));
  return socket;
}

/** Sends a body of `{}` and `count` spaces. Each chunk is sent alone, because Node.js joins those of one read. */
async function sendTinyChunks(socket: Socket, head: string, count: number): Promise<string> {
  const status = send(socket.setNoDelay(), `${head}\r\n2\r\n{}\r\n`);
  for (let sent = 0; sent < count && !socket.destroyed; sent++) {
    await new Promise((resolve) => socket.write('1\r\n \r\n', resolve));
    await setImmediate();
  }
  socket.write('0\r\n\r\n');
  return await status;
}

/** Sends raw bytes and resolves with the response's status code, or `closed`. */
function send(socket: Socket, bytes: string): Promise<string> {
  return new Promise((resolve) => {
    socket.once('data', (chunk) => resolve(chunk.toString('latin1').slice(9, 12)));
    socket.once('close', () => resolve('closed'));
    if (socket.destroyed) resolve('closed');
    socket.write(bytes);
  });
}

const get = (token = ''): string => `GET /v1/a HTTP/1.1\r\nHost: a\r\nX-Vault-Token: ${token}\r\n\r\n`;
function post(bytes: number, token = ''): string {
  const body = JSON.stringify({ a: 'x'.repeat(bytes) });
  return `POST /v1/a HTTP/1.1\r\nHost: a\r\nX-Vault-Token: ${token}\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
}

describe('unauthenticated HTTP clients', () => {
  test.each([undefined, testCertificate])(
    'evicts idle connections at the limit and keeps authenticated ones',
    async (tls) => {
      const { port } = await startHttp({ limits: { unauthenticatedMax: 3 }, tls });
      const connectClient = async (): Promise<Socket> => {
        const socket = await open(port);
        if (tls === undefined) return socket;
        const secured = connectTls({ socket, ca: tls.cert, host: '127.0.0.1' }).on('error', () => undefined);
        await new Promise((resolve) => secured.once('secureConnect', resolve));
        return secured;
      };
      const known = await connectClient();
      expect(await send(known, get('alive'))).toBe('200');
      const silent = [await connectClient(), await connectClient(), await connectClient()];
      const next = await connectClient();
      expect(await send(next, get('dead'))).toBe('200');
      for (const socket of silent) socket.resume();
      await expect.poll(() => silent.map(({ closed }) => closed)).toEqual([true, false, false]);
      expect(await send(known, get())).toBe('200');
    },
  );

  test('closes a connection that pipelines thousands of requests, without affecting others', async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    cleanups.push(resolve);
    const handle: typeof common.handle = async (request) => {
      if (request.path === 'slow') await promise;
      return await common.handle(request);
    };
    const { port } = await startHttp({ handle });
    const greedy = (await open(port)).resume();
    greedy.write(
      'GET /v1/slow HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(unauthenticatedInFlightBytesMax / requestOverheadBytes + 1),
    );
    await expect.poll(() => greedy.closed).toBe(true);
    expect(await send(await open(port), get())).toBe('200');
  });

  test('requires a valid token for a large body', async () => {
    const { port } = await startHttp();
    expect(await send(await open(port), post(unauthenticatedBodyBytesMax - 100))).toBe('200');
    expect(await send(await open(port), post(unauthenticatedBodyBytesMax))).toBe('413');
    expect(await send(await open(port), post(unauthenticatedBodyBytesMax, 'dead'))).toBe('403');
    expect(await send(await open(port), post(unauthenticatedBodyBytesMax, 'alive'))).toBe('200');
  });

  test('closes a connection that sends too many tiny chunks, even after rejecting the request', async () => {
    const { port } = await startHttp();
    const head = 'POST /v1/a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n';
    expect(await sendTinyChunks(await open(port), head, bodyChunksMax - 1)).toBe('200');
    expect(await sendTinyChunks(await open(port), head, 1.1 * bodyChunksMax)).toBe('closed');
    const refused = await open(port);
    expect(await sendTinyChunks(refused, `${head}X-Vault-Policy-Override: x\r\n`, 1.1 * bodyChunksMax)).toMatch(
      /400|closed/,
    );
    await expect.poll(() => refused.resume().closed).toBe(true);
  });

  test('catches up to verify a new token, and returns the error if that fails', async () => {
    let known = '';
    const isAlive: TokenChecker['isAlive'] = (token) => token.revealText() === known;
    const catchUp = async (): Promise<void> => {
      known = 'new';
    };
    const late = await startHttp({ callers: { isAlive, catchUp } });
    expect(await send(await open(late.port), post(unauthenticatedBodyBytesMax, 'new'))).toBe('200');
    const sealed = await startHttp({
      callers: { isAlive: () => false, catchUp: () => Promise.reject(new LockstepError('sealed', 'Vault is sealed')) },
    });
    expect(await send(await open(sealed.port), post(unauthenticatedBodyBytesMax, 'alive'))).toBe('503');
  });
});

describe('unauthenticated gRPC clients', () => {
  const headers = {
    ':method': 'POST',
    ':path': '/lockstep.sys.v1.SysService/Call',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
  const session = (port: number): ClientHttp2Session => {
    const created = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => undefined);
    cleanups.push(() => created.destroy());
    return created;
  };
  /** Sends an incomplete message and resolves with the resulting gRPC status. */
  const begin = (on: ClientHttp2Session, bytes: number, token?: string, flag = 0): Promise<string> =>
    new Promise((resolve) => {
      const stream = on.request({ ...headers, ...(token === undefined ? {} : { 'x-vault-token': token }) });
      stream.on('error', () => undefined);
      stream.on('response', (received) => resolve(String(received['grpc-status'])));
      stream.on('close', () => resolve('closed'));
      const length = Buffer.alloc(5);
      length[0] = flag;
      length.writeUInt32BE(bytes + 1, 1);
      stream.write(Buffer.concat([length, Buffer.alloc(bytes)]));
    });

  test('closes the largest consumer when incomplete messages exceed the memory limit', async () => {
    const { port } = await startGrpc();
    const greedy = session(port);
    const modest = session(port);
    void begin(modest, 100);
    const each = unauthenticatedBodyBytesMax - 100;
    const closed = new Promise((resolve) => greedy.once('close', resolve));
    // A connection allows at most 128 concurrent streams.
    const others = Array.from({ length: 5 }, () => session(port));
    for (let held = 0; held < unauthenticatedInFlightBytesMax; held += each)
      void begin(held < 128 * each ? greedy : (others[Math.floor(held / each / 128)] ?? greedy), each);
    await closed;
    expect(modest.closed).toBe(false);
  });

  test('requires a valid token for a large message and rejects a compressed one', async () => {
    const { port } = await startGrpc();
    expect(await begin(session(port), unauthenticatedBodyBytesMax + 1)).toBe('8');
    expect(await begin(session(port), unauthenticatedBodyBytesMax + 1, 'dead')).toBe('7');
    expect(await begin(session(port), 10, 'alive', 1)).toBe('12');
  });

  test('closes a connection that sends too many tiny frames', async () => {
    const { port } = await startGrpc();
    const fragmenting = session(port);
    const stream = fragmenting.request(headers).on('error', () => undefined);
    stream.write(Buffer.from([0, 0, 0, 255, 255]));
    // Write sequentially, because queued writes are merged into one frame.
    const sendMore = (): void => {
      if (!fragmenting.destroyed) stream.write(Buffer.alloc(1), sendMore);
    };
    sendMore();
    await new Promise((resolve) => fragmenting.once('close', resolve));
    expect(await begin(session(port), unauthenticatedBodyBytesMax + 1)).toBe('8');
  });

  test('limits the number of connections', async () => {
    const { port } = await startGrpc(2);
    const sockets = [await open(port), await open(port), await open(port)];
    await expect.poll(() => sockets.map((socket) => socket.resume().closed)).toEqual([true, false, false]);
  });

  test('health watches from one network do not evict those from another', async (context) => {
    if (process.platform !== 'linux') context.skip('only Linux has 127.0.0.2 by default');
    const { port } = await startGrpc();
    const watch = (on: ClientHttp2Session): ClientHttp2Stream => {
      const stream = on.request({ ...headers, ':path': '/grpc.health.v1.Health/Watch' });
      return stream.on('error', () => undefined).end(Buffer.alloc(5));
    };
    const waitForData = (stream: ClientHttp2Stream): Promise<unknown> =>
      new Promise((resolve) => stream.once('data', resolve));
    const createConnection = (): Socket => connect({ port, host: '127.0.0.1', localAddress: '127.0.0.2' });
    const otherNetwork = connectHttp2(`http://127.0.0.1:${port}`, { createConnection });
    cleanups.push(() => otherNetwork.destroy());
    const modest = watch(otherNetwork);
    await waitForData(modest);
    const first = session(port);
    const second = session(port);
    const third = session(port);
    const watches = Array.from({ length: healthWatchesMax }, (_, at) =>
      watch(at < 100 ? first : at < 200 ? second : third),
    );
    await Promise.all(watches.map(waitForData));
    await expect.poll(() => watches.filter(({ closed }) => closed)).toHaveLength(1);
    expect(modest.closed).toBe(false);
  });
});
