import { once } from 'node:events';
import { createRequire } from 'node:module';
import { ChannelCredentials, Client, type ClientDuplexStream, status } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { ReflectionV1Implementation } from '@grpc/reflection/build/src/implementations/reflection-v1.js';
import { message, repeatedBytes, text } from '@lockstep/contract/wire';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import {
  reflectionStreamsPerNetworkMax,
  reflectionRequestsPerStreamMax,
  reflectionRequestsPerSecondMax,
  reflectionRequestBytesMax,
} from './reflection.ts';
import type { Listener } from '../listener.ts';
import { startGrpcListener } from './grpc-server.ts';
import { readDescriptorSet } from './descriptor-set.ts';

const protoFile = createRequire(import.meta.url).resolve(
  '@grpc/reflection/build/proto/grpc/reflection/v1/reflection.proto',
);
const method = (loadSync(protoFile)['grpc.reflection.v1.ServerReflection'] as ServiceDefinition)[
  'ServerReflectionInfo'
]!;
const listServices = { listServices: '*' };
let nowMs = 0;
let listener: Listener;
let client: Client;

beforeAll(async () => {
  listener = await startGrpcListener({
    host: '127.0.0.1',
    port: 0,
    nowMs: () => nowMs,
    isServing: () => true,
    onFault: (error) => expect.fail(String(error)),
    onRefused: async ({ refusal }) => refusal,
    handle: () => Promise.reject(new Error('reflection must not reach the handler')),
  });
  client = new Client(`127.0.0.1:${listener.port}`, ChannelCredentials.createInsecure());
});
beforeEach(() => {
  nowMs += 1000;
});
afterAll(async () => {
  client.close();
  await listener.close();
});

function openStream(version = 'v1'): ClientDuplexStream<object, object> {
  const stream = client.makeBidiStreamRequest(
    method.path.replace('v1', version),
    method.requestSerialize,
    method.responseDeserialize,
  );
  return stream.on('error', () => undefined);
}

/** Sends requests on one stream, and returns the stream's status and the number of responses. */
function send(count: number, request: object = listServices): Promise<readonly [status, number]> {
  const stream = openStream();
  let responseCount = 0;
  stream.on('data', () => (responseCount += 1));
  for (let sent = 0; sent < count; sent++) stream.write(request);
  stream.end();
  return new Promise((resolve) =>
    stream.once('status', ({ code }) => setImmediate(() => resolve([code, responseCount]))),
  );
}

test('limits the requests of one stream', async () => {
  expect(await send(3)).toEqual([status.OK, 3]);
  expect(await send(1000)).toEqual([status.RESOURCE_EXHAUSTED, reflectionRequestsPerStreamMax]);
});

test('limits the requests of all streams in each second', async () => {
  let responseCount = 0;
  for (let round = 0; round < 5; round++) responseCount += (await send(100))[1];
  expect(responseCount).toBeLessThanOrEqual(reflectionRequestsPerSecondMax);
  expect(await send(1)).toEqual([status.RESOURCE_EXHAUSTED, 0]);
  nowMs += 1000;
  expect(await send(1)).toEqual([status.OK, 1]);
});

test('limits the open streams of one network', async () => {
  const streams = Array.from({ length: reflectionStreamsPerNetworkMax }, () => openStream());
  await Promise.all(
    streams.map((stream) => new Promise((resolve) => stream.once('data', resolve).write(listServices))),
  );
  expect(await send(1)).toEqual([status.RESOURCE_EXHAUSTED, 0]);
  for (const stream of streams) stream.cancel();
  await expect.poll(() => send(1)).toEqual([status.OK, 1]);
});

test('rejects an oversized request, and answers an empty one or an inherited name', async () => {
  expect(await send(1, { fileContainingSymbol: 'a'.repeat(reflectionRequestBytesMax) })).toEqual([status.INTERNAL, 0]);
  for (const request of [{}, { fileContainingSymbol: '__proto__' }, { allExtensionNumbersOfType: 'constructor' }])
    expect(await send(1, request)).toEqual([status.OK, 1]);
});

test.each(['v1', 'v1alpha'])('%s finds the same services and files as @grpc/reflection', async (version) => {
  const { files } = message({ files: repeatedBytes(1) }).decode(readDescriptorSet());
  const fileDescriptorProtos = files.map((file) => Buffer.from(file));
  const reference = new ReflectionV1Implementation({
    api: { format: 'Protocol Buffer 3 EnumDescriptorProto', type: {}, fileDescriptorProtos },
  });
  const summarize = (response: ReturnType<typeof reference.handleServerReflectionRequest>): object => {
    const [file, ...imports] = (response.fileDescriptorResponse?.fileDescriptorProto ?? []).map(
      (bytes) => message({ name: text(1) }).decode(bytes as Buffer).name,
    );
    const services = new Set(response.listServicesResponse?.service?.map(({ name }) => name));
    return { file, imports: new Set(imports), services, code: response.errorResponse?.errorCode };
  };
  const symbols = ['SysService', 'SysService.Call', 'CallRequest', 'CallRequest.path', 'Operation', 'Missing'];
  const stream = openStream(version);
  for (const [kind, value] of [
    ['listServices', ''],
    ['fileByFilename', 'lockstep/kv/v1/kv.proto'],
    ['fileByFilename', 'missing.proto'],
    ['fileContainingSymbol', 'google.rpc.BadRequest.FieldViolation'],
    ['fileContainingSymbol', 'grpc.health.v1.HealthCheckResponse.ServingStatus'],
    ...symbols.map((symbol) => ['fileContainingSymbol', `lockstep.sys.v1.${symbol}`] as const),
    ['fileContainingExtension', { containingType: 'lockstep.sys.v1.CallRequest', extensionNumber: 1 }],
    ['allExtensionNumbersOfType', 'lockstep.sys.v1.CallRequest'],
  ] as const) {
    const request = { host: 'node', [kind]: value };
    stream.write(request);
    const [response] = await once(stream, 'data');
    expect(response).toMatchObject({ validHost: 'node', originalRequest: request });
    expect(summarize(response)).toEqual(
      summarize(reference.handleServerReflectionRequest({ ...request, messageRequest: kind })),
    );
  }
  stream.end();
});
