import { createServer } from 'node:net';
import {
  type handleServerStreamingCall,
  Metadata,
  type MethodDefinition,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import type { ClientOptions } from './client.ts';
import { type GrpcClient, openClient } from './grpc-client.ts';
import { responseBytesMax } from './limits.ts';
import { compileCodec } from './message-codec.ts';
import { encodeStatusDetails } from './test-replies.fixture.ts';

// These tests use real grpc-js servers with scripted handlers.
interface Message {
  readonly [name: string]: unknown;
}
type Handler = (call: ServerUnaryCall<Message, Message>, reply: sendUnaryData<Message>) => void;
const opened: { close: () => void }[] = [];
afterEach(() => {
  for (const item of opened.splice(0)) item.close();
});

function defineMethod(path: string, name: string): MethodDefinition<Message, Message> {
  const request = compileCodec(`${name}Request`);
  const response = compileCodec(`${name}Response`);
  return {
    path,
    requestStream: false,
    responseStream: false,
    requestSerialize: request.serialize,
    requestDeserialize: request.deserialize,
    responseSerialize: response.serialize,
    responseDeserialize: response.deserialize,
  };
}

async function startServer(handler: Handler, onBatch?: handleServerStreamingCall<Message, Message>): Promise<string> {
  const server = new Server();
  const batch = { ...defineMethod('/lockstep.sys.v1.SysService/Batch', 'Batch'), responseStream: true };
  if (onBatch !== undefined) server.addService({ Batch: batch }, { Batch: onBatch });
  server.addService(
    {
      Call: defineMethod('/lockstep.sys.v1.SysService/Call', 'Call'),
      IssueCertificate: defineMethod('/lockstep.pki.v1.PkiService/IssueCertificate', 'PkiIssueCertificate'),
    },
    { Call: handler, IssueCertificate: handler },
  );
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  opened.push({ close: () => server.forceShutdown() });
  return `http://127.0.0.1:${port}`;
}

/** Returns the address of a closed local port. */
async function findUnusedAddress(): Promise<string> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  return `http://127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`;
}

function createClient(addresses: readonly string[], options: Partial<ClientOptions> = {}): GrpcClient {
  const created = openClient({ addresses, deadlineMs: 5000, token: 'hvs.x', ...options });
  opened.push(created);
  return created;
}

const ok: Handler = (_call, reply) => reply(null, { data_json: Buffer.from('{"a":1}'), warnings: ['w'] });
const refuse =
  (reason: string, code: status): Handler =>
  (_call, reply) => {
    const metadata = new Metadata();
    metadata.set('grpc-status-details-bin', encodeStatusDetails(reason));
    reply({ code, details: `it is ${reason}`, metadata });
  };

test('sends a request and decodes the response', async () => {
  let seen: { message: Message; metadata: object } | undefined;
  const address = await startServer((call, reply) => {
    seen = { message: call.request, metadata: call.metadata.getMap() };
    ok(call, reply);
  });
  const outcome = await createClient([address]).request(
    'write',
    'kv/data/a',
    { data: { b: null } },
    { idempotencyKey: 'k' },
  );
  expect(outcome).toEqual({ kind: 'applied', data: { a: 1 }, warnings: ['w'], address });
  expect(seen?.message).toMatchObject({
    operation: 2,
    path: 'kv/data/a',
    data_json: Buffer.from('{"data":{"b":null}}'),
  });
  expect(seen?.metadata).toMatchObject({ authorization: 'Bearer hvs.x', 'idempotency-key': 'k' });
});

test('issues a certificate through the typed RPC', async () => {
  const address = await startServer((call, reply) =>
    reply(null, {
      certificate: `for ${String(call.request['common_name'])}`,
      serial_number: '0a',
      expiration: 4102444800,
    }),
  );
  const outcome = await createClient([address]).issueCertificate({ role: 'web', common_name: 'a.example' });
  expect(outcome).toMatchObject({
    kind: 'applied',
    data: { certificate: 'for a.example', serial_number: '0a', expiration: 4102444800, ca_chain: [], private_key: '' },
  });
});

test("preserves the server's error code", async () => {
  const address = await startServer(refuse('DENIED', status.PERMISSION_DENIED));
  expect(await createClient([address]).request('read', 'x')).toEqual({
    kind: 'refused',
    code: 'denied',
    message: 'it is DENIED',
  });
});

test('reports that a node has shed a request', async () => {
  const subcode = 'overloaded';
  const address = await startServer((_call, reply) => {
    const metadata = new Metadata();
    metadata.set('grpc-status-details-bin', encodeStatusDetails('UNAVAILABLE', 'lockstep', undefined, subcode));
    reply({ code: status.UNAVAILABLE, details: 'overloaded', metadata });
  });
  expect(await createClient([address], { attemptsMax: 1 }).request('read', 'x')).toMatchObject({
    subcode: 'overloaded',
  });
});

test('returns refused if no node is reachable', async () => {
  const outcome = await createClient([await findUnusedAddress(), await findUnusedAddress()], {
    attemptsMax: 3,
    idempotencyKeys: 'none',
  }).request('write', 'x', {});
  expect(outcome).toMatchObject({ kind: 'refused', code: 'unavailable' });
});

test('fails over from dead and sealed nodes and stays with the healthy one', async () => {
  let sealedRequestCount = 0;
  const sealed = await startServer((call, reply) => {
    sealedRequestCount += 1;
    refuse('SEALED', status.UNAVAILABLE)(call, reply);
  });
  const serving = await startServer(ok);
  const created = createClient([await findUnusedAddress(), sealed, serving], { idempotencyKeys: 'none' });
  expect(await created.request('write', 'x', {})).toMatchObject({ kind: 'applied', address: serving });
  expect(await created.request('write', 'x', {})).toMatchObject({ kind: 'applied', address: serving });
  expect(sealedRequestCount).toBe(1);
});

test('retries a write after a broken connection only if it has an idempotency key', async () => {
  const breaking = async (): Promise<string> =>
    await startServer(() => {
      opened.shift()?.close();
    });
  const first = await breaking();
  expect(await createClient([first], { idempotencyKeys: 'none' }).request('write', 'x', {})).toMatchObject({
    kind: 'unknown',
  });
  for (const item of opened.splice(0)) item.close();
  const second = await breaking();
  const serving = await startServer(ok);
  expect(await createClient([second, serving]).request('write', 'x', {})).toMatchObject({
    kind: 'applied',
    address: serving,
  });
});

test('returns unknown on a client timeout and refused on a server timeout', async () => {
  const silent = await startServer(() => {});
  expect(
    await createClient([silent], { idempotencyKeys: 'none' }).request('write', 'x', {}, { deadlineMs: 200 }),
  ).toMatchObject({ kind: 'unknown' });
  const honest = await startServer(refuse('DEADLINE_EXCEEDED', status.DEADLINE_EXCEEDED));
  expect(await createClient([honest]).request('write', 'x', {})).toMatchObject({
    kind: 'refused',
    code: 'deadline-exceeded',
  });
});

test('propagates an unknown outcome from the server', async () => {
  const address = await startServer(refuse('OUTCOME_UNKNOWN', status.UNKNOWN));
  expect(await createClient([address], { idempotencyKeys: 'none' }).request('write', 'x', {})).toEqual({
    kind: 'unknown',
    message: 'it is OUTCOME_UNKNOWN',
  });
});

test('an oversized response leaves the outcome unknown, and an oversized request is refused', async () => {
  const address = await startServer((_call, reply) => reply(null, { raw: Buffer.alloc(responseBytesMax) }));
  const { request } = createClient([address], { idempotencyKeys: 'none', deadlineMs: 20_000 });
  const aboveServerLimit = { value: 'x'.repeat(4 * 1024 * 1024) };
  expect(await request('write', 'kv/a', aboveServerLimit)).toMatchObject({ kind: 'refused', code: 'too-large' });
  expect(await request('write', 'kv/a', {})).toMatchObject({
    kind: 'unknown',
    message: expect.stringContaining('larger than'),
  });
}, 30_000);

test('an abort refuses a read or an unsent write, and leaves a sent write unknown', async () => {
  let controller = new AbortController();
  let requestCount = 0;
  const address = await startServer(() => {
    requestCount += 1;
    controller.abort();
  });
  const { request, pki } = createClient([address]);
  const cancelled = { kind: 'refused', code: 'cancelled' };
  expect(await request('read', 'x', {}, { signal: controller.signal })).toMatchObject(cancelled);
  expect(await pki.issueCertificate({ role: 'web' }, { signal: controller.signal })).toMatchObject(cancelled);
  controller = new AbortController();
  expect(await pki.issueCertificate({ role: 'web' }, { signal: controller.signal })).toMatchObject({ kind: 'unknown' });
  expect(requestCount).toBe(2);
});

test('an abort ends the retries', async () => {
  const client = createClient([await findUnusedAddress()], { deadlineMs: 60_000, attemptsMax: 1000 });
  const outcome = await client.pki.issueCertificate({ role: 'web' }, { signal: AbortSignal.timeout(50) });
  expect(outcome).toMatchObject({ kind: 'refused', code: 'cancelled' });
});

test('sends concurrent calls by themselves to a server without batches', async () => {
  const client = createClient([await startServer(ok)], { idempotencyKeys: 'none' });
  const outcomes = await Promise.all(['a', 'b'].map((path) => client.request('write', path)));
  expect(outcomes).toMatchObject([{ data: { a: 1 } }, { data: { a: 1 } }]);
});

test.each([status.OK, status.UNAVAILABLE, status.UNIMPLEMENTED])(
  'reports unanswered writes as unknown if a batch ends with status %d after a result',
  async (code) => {
    const address = await startServer(ok, (call) => {
      call.write({ results: [{ index: 1 }] }, () => (code === status.OK ? call.end() : call.emit('error', { code })));
    });
    const client = createClient([address], { idempotencyKeys: 'none' });
    const outcomes = await Promise.all(['a', 'b'].map((path) => client.request('write', path)));
    expect(outcomes).toMatchObject([{ kind: 'unknown' }, { kind: 'applied' }]);
  },
);
