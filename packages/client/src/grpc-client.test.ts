import { createServer } from 'node:net';
import { Metadata, Server, ServerCredentials, type ServerUnaryCall, type sendUnaryData, status } from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import type { Client, ClientOptions } from './client.ts';
import { openClient } from './grpc-client.ts';
import { loadMethods } from './grpc-channel.ts';
import { replyBytesMax } from './limits.ts';
import { statusDetails } from './test-replies.fixture.ts';

// These tests use real grpc-js servers with scripted handlers.
interface Message {
  readonly [name: string]: unknown;
}
type Answer = (call: ServerUnaryCall<Message, Message>, reply: sendUnaryData<Message>) => void;
const opened: { close: () => void }[] = [];
afterEach(() => {
  for (const one of opened.splice(0)) one.close();
});

async function node(answer: Answer): Promise<string> {
  const server = new Server();
  server.addService(
    { Call: loadMethods().call, IssueCertificate: loadMethods().issueCertificate },
    { Call: answer, IssueCertificate: answer },
  );
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (fault, bound) =>
      fault === null ? resolve(bound) : reject(fault),
    );
  });
  opened.push({ close: () => server.forceShutdown() });
  return `http://127.0.0.1:${port}`;
}

/** Returns the address of a closed local port. */
async function nowhere(): Promise<string> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  await new Promise((resolve) => server.close(resolve));
  return `http://127.0.0.1:${typeof address === 'object' && address !== null ? address.port : 0}`;
}

function client(addresses: readonly string[], options: Partial<ClientOptions> = {}): Client {
  const made = openClient({ addresses, deadlineMs: 5000, token: 'hvs.x', ...options });
  opened.push(made);
  return made;
}

const ok: Answer = (_call, reply) => reply(null, { data_json: Buffer.from('{"a":1}'), warnings: ['w'] });
const refuse =
  (reason: string, code: status): Answer =>
  (_call, reply) => {
    const metadata = new Metadata();
    metadata.set('grpc-status-details-bin', statusDetails(reason));
    reply({ code, details: `it is ${reason}`, metadata });
  };

test('sends a request and decodes the response', async () => {
  let seen: { message: Message; metadata: object } | undefined;
  const address = await node((call, reply) => {
    seen = { message: call.request, metadata: call.metadata.getMap() };
    ok(call, reply);
  });
  const outcome = await client([address]).request('write', 'kv/data/a', { data: { b: null } }, { idempotencyKey: 'k' });
  expect(outcome).toEqual({ kind: 'applied', data: { a: 1 }, warnings: ['w'], address });
  expect(seen?.message).toMatchObject({
    operation: 'OPERATION_WRITE',
    path: 'kv/data/a',
    data_json: Buffer.from('{"data":{"b":null}}'),
  });
  expect(seen?.metadata).toMatchObject({ authorization: 'Bearer hvs.x', 'idempotency-key': 'k' });
});

test('issues a certificate through the typed RPC', async () => {
  const address = await node((call, reply) =>
    reply(null, {
      certificate: `for ${String(call.request['common_name'])}`,
      serial_number: '0a',
      expiration: 4102444800,
    }),
  );
  const outcome = await client([address]).issueCertificate({ role: 'web', common_name: 'a.example' });
  expect(outcome).toMatchObject({
    kind: 'applied',
    data: { certificate: 'for a.example', serial_number: '0a', expiration: 4102444800, ca_chain: [], private_key: '' },
  });
});

test('preserves the server\'s error code', async () => {
  const address = await node(refuse('DENIED', status.PERMISSION_DENIED));
  expect(await client([address]).request('read', 'x')).toEqual({
    kind: 'refused',
    code: 'denied',
    message: 'it is DENIED',
  });
});

test('returns refused if no node is reachable', async () => {
  const outcome = await client([await nowhere(), await nowhere()], { attemptsMax: 3, idempotencyKeys: 'none' }).request(
    'write',
    'x',
    {},
  );
  expect(outcome).toMatchObject({ kind: 'refused', code: 'unavailable' });
});

test('fails over from dead and sealed nodes and stays with the healthy one', async () => {
  let sealedAsked = 0;
  const sealed = await node((call, reply) => {
    sealedAsked += 1;
    refuse('SEALED', status.UNAVAILABLE)(call, reply);
  });
  const serving = await node(ok);
  const made = client([await nowhere(), sealed, serving], { idempotencyKeys: 'none' });
  expect(await made.request('write', 'x', {})).toMatchObject({ kind: 'applied', address: serving });
  expect(await made.request('write', 'x', {})).toMatchObject({ kind: 'applied', address: serving });
  expect(sealedAsked).toBe(1);
});

test('retries a write after a broken connection only if it has an idempotency key', async () => {
  const breaking = async (): Promise<string> =>
    await node(() => {
      opened.shift()?.close();
    });
  const first = await breaking();
  expect(await client([first], { idempotencyKeys: 'none' }).request('write', 'x', {})).toMatchObject({
    kind: 'unknown',
  });
  for (const one of opened.splice(0)) one.close();
  const second = await breaking();
  const serving = await node(ok);
  expect(await client([second, serving]).request('write', 'x', {})).toMatchObject({
    kind: 'applied',
    address: serving,
  });
});

test('returns unknown on a client timeout and refused on a server timeout', async () => {
  const silent = await node(() => {});
  expect(
    await client([silent], { idempotencyKeys: 'none' }).request('write', 'x', {}, { deadlineMs: 200 }),
  ).toMatchObject({ kind: 'unknown' });
  const honest = await node(refuse('DEADLINE_EXCEEDED', status.DEADLINE_EXCEEDED));
  expect(await client([honest]).request('write', 'x', {})).toMatchObject({
    kind: 'refused',
    code: 'deadline-exceeded',
  });
});

test('propagates an unknown outcome from the server', async () => {
  const address = await node(refuse('OUTCOME_UNKNOWN', status.UNKNOWN));
  expect(await client([address], { idempotencyKeys: 'none' }).request('write', 'x', {})).toEqual({
    kind: 'unknown',
    message: 'it is OUTCOME_UNKNOWN',
  });
});

test('an oversized response leaves the outcome unknown, and an oversized request is refused', async () => {
  const address = await node((_call, reply) => reply(null, { raw: Buffer.alloc(replyBytesMax) }));
  const { request } = client([address], { idempotencyKeys: 'none', deadlineMs: 20_000 });
  const aboveServerLimit = { value: 'x'.repeat(4 * 1024 * 1024) };
  expect(await request('write', 'kv/a', aboveServerLimit)).toMatchObject({ kind: 'refused', code: 'too-large' });
  expect(await request('write', 'kv/a', {})).toMatchObject({
    kind: 'unknown',
    message: expect.stringContaining('larger than'),
  });
}, 30_000);
