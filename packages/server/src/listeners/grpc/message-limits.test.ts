import { createHook } from 'node:async_hooks';
import { once } from 'node:events';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { gzipSync } from 'node:zlib';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Listener } from '../listener.ts';
import { startGrpcListener } from './grpc-server.ts';

const unaryPath = '/lockstep.sys.v1.SysService/SealStatus';
const reflectionPath = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const empty = frame(0, Buffer.alloc(0));
const compressed = frame(1, gzipSync(Buffer.alloc(1024 * 1024)));
let listener: Listener;
let session: ClientHttp2Session;

beforeAll(async () => {
  listener = await startGrpcListener({
    host: '127.0.0.1',
    port: 0,
    nowMs: Date.now,
    isServing: () => true,
    onFault: (error) => expect.fail(String(error)),
    onRefused: async ({ refusal }) => refusal,
    handle: async () => ({ kind: 'flat', status: 200, body: {} }),
  });
  session = connect(`http://127.0.0.1:${listener.port}`);
});
afterAll(async () => {
  session.destroy();
  await listener.close();
});

function frame(flag: number, message: Buffer): Buffer {
  const prefix = Buffer.of(flag, 0, 0, 0, 0);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/**
 * Sends each chunk in its own DATA frame. Returns the call's status, and the number of decompressors that it started.
 */
async function send(path: string, chunks: readonly Buffer[]): Promise<{ code: number; decompressors: number }> {
  let decompressors = 0;
  const hook = createHook({
    init: (_id, type) => {
      decompressors += type === 'ZLIB' ? 1 : 0;
    },
  }).enable();
  const headers = { 'content-type': 'application/grpc', te: 'trailers', 'grpc-encoding': 'gzip' };
  const stream = session.request({ ':method': 'POST', ':path': path, ...headers });
  let code = Number.NaN;
  const onHeaders = (received: IncomingHttpHeaders): void => {
    code = Number(received['grpc-status']);
  };
  const ended = once(stream.on('response', onHeaders).on('trailers', onHeaders).resume(), 'end');
  for (const chunk of chunks) {
    stream.write(chunk);
    // The acknowledgement of a ping shows that the server has read the chunk.
    await new Promise((resolve) => session.ping(resolve));
  }
  stream.end();
  await ended;
  hook.disable();
  return { code, decompressors };
}

test.each([
  ['as the first message', unaryPath, [compressed]],
  ['after the request of a unary call', unaryPath, [Buffer.concat([empty, compressed, compressed])]],
  ['later in a stream', reflectionPath, [empty, compressed]],
  ['after a split prefix', reflectionPath, [empty.subarray(0, 2), Buffer.concat([empty.subarray(2), compressed])]],
])('does not decompress a message %s', async (_name, path, chunks) => {
  expect(await send(path, chunks)).toEqual({ code: status.UNIMPLEMENTED, decompressors: 0 });
});

test('does not take the content of a message for a prefix', async () => {
  // Fill the request's `host` field (number 1) with bytes of value 1. In a message prefix, that value would mean
  // "compressed".
  const request = frame(0, Buffer.of(0x0a, 6, 1, 1, 1, 1, 1, 1));
  const chunks = [request.subarray(0, 3), request.subarray(3, 8), Buffer.concat([request.subarray(8), request])];
  expect(await send(reflectionPath, chunks)).toEqual({ code: status.OK, decompressors: 0 });
});
