import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { LockstepError } from '@lockstep/contract/errors';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { DoorReply, DoorRequest } from '../../request/door.ts';
import { grpcMessageDataBytes } from '../limits.ts';
import { type GrpcDoor, openGrpcDoor } from './grpc-door.ts';
import { loadProtos, serviceOf } from './protos.ts';

const service = serviceOf(loadProtos(), 'lockstep.sys.v1.SysService');
let door: GrpcDoor;
let client: Client;
let last: DoorRequest | undefined;
let answer: (request: DoorRequest) => Promise<DoorReply>;
const faults: unknown[] = [];
const refused: string[] = [];

beforeAll(async () => {
  door = await openGrpcDoor({
    host: '127.0.0.1',
    port: 0,
    isServing: () => true,
    callers: { isAlive: () => true, catchUp: () => Promise.resolve() },
    nowMs: Date.now,
    onFault: (fault) => faults.push(fault),
    onRefused: async ({ refusal, path }) => {
      refused.push(path);
      return refusal;
    },
    handle: async (request) => {
      last = request;
      return await answer(request);
    },
  });
  client = new Client(`127.0.0.1:${door.port}`, ChannelCredentials.createInsecure());
});
afterAll(async () => {
  client.close();
  await door.close();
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
      (fault: ServiceError | null, reply) => (fault === null ? resolve({ ...reply }) : reject(fault)),
    );
    for (const message of messages) call.write(message);
    call.end();
  });
}

async function bytesOf(body: AsyncIterable<Uint8Array> | undefined): Promise<number> {
  let bytes = 0;
  for await (const data of body ?? []) bytes += data.length;
  return bytes;
}

let closed = 0;
const streamed = (request: DoorRequest, chunks: AsyncIterable<Uint8Array>): DoorReply => ({
  kind: 'stream',
  requestId: request.requestId,
  contentType: 'application/octet-stream',
  fileName: 'a.snapshot',
  bytes: 0,
  chunks,
  close: async () => void closed++,
});
const denied: DoorReply = { kind: 'error', code: 'denied', messages: ['permission denied'] };

test('returns handler errors on streaming calls', async () => {
  answer = async () => denied;
  await expect(download()).rejects.toMatchObject({ code: status.PERMISSION_DENIED, details: 'permission denied' });
  await expect(upload([{ data: Buffer.alloc(10) }])).rejects.toMatchObject({ code: status.PERMISSION_DENIED });
});

test('rejects and reports a call with invalid metadata', async () => {
  refused.length = 0;
  const twoTokens = token();
  twoTokens.set('authorization', 'Bearer other');
  await expect(download(twoTokens)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
  await expect(upload([], twoTokens)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
  expect(refused).toEqual(['sys/storage/raft/snapshot', 'lockstep.sys.v1.SysService/RestoreSnapshot']);
});

test('rejects a streamed response to a unary call', async () => {
  closed = 0;
  answer = async (request) =>
    streamed(
      request,
      (async function* () {
        yield Buffer.alloc(1);
      })(),
    );
  const { path, requestSerialize, responseDeserialize } = method('Call');
  const message = { operation: 'OPERATION_READ', path: 'sys/storage/raft/snapshot' };
  const fault = await new Promise((resolve) => {
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, message, token(), resolve);
  });
  expect(fault).toMatchObject({ code: status.UNIMPLEMENTED });
  expect(closed).toBe(1);
});

test('splits a download into messages of bounded size', async () => {
  closed = 0;
  answer = async (request) =>
    streamed(
      request,
      (async function* () {
        yield Buffer.alloc(2 * grpcMessageDataBytes + 1);
        for (let i = 0; i < 40; i++) yield Buffer.alloc(grpcMessageDataBytes);
      })(),
    );
  const sizes = await download();
  expect(sizes.slice(0, 4)).toEqual([grpcMessageDataBytes, grpcMessageDataBytes, 1, grpcMessageDataBytes]);
  expect([sizes.length, closed]).toEqual([43, 1]);
  expect(last).toMatchObject({ operation: 'read', path: 'sys/storage/raft/snapshot', transport: 'grpc' });
});

test('ends a failed download with its error', async () => {
  closed = 0;
  answer = async (request) =>
    streamed(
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
  answer = async (request) => ({
    kind: 'reply',
    requestId: request.requestId,
    reply: { data: { index: await bytesOf(request.body), sealed: false } },
  });
  const pieces = Array.from({ length: 20 }, () => ({ data: Buffer.alloc(grpcMessageDataBytes) }));
  expect(await upload(pieces)).toMatchObject({ index: 20 * grpcMessageDataBytes });
  expect(last?.path).toBe('sys/storage/raft/snapshot');
  expect(await upload([{ force: true, data: Buffer.alloc(3) }, { data: Buffer.alloc(4) }])).toMatchObject({ index: 7 });
  expect(last?.path).toBe('sys/storage/raft/snapshot-force');
});

test('returns the error of an upload that is rejected midway', async () => {
  answer = async (request) => {
    for await (const _data of request.body ?? []) throw new LockstepError('invalid-input', 'the file is no snapshot');
    return denied;
  };
  const pieces = Array.from({ length: 20 }, () => ({ data: Buffer.alloc(grpcMessageDataBytes) }));
  await expect(upload(pieces)).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
});

test('treats a cancelled upload as a rejection, not an internal error', async () => {
  faults.length = 0;
  refused.length = 0;
  const { path, requestSerialize, responseDeserialize } = method('RestoreSnapshot');
  const call = client.makeClientStreamRequest(path, requestSerialize, responseDeserialize, token(), () => undefined);
  answer = async (request) => {
    call.cancel();
    await bytesOf(request.body);
    return denied;
  };
  call.write({ data: Buffer.alloc(10) });
  await expect.poll(() => refused).toEqual(['sys/storage/raft/snapshot']);
  expect(faults).toEqual([]);
});

test('rejects an undecodable chunk instead of skipping it', async () => {
  answer = async (request) => ({
    kind: 'reply',
    requestId: request.requestId,
    reply: { data: { index: await bytesOf(request.body), sealed: false } },
  });
  const { path, responseDeserialize } = method('RestoreSnapshot');
  const asItIs = (bytes: Buffer): Buffer => bytes;
  const fault = await new Promise((resolve) => {
    const call = client.makeClientStreamRequest(path, asItIs, responseDeserialize, token(), resolve);
    call.write(Buffer.from([0x0a, 1, 0x61]));
    call.write(Buffer.from([0x0a, 9, 0x61]));
    call.end();
  });
  expect(fault).toMatchObject({ code: status.INVALID_ARGUMENT });
});
