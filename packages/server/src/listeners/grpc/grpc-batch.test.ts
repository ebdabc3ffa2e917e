import { once } from 'node:events';
import { ChannelCredentials, Client, Metadata, status } from '@grpc/grpc-js';
import { assert, expect, onTestFinished, test } from 'vitest';
import type { ApiRequest } from '../../request/api-request.ts';
import { batchBytesMax, batchItemsMax } from '../limits.ts';
import { startGrpcListener } from './grpc-server.ts';
import { getServiceDefinition, loadProtos } from './protos.ts';

const { Batch: batch, Call: generic } = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService');
assert(batch !== undefined && generic !== undefined);

const read = (path: string, rest = {}): object => ({
  method: generic.path,
  request: generic.requestSerialize({ operation: 'OPERATION_READ', path }),
  ...rest,
});

const start = async (refusesBatches = false, threadCount = 1) => {
  const handled: ApiRequest[] = [];
  const faults: unknown[] = [];
  const listener = await startGrpcListener({
    host: '127.0.0.1',
    port: 0,
    refusesBatches,
    threadCount,
    callers: { isAlive: () => true, catchUp: () => Promise.resolve() },
    isServing: () => true,
    nowMs: Date.now,
    onFault: (error) => faults.push(error),
    onRefused: async ({ refusal }) => refusal,
    handle: async (request) => {
      handled.push(request);
      if (request.path === 'slow') await once(request.signal, 'abort');
      const data = { value: request.path === 'large' ? 'x'.repeat(1024 * 1024) : '' };
      return { kind: 'reply', requestId: request.requestId, reply: { data } };
    },
  });
  const client = new Client(`127.0.0.1:${listener.port}`, ChannelCredentials.createInsecure());
  onTestFinished(async () => {
    client.close();
    await listener.close();
    expect(faults).toEqual([]);
  });
  const open = (calls: readonly object[], headers = {}) =>
    client.makeServerStreamRequest(
      batch.path,
      batch.requestSerialize,
      batch.responseDeserialize,
      { calls },
      Metadata.fromHttp2Headers(headers),
    );
  const send = async (calls: readonly object[], headers = {}): Promise<readonly number[]> => {
    const codes: number[] = [];
    for await (const { results } of open(calls, headers))
      for (const { index = 0, code = 0 } of results) codes[index] = code;
    return codes;
  };
  return { handled, open, send };
};

test('refuses an invalid or disabled batch before any call starts', async () => {
  const { handled, send } = await start();
  const disabled = await start(true);
  await expect(send(Array(batchItemsMax + 1).fill(read('a')))).rejects.toThrow('at most 128 requests');
  await expect(send([read('a')], { authorization: 'Bearer a' })).rejects.toMatchObject({
    code: status.INVALID_ARGUMENT,
  });
  await expect(disabled.send([read('a')])).rejects.toMatchObject({ code: status.UNIMPLEMENTED });
  expect([...handled, ...disabled.handled]).toEqual([]);
  // The size limit also applies to an authenticated connection.
  await send([read('a', { metadata: { 'x-vault-token': 'a' } })]);
  await expect(send([read('a'.repeat(batchBytesMax))])).rejects.toThrow('a batch is larger than');
});

test('refuses each invalid call by itself', async () => {
  const { handled, send } = await start();
  const invalid = [
    read('a', { metadata: { 'x-forwarded-for': '127.0.0.9' } }),
    read('a', { metadata: { 'x-lockstep-a-bin': 'a' } }),
    read('a', { request: Buffer.from([0x12, 5]) }),
    read('a/../b'),
  ];
  const streams = [
    {},
    { method: batch.path },
    { method: '/lockstep.sys.v1.SysService/SaveSnapshot' },
    read('sys/monitor'),
  ];
  const valid = read('valid', { metadata: { 'x-vault-namespace': 'shop' }, timeout_ms: 60_000 });
  expect(await send([...invalid, ...streams, valid])).toEqual([
    ...invalid.map(() => status.INVALID_ARGUMENT),
    ...streams.map(() => status.UNIMPLEMENTED),
    status.OK,
  ]);
  expect(handled).toMatchObject([{ path: 'valid', namespace: 'shop', transport: 'grpc', remoteAddress: '127.0.0.1' }]);
  expect(handled[0]?.deadlineMs).toBeLessThanOrEqual(60_000);
});

test("keeps each message below a client's default limit", async () => {
  const { send } = await start();
  expect(await send(Array(5).fill(read('large')))).toEqual(Array(5).fill(status.OK));
});

test("drops the results of a single batch that exceed the listener's memory", async () => {
  const { send } = await start(false, 16);
  const calls = Array(17).fill(read('large', { metadata: { 'x-vault-token': 'a' } }));
  expect(await send(calls)).toEqual([...Array(15).fill(status.OK), status.UNKNOWN, status.UNKNOWN]);
});

test('returns results while another call runs, and cancels only that call', async () => {
  const { handled, open } = await start();
  const stream = open([read('slow'), read('a'), read('b')]).on('error', () => undefined);
  expect(await once(stream, 'data')).toMatchObject([{ results: [{ index: 1 }, { index: 2 }] }]);
  stream.cancel();
  await expect.poll(() => handled.map(({ signal }) => signal.aborted)).toEqual([true, false, false]);
});
