import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiResponse, ApiRequest } from '../../request/api-request.ts';
import { grpcStreamChunkBytes } from './grpc-streams.ts';
import type { Listener } from '../listener.ts';
import { startGrpcListener } from './grpc-server.ts';
import { loadProtos, getServiceDefinition } from './protos.ts';

const service = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService');
let listener: Listener;
let client: Client;
let lastRequest: ApiRequest | undefined;
let handler: (request: ApiRequest) => Promise<ApiResponse>;
const errors: unknown[] = [];
const refused: string[] = [];

beforeAll(async () => {
  listener = await startGrpcListener({
    host: '127.0.0.1',
    port: 0,
    isServing: () => true,
    callers: { isAlive: () => true, catchUp: () => Promise.resolve() },
    nowMs: Date.now,
    onFault: (error) => errors.push(error),
    onRefused: async ({ refusal: rejection, path }) => {
      refused.push(path);
      return rejection;
    },
    handle: async (request) => {
      lastRequest = request;
      return await handler(request);
    },
  });
  client = new Client(`127.0.0.1:${listener.port}`, ChannelCredentials.createInsecure());
});
afterAll(async () => {
  client.close();
  await listener.close();
});

const token = (value = 'root'): Metadata => {
  const metadata = new Metadata();
  metadata.set('x-vault-token', value);
  return metadata;
};
const method = (name: string): NonNullable<(typeof service)[string]> => service[name] ?? expect.unreachable();

async function download(metadata = token()): Promise<readonly number[]> {
  const { path, requestSerialize, responseDeserialize } = method('SaveSnapshot');
  const call = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {}, metadata);
  const sizes: number[] = [];
  for await (const { data } of call) sizes.push(data.length);
  return sizes;
}

function upload(messages: readonly object[], metadata = token()): Promise<{ readonly [name: string]: unknown }> {
  const { path, requestSerialize, responseDeserialize } = method('RestoreSnapshot');
  return new Promise((resolve, reject) => {
    const call = client.makeClientStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      metadata,
      (error: ServiceError | null, reply) => (error === null ? resolve({ ...reply }) : reject(error)),
    );
    for (const message of messages) call.write(message);
    call.end();
  });
}

async function countBytes(body: AsyncIterable<Uint8Array> | undefined): Promise<number> {
  let bytes = 0;
  for await (const data of body ?? []) bytes += data.length;
  return bytes;
}

let closed = 0;
const createStreamResponse = (request: ApiRequest, chunks: AsyncIterable<Uint8Array>): ApiResponse => ({
  kind: 'stream',
  requestId: request.requestId,
  contentType: 'application/octet-stream',
  fileName: 'a.snapshot',
  chunks,
  close: async () => {
    closed++;
  },
});
const denied: ApiResponse = { kind: 'error', code: 'denied', messages: ['permission denied'] };

test('returns handler errors on streaming calls', async () => {
  handler = async () => denied;
  await expect(download()).rejects.toMatchObject({ code: status.PERMISSION_DENIED, details: 'permission denied' });
  await expect(upload([{ data: Buffer.alloc(10) }])).rejects.toMatchObject({ code: status.PERMISSION_DENIED });
});

test('rejects and reports a call with invalid metadata', async () => {
  refused.length = 0;
  const malformed = token();
  malformed.set('x-vault-token', 'first,second');
  await expect(download(malformed)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
  await expect(upload([], malformed)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
  expect(refused).toEqual(['sys/storage/raft/snapshot', 'lockstep.sys.v1.SysService/RestoreSnapshot']);
});

test('rejects a streamed response to a unary call', async () => {
  closed = 0;
  handler = async (request) =>
    createStreamResponse(
      request,
      (async function* () {
        yield Buffer.alloc(1);
      })(),
    );
  const { path, requestSerialize, responseDeserialize } = method('Call');
  const message = { operation: 'OPERATION_READ', path: 'sys/storage/raft/snapshot' };
  const error = await new Promise((resolve) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, message, token(), resolve);
  });
  expect(error).toMatchObject({ code: status.UNIMPLEMENTED });
  expect(closed).toBe(1);
});

test('splits a download into messages of bounded size', async () => {
  closed = 0;
  handler = async (request) =>
    createStreamResponse(
      request,
      (async function* () {
        yield Buffer.alloc(2 * grpcStreamChunkBytes + 1);
        for (let i = 0; i < 40; i++) yield Buffer.alloc(grpcStreamChunkBytes);
      })(),
    );
  const sizes = await download();
  expect(sizes.slice(0, 4)).toEqual([grpcStreamChunkBytes, grpcStreamChunkBytes, 1, grpcStreamChunkBytes]);
  expect([sizes.length, closed]).toEqual([43, 1]);
  expect(lastRequest).toMatchObject({ operation: 'read', path: 'sys/storage/raft/snapshot', transport: 'grpc' });
});

test('ends a failed download with its error', async () => {
  closed = 0;
  handler = async (request) =>
    createStreamResponse(
      request,
      (async function* () {
        yield Buffer.alloc(10);
        throw new LockstepError('sealed', 'Vault is sealed');
      })(),
    );
  await expect(download()).rejects.toMatchObject({ code: status.UNAVAILABLE, details: 'Vault is sealed' });
  expect(closed).toBe(1);
});

test('streams an upload to the handler, with or without force', async () => {
  handler = async (request) => ({
    kind: 'reply',
    requestId: request.requestId,
    reply: { data: { index: await countBytes(request.body), sealed: false } },
  });
  const chunks = Array.from({ length: 20 }, () => ({ data: Buffer.alloc(grpcStreamChunkBytes) }));
  expect(await upload(chunks)).toMatchObject({ index: 20 * grpcStreamChunkBytes });
  expect(lastRequest?.path).toBe('sys/storage/raft/snapshot');
  expect(await upload([{ force: true, data: Buffer.alloc(3) }, { data: Buffer.alloc(4) }])).toMatchObject({ index: 7 });
  expect(lastRequest?.path).toBe('sys/storage/raft/snapshot-force');
});

test('returns the error of an upload that is rejected midway', async () => {
  handler = async (request) => {
    for await (const _data of request.body ?? []) throw new LockstepError('invalid-input', 'the file is no snapshot');
    return denied;
  };
  const chunks = Array.from({ length: 20 }, () => ({ data: Buffer.alloc(grpcStreamChunkBytes) }));
  await expect(upload(chunks)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
});

test('treats a cancelled upload as a rejection, not an internal error', async () => {
  errors.length = 0;
  refused.length = 0;
  const { path, requestSerialize, responseDeserialize } = method('RestoreSnapshot');
  const call = client.makeClientStreamRequest(path, requestSerialize, responseDeserialize, token(), () => undefined);
  handler = async (request) => {
    call.cancel();
    await countBytes(request.body);
    return denied;
  };
  call.write({ data: Buffer.alloc(10) });
  await expect.poll(() => refused).toEqual(['sys/storage/raft/snapshot']);
  expect(errors).toEqual([]);
});

test('rejects an undecodable chunk instead of skipping it', async () => {
  handler = async (request) => ({
    kind: 'reply',
    requestId: request.requestId,
    reply: { data: { index: await countBytes(request.body), sealed: false } },
  });
  const { path, responseDeserialize } = method('RestoreSnapshot');
  const identity = (bytes: Buffer): Buffer => bytes;
  const error = await new Promise((resolve) => {
    const call = client.makeClientStreamRequest(path, identity, responseDeserialize, token(), resolve);
    call.write(Buffer.from([0x0a, 1, 0x61]));
    call.write(Buffer.from([0x0a, 9, 0x61]));
    call.end();
  });
  expect(error).toMatchObject({ code: status.INVALID_ARGUMENT });
});
