// Tests protos/service-config.json with grpc-js's own load balancing and retries, against two listeners.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { ChannelCredentials, Client, status } from '@grpc/grpc-js';
import type { ErrorCode } from '@lockstep/contract/errors';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ApiResponse } from '../../request/api-request.ts';
import type { Listener } from '../listener.ts';
import { startGrpcListener } from './grpc-server.ts';
import { getServiceDefinition, loadProtos } from './protos.ts';

const serviceConfig = readFileSync(
  createRequire(import.meta.url).resolve('@lockstep/protos/service-config.json'),
  'utf8',
);
const protos = loadProtos();
const get = ['lockstep.kv.v1.KvService', 'Get'] as const;
const put = ['lockstep.kv.v1.KvService', 'Put'] as const;
const getCredentials = ['lockstep.database.v1.DatabaseService', 'GetCredentials'] as const;

let listeners: readonly Listener[];
let client: Client;
/** The index of the listener that received each request. */
let received: number[];
let lastDeadlineMs: number | undefined;
/** The error with which the next request fails. `disconnect` closes the listener instead of responding. */
let nextFailure: ErrorCode | 'disconnect' | undefined;

async function handle(index: number, deadlineMs: number | undefined): Promise<ApiResponse> {
  lastDeadlineMs = deadlineMs;
  received.push(index);
  const failure = nextFailure;
  nextFailure = undefined;
  if (failure === 'disconnect') await listeners[index]?.close();
  else if (failure !== undefined) return { kind: 'error', code: failure, messages: [] };
  return { kind: 'reply', reply: { data: {} }, requestId: '' };
}

beforeEach(async () => {
  received = [];
  listeners = await Promise.all(
    [0, 1].map((index) =>
      startGrpcListener({
        host: '127.0.0.1',
        port: 0,
        closeGraceMs: 0,
        nowMs: Date.now,
        isServing: () => true,
        onFault: (error) => expect.fail(String(error)),
        onRefused: async ({ refusal }) => refusal,
        handle: ({ deadlineMs }) => handle(index, deadlineMs),
      }),
    ),
  );
  const target = `ipv4:${listeners.map(({ port }) => `127.0.0.1:${port}`).join(',')}`;
  client = new Client(target, ChannelCredentials.createInsecure(), { 'grpc.service_config': serviceConfig });
  // Wait until the calls are balanced over both listeners.
  while (new Set(received).size < 2) expect(await call(get)).toBe(status.OK);
  received = [];
});
afterEach(async () => {
  client.close();
  await Promise.all(listeners.map((listener) => listener.close()));
});

function call([service, name]: readonly [string, string]): Promise<status> {
  const { path, requestSerialize, responseDeserialize } = getServiceDefinition(protos, service)[name]!;
  return new Promise((resolve) => {
    const message = { path: 'a', role: 'a' };
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, message, (error) =>
      resolve(error?.code ?? status.OK),
    );
  });
}

async function expectAttempts(
  rpc: readonly [string, string],
  failure: typeof nextFailure,
  count: number,
): Promise<void> {
  received = [];
  nextFailure = failure;
  const code = await call(rpc);
  expect({ failure, isOk: code === status.OK, count: received.length }).toEqual({ failure, isOk: count > 1, count });
}

test('gives a deadline to a call that has none', async () => {
  for (const rpc of [get, put]) {
    await call(rpc);
    expect(lastDeadlineMs).toBeLessThan(31_000);
  }
});

test('gives no deadline to a subscription', () => {
  const name = expect.arrayContaining([{ service: 'lockstep.sys.v1.EventService', method: 'Subscribe' }]);
  expect(JSON.parse(serviceConfig).methodConfig).toContainEqual({ name, retryPolicy: expect.anything() });
});

test('retries a read after a refusal or a shutdown', async () => {
  for (const failure of ['sealed', 'no-leader', 'disconnect'] as const) await expectAttempts(get, failure, 2);
});

test.each([[put], [getCredentials]])('repeats %o only if the node guarantees that it had no effect', async (rpc) => {
  await expectAttempts(rpc, 'contended', 2);
  for (const failure of ['outcome-unknown', 'internal', 'disconnect'] as const) await expectAttempts(rpc, failure, 1);
});
