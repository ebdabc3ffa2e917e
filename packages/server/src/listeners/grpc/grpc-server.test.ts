import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { ChannelCredentials, Client, Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ApiResponse, ApiRequest } from '../../request/api-request.ts';
import type { Listener } from '../listener.ts';
import { testCertificate } from '../test-certificate.fixture.ts';
import { startGrpcListener, buildGrpcServerOptions, grpcStreamsMax, grpcSessionMegabytesMax } from './grpc-server.ts';
import { loadProtos, getServiceDefinition } from './protos.ts';
import { rpcTable } from './rpc-table.ts';

const protos = loadProtos();
let listener: Listener;
let client: Client;
let lastRequest: ApiRequest | undefined;
let handler: (request: ApiRequest) => ApiResponse | Promise<ApiResponse>;
let isServing = true;
const errors: unknown[] = [];
const reply =
  (data?: object, parts: object = {}): ((request: ApiRequest) => ApiResponse) =>
  (request) => ({
    kind: 'reply',
    requestId: request.requestId,
    reply: { ...(data === undefined ? {} : { data: JSON.parse(JSON.stringify(data)) }), ...parts },
  });

beforeAll(async () => {
  listener = await startGrpcListener({
    host: '127.0.0.1',
    port: 0,
    tls: testCertificate,
    bodyBytesMax: 4000,
    isServing: () => isServing,
    nowMs: Date.now,
    newRequestId: () => '5f2b0c1e-0000-4000-8000-000000000000',
    onFault: (error) => errors.push(error),
    onRefused: async (rejected) => rejected.refusal,
    handle: async (request) => {
      lastRequest = request;
      return await handler(request);
    },
  });
  client = new Client(`127.0.0.1:${listener.port}`, ChannelCredentials.createSsl(Buffer.from(testCertificate.cert)), {
    'grpc.ssl_target_name_override': 'localhost',
  });
});
afterAll(async () => {
  client.close();
  await listener.close();
});

type Message = { readonly [name: string]: unknown };
interface Options {
  readonly metadata?: { readonly [name: string]: string };
  readonly deadlineMs?: number;
  readonly onCall?: (cancel: () => void) => void;
}

async function call(service: string, method: string, message: Message, options: Options = {}): Promise<Message> {
  lastRequest = undefined;
  const definition = getServiceDefinition(protos, service)[method];
  if (definition === undefined) throw new Error(`no ${method}`);
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(options.metadata ?? {})) metadata.add(name, value);
  return await new Promise((resolve, reject) => {
    const sent = client.makeUnaryRequest(
      definition.path,
      definition.requestSerialize,
      definition.responseDeserialize,
      message,
      metadata,
      options.deadlineMs === undefined ? {} : { deadline: Date.now() + options.deadlineMs },
      (error, received) => (error === null ? resolve({ ...received }) : reject(error)),
    );
    options.onCall?.(() => sent.cancel());
  });
}

const callForError = async (...parts: Parameters<typeof call>): Promise<ServiceError> => {
  try {
    await call(...parts);
  } catch (error) {
    return error as ServiceError;
  }
  throw new Error('expected the call to fail');
};

const sys = 'lockstep.sys.v1.SysService';
const kv = 'lockstep.kv.v1.KvService';
const pki = 'lockstep.pki.v1.PkiService';
const token = 'lockstep.auth.v1.TokenService';

describe('invalid calls', () => {
  test.each<[string, string, Message, Options, string]>([
    [pki, 'IssueCertificate', {}, {}, 'role is required'],
    [pki, 'IssueCertificate', { role: 'a/b' }, {}, 'role must not contain a slash'],
    [pki, 'IssueCertificate', { role: '..' }, {}, 'role is invalid: path contains relative segments'],
    [pki, 'IssueCertificate', { role: 'a', mount: '/' }, {}, 'mount is required'],
    [kv, 'Get', { path: 'a/%2e%2e/b' }, {}, 'path contains relative segments'],
    [kv, 'Get', { path: 'a\\b' }, {}, 'path contains a backslash'],
    [kv, 'Get', {}, {}, 'path is required'],
    [
      kv,
      'Put',
      { path: 'a', data_json: Buffer.from('{"__proto__":1}') },
      {},
      'data_json is invalid: request body has the forbidden key "__proto__"',
    ],
    [kv, 'Put', { path: 'a', data_json: Buffer.from('[') }, {}, 'data_json is invalid: request body is not valid JSON'],
    [
      sys,
      'Call',
      { path: 'a' },
      {},
      'operation must be one of OPERATION_READ, OPERATION_WRITE, OPERATION_PATCH, OPERATION_DELETE, OPERATION_LIST, OPERATION_SCAN',
    ],
    [
      sys,
      'Call',
      { path: 'a', operation: 99 },
      {},
      'operation must be one of OPERATION_READ, OPERATION_WRITE, OPERATION_PATCH, OPERATION_DELETE, OPERATION_LIST, OPERATION_SCAN',
    ],
    [sys, 'Call', { operation: 'OPERATION_READ' }, {}, 'path is required'],
    [
      kv,
      'Get',
      { path: 'a' },
      { metadata: { 'x-vault-wrap-ttl': '5s' } },
      'this RPC does not support x-vault-wrap-ttl; use SysService.Call',
    ],
    [sys, 'Call', { operation: 'OPERATION_READ', path: 'a/../b' }, {}, 'path contains relative segments'],
    [
      sys,
      'Call',
      { operation: 'OPERATION_WRITE', path: 'a', data_json: Buffer.from('['.repeat(3000)) },
      {},
      'data_json is invalid: request body nests deeper than 64 levels',
    ],
    [kv, 'Get', { path: 'a' }, { metadata: { 'x-vault-token': 'a b' } }, 'malformed token'],
    [
      kv,
      'Get',
      { path: 'a' },
      { metadata: { 'idempotency-key': 'k'.repeat(129) } },
      'header idempotency-key is longer than 128 bytes',
    ],
  ])('%s %s %o', async (service, method, message, options, details) => {
    expect(await callForError(service, method, message, options)).toMatchObject({
      code: status.INVALID_ARGUMENT,
      details,
    });
    expect(lastRequest).toBeUndefined();
  });

  test('rejects an oversized message', async () => {
    const message = { path: 'a', data_json: Buffer.alloc(4000, 0x20) };
    expect(await callForError(kv, 'Put', message)).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
    expect(lastRequest).toBeUndefined();
  });

  test('rejects duplicate token metadata', async () => {
    const metadata = new Metadata();
    metadata.add('x-vault-token', 'a');
    metadata.add('x-vault-token', 'b');
    const definition = getServiceDefinition(protos, kv)['Get'];
    if (definition === undefined) throw new Error('no Get');
    const details = await new Promise((resolve) => {
      client.makeUnaryRequest(
        definition.path,
        definition.requestSerialize,
        definition.responseDeserialize,
        { path: 'a' },
        metadata,
        (error) => resolve(error?.details),
      );
    });
    expect(details).toBe('malformed token');
  });

  test('rejects an undecodable message', async () => {
    const bytes = Buffer.alloc(2000, 0xff);
    const code = await new Promise((resolve) => {
      client.makeUnaryRequest(
        '/lockstep.kv.v1.KvService/Put',
        (b: Buffer) => b,
        (b: Buffer) => b,
        bytes,
        (error) => resolve(error?.code),
      );
    });
    expect(code).not.toBe(status.OK);
    handler = reply({ keys: ['a'] });
    expect(await call(kv, 'List', {})).toEqual({ keys: ['a'] });
  });
});

describe('routing', () => {
  test.each<[string, string, Message, object]>([
    [
      pki,
      'IssueCertificate',
      { role: 'web', common_name: 'a.example', ip_sans: ['::1'], ttl: '1h' },
      { operation: 'write', path: 'pki/issue/web', data: { common_name: 'a.example', ip_sans: ['::1'], ttl: '1h' } },
    ],
    [
      pki,
      'IssueCertificates',
      { role: 'web', requests: [{ common_name: 'a.example' }, { common_name: 'b.example', ttl: '1h' }] },
      {
        operation: 'write',
        path: 'pki/issue-many/web',
        data: { requests: [{ common_name: 'a.example' }, { common_name: 'b.example', ttl: '1h' }] },
      },
    ],
    [pki, 'GetCertificate', { mount: 'ca/', serial: '0a:0b' }, { operation: 'read', path: 'ca/cert/0a:0b', data: {} }],
    [
      pki,
      'PutRole',
      { name: 'web', allow_any_name: false, max_ttl: '72h' },
      { operation: 'write', path: 'pki/roles/web', data: { allow_any_name: false, max_ttl: '72h' } },
    ],
    [
      kv,
      'Put',
      { path: 'a/b', data_json: Buffer.from('{"x":{"y":[1,null]}}'), options: { cas: 0 } },
      { operation: 'write', path: 'secret/data/a/b', data: { data: { x: { y: [1, null] } }, options: { cas: 0 } } },
    ],
    [
      kv,
      'Get',
      { mount: 'a/b', path: 'c', version: 2 },
      { operation: 'read', path: 'a/b/data/c', data: { version: 2 } },
    ],
    [kv, 'List', { path: '' }, { operation: 'list', path: 'secret/metadata', data: {} }],
    [
      kv,
      'Destroy',
      { path: 'a', versions: [1, 2] },
      { operation: 'write', path: 'secret/destroy/a', data: { versions: [1, 2] } },
    ],
    [
      token,
      'Create',
      { policies: ['p'], meta: { a: 'b' } },
      { operation: 'write', path: 'auth/token/create', data: { policies: ['p'], meta: { a: 'b' } } },
    ],
    [sys, 'Unseal', { key: 'ab' }, { operation: 'write', path: 'sys/unseal', data: { key: 'ab' } }],
    [
      sys,
      'Call',
      { operation: 'OPERATION_DELETE', path: '/x//y/', data_json: Buffer.from('{"a":1}') },
      { operation: 'delete', path: 'x/y', data: { a: 1 } },
    ],
    [sys, 'Call', { operation: 'OPERATION_LIST', path: 'x' }, { operation: 'list', path: 'x', data: {} }],
  ])('%s %s %o', async (service, method, message, expected) => {
    handler = reply({}, { warnings: [] });
    await call(service, method, message);
    expect(lastRequest).toMatchObject(expected);
    expect(Object.keys(lastRequest?.data ?? {}).toSorted()).toEqual(
      Object.keys((expected as { data: object }).data).toSorted(),
    );
  });

  test('passes metadata, address and deadline to the handler', async () => {
    handler = reply({ keys: ['a'] });
    const metadata = { authorization: 'Bearer hvs.x', 'idempotency-key': 'k', 'x-vault-namespace': 'root' };
    await call(kv, 'List', {}, { metadata, deadlineMs: 5000 });
    expect(lastRequest).toMatchObject({
      transport: 'grpc',
      remoteAddress: '127.0.0.1',
      idempotencyKey: 'k',
      namespace: 'root',
      requestId: '5f2b0c1e-0000-4000-8000-000000000000',
    });
    expect(lastRequest?.token?.revealText()).toBe('hvs.x');
    expect(lastRequest?.deadlineMs).toBeGreaterThan(3000);
    expect(lastRequest?.deadlineMs).toBeLessThanOrEqual(5000);
    await call(kv, 'List', {}, { metadata: { 'x-vault-token': 'hvs.y' } });
    expect(lastRequest?.token?.revealText()).toBe('hvs.y');
    expect(lastRequest?.deadlineMs).toBeUndefined();
  });

  /** The generic and snapshot methods, which are not in the RPC table. */
  const unmappedMethods = ['Call', 'Batch', 'SaveSnapshot', 'RestoreSnapshot'];

  test('the RPC table lists exactly the typed methods of each service', () => {
    for (const [service, rpcs] of Object.entries(rpcTable)) {
      const methods = Object.keys(getServiceDefinition(protos, service)).filter(
        (method) => !unmappedMethods.includes(method),
      );
      expect(Object.keys(rpcs).toSorted()).toEqual(methods.toSorted());
    }
  });
});

describe('replies', () => {
  test('maps data fields by name and omits unknown fields and nulls', async () => {
    handler = reply(
      { certificate: 'C', ca_chain: ['A'], expiration: 4102444800, serial_number: '0a', other: 1, issuing_ca: null },
      { warnings: ['w'] },
    );
    expect(await call(pki, 'IssueCertificate', { role: 'web' })).toEqual({
      certificate: 'C',
      ca_chain: ['A'],
      expiration: 4102444800,
      serial_number: '0a',
      warnings: ['w'],
    });
  });

  test('encodes JSON, nested messages and maps', async () => {
    handler = reply({ data: { a: [1] }, metadata: { version: 3, created_time: 't', custom_metadata: null } });
    expect(await call(kv, 'Get', { path: 'a' })).toEqual({
      data_json: Buffer.from('{"a":[1]}'),
      metadata: { version: 3, created_time: 't' },
    });
    handler = reply({
      current_version: 2,
      versions: { 1: { destroyed: true }, 2: { created_time: 't' } },
      custom_metadata: { k: 'v' },
    });
    expect(await call(kv, 'GetMetadata', { path: 'a' })).toEqual({
      current_version: 2,
      versions: { 1: { destroyed: true }, 2: { created_time: 't' } },
      custom_metadata: { k: 'v' },
    });
  });

  test('encodes auth and token lookup responses', async () => {
    const auth = {
      clientToken: 't',
      accessor: 'a',
      policies: ['p'],
      metadata: { m: '1' },
      leaseDurationSeconds: 5,
      isRenewable: true,
      isOrphan: false,
      tokenType: 'service',
      numUses: 0,
    };
    handler = reply(undefined, { auth });
    expect(await call(token, 'Create', {})).toEqual({
      auth: {
        client_token: 't',
        accessor: 'a',
        policies: ['p'],
        token_policies: ['p'],
        metadata: { m: '1' },
        lease_duration: 5,
        renewable: true,
        token_type: 'service',
        orphan: false,
        num_uses: 0,
        entity_id: '',
      },
    });
    handler = reply({ accessor: 'a', ttl: 7, meta: null, expire_time: null, policies: ['root'] });
    expect(await call(token, 'LookupSelf', {})).toEqual({ token: { accessor: 'a', ttl: 7, policies: ['root'] } });
  });

  test('encodes raw, flat and empty responses', async () => {
    handler = reply(undefined, { raw: { contentType: 'application/x-pem-file', body: Buffer.from('PEM') } });
    expect(await call(pki, 'GetCrl', {})).toEqual({ raw: Buffer.from('PEM'), content_type: 'application/x-pem-file' });
    handler = () => ({ kind: 'flat', status: 503, body: { sealed: true, initialized: true, version: '1.21.4' } });
    expect(await call(sys, 'Health', {})).toEqual({ sealed: true, initialized: true, version: '1.21.4' });
    handler = reply();
    expect(await call(sys, 'Seal', {})).toEqual({});
  });

  test('a generic call returns the full envelope', async () => {
    handler = reply({ a: 1 }, { warnings: ['w'] });
    expect(await call(sys, 'Call', { operation: 'OPERATION_READ', path: 'x' })).toMatchObject({
      request_id: '5f2b0c1e-0000-4000-8000-000000000000',
      data_json: Buffer.from('{"a":1}'),
      warnings: ['w'],
    });
    handler = () => ({ kind: 'flat', status: 429, body: { standby: true } });
    expect(await call(sys, 'Call', { operation: 'OPERATION_READ', path: 'sys/health' })).toMatchObject({
      status: 429,
      data_json: Buffer.from('{"standby":true}'),
    });
  });

  test('a generic call returns the wrap info', async () => {
    const wrapped = { token: 'hvs.w', accessor: 'a', ttlSeconds: 5, createdMs: 0, path: 'x' };
    handler = reply(undefined, { wrapped });
    const message = { operation: 'OPERATION_READ', path: 'x' };
    const received = await call(sys, 'Call', message, { metadata: { 'x-vault-wrap-ttl': '5s' } });
    expect(lastRequest?.wrapTtl).toBe('5s');
    expect(JSON.parse(String(received['wrap_info_json']))).toMatchObject({
      token: 'hvs.w',
      ttl: 5,
      creation_path: 'x',
    });
  });

  test('returns lease fields with the data', async () => {
    handler = reply({ username: 'v-a' }, { lease: { id: 'database/creds/a/1', ttlSeconds: 5, isRenewable: true } });
    expect(await call('lockstep.database.v1.DatabaseService', 'GetCredentials', { role: 'a' })).toEqual({
      username: 'v-a',
      lease_id: 'database/creds/a/1',
      lease_duration: 5,
      renewable: true,
    });
    expect(lastRequest).toMatchObject({ operation: 'read', path: 'database/creds/a' });
  });

  test('returns NOT_FOUND for an empty read or list', async () => {
    handler = reply();
    expect(await callForError(kv, 'Get', { path: 'a' })).toMatchObject({ code: status.NOT_FOUND });
    handler = reply({ keys: [] });
    expect(await callForError(kv, 'List', {})).toMatchObject({ code: status.NOT_FOUND });
  });

  test('logs an unexpected error and returns only "internal error"', async () => {
    const error = new Error('secret detail');
    handler = () => Promise.reject(error);
    expect(await callForError(kv, 'List', {})).toMatchObject({ code: status.INTERNAL, details: 'internal error' });
    expect(errors).toEqual([error]);
  });
});

describe('deadlines', () => {
  const waitForAbort = (request: ApiRequest): Promise<ApiResponse> =>
    new Promise((resolve) => {
      request.signal.addEventListener('abort', () =>
        resolve({ kind: 'error', code: 'deadline-exceeded', messages: ['late'] }),
      );
    });

  test('a call whose deadline passes is aborted', async () => {
    handler = waitForAbort;
    expect(await callForError(kv, 'List', {}, { deadlineMs: 200 })).toMatchObject({ code: status.DEADLINE_EXCEEDED });
    await expect.poll(() => lastRequest?.signal.aborted).toBe(true);
  });

  test('a call that its caller cancels is aborted', async () => {
    let cancel: () => void = () => {};
    handler = (request) => {
      cancel();
      return waitForAbort(request);
    };
    const refused = await callForError(kv, 'List', {}, { onCall: (stop) => (cancel = stop) });
    expect(refused.code).toBe(status.CANCELLED);
    await expect.poll(() => lastRequest?.signal.aborted).toBe(true);
  });

  test('returns no client certificate after a disconnect, without throwing', async () => {
    handler = waitForAbort;
    const session = connectHttp2(`https://127.0.0.1:${listener.port}`, { ca: testCertificate.cert });
    session.on('error', () => undefined);
    lastRequest = undefined;
    const getCertificate = (): unknown => lastRequest?.clientCertificate?.();
    const list = getServiceDefinition(protos, kv)['List'];
    const headers = { ':method': 'POST', ':path': list?.path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request(headers);
    stream.on('error', () => undefined);
    stream.end(Buffer.alloc(5));
    await expect.poll(() => lastRequest !== undefined).toBe(true);
    expect(getCertificate()).toBeUndefined();
    session.destroy();
    await expect.poll(() => lastRequest?.signal.aborted).toBe(true);
    expect(getCertificate()).toBeUndefined();
  });

  test('does not start a call whose deadline has passed', async () => {
    let wasStarted = false;
    const late = await startGrpcListener({
      host: '127.0.0.1',
      port: 0,
      nowMs: () => Date.now() + 60_000,
      isServing: () => true,
      onFault: () => {},
      onRefused: async (rejected) => rejected.refusal,
      handle: async (request) => {
        wasStarted = true;
        return reply({})(request);
      },
    });
    const other = new Client(`127.0.0.1:${late.port}`, ChannelCredentials.createInsecure());
    const list = getServiceDefinition(protos, kv)['List'];
    if (list === undefined) throw new Error('no List');
    const code = await new Promise((resolve) => {
      other.makeUnaryRequest(
        list.path,
        list.requestSerialize,
        list.responseDeserialize,
        {},
        new Metadata(),
        { deadline: Date.now() + 10_000 },
        (error) => resolve(error?.code),
      );
    });
    other.close();
    await late.close();
    expect(code).toBe(status.DEADLINE_EXCEEDED);
    expect(wasStarted).toBe(false);
  });
});

describe('health', () => {
  const health = 'grpc.health.v1.Health';
  test('check', async () => {
    expect(await call(health, 'Check', {})).toEqual({ status: 'SERVING' });
    expect(await call(health, 'Check', { service: kv })).toEqual({ status: 'SERVING' });
    isServing = false;
    expect(await call(health, 'Check', {})).toEqual({ status: 'NOT_SERVING' });
    isServing = true;
    expect(await callForError(health, 'Check', { service: 'x' })).toMatchObject({ code: status.NOT_FOUND });
  });

  test('Watch streams the current status and each change', async () => {
    const watch = getServiceDefinition(protos, health)['Watch'];
    if (watch === undefined) throw new Error('no Watch');
    const seen: unknown[] = [];
    const stream = client.makeServerStreamRequest(watch.path, watch.requestSerialize, watch.responseDeserialize, {});
    stream.on('error', () => {});
    stream.on('data', (received: Message) => seen.push(received['status']));
    await expect.poll(() => seen).toEqual(['SERVING']);
    isServing = false;
    await expect.poll(() => seen).toEqual(['SERVING', 'NOT_SERVING']);
    isServing = true;
    stream.cancel();
  });
});

describe('connection limits', () => {
  test('limits streams and session memory', async () => {
    expect(buildGrpcServerOptions(1)).toMatchObject({
      'grpc-node.max_session_memory': grpcSessionMegabytesMax,
      'grpc.max_concurrent_streams': grpcStreamsMax,
      'grpc.max_receive_message_length': 1,
    });
    const session: ClientHttp2Session = connectHttp2(`https://127.0.0.1:${listener.port}`, {
      ca: testCertificate.cert,
    });
    const settings = await new Promise((resolve) => session.once('remoteSettings', resolve));
    session.destroy();
    expect(settings).toMatchObject({ maxConcurrentStreams: grpcStreamsMax });
  });

  test('rejects TLS below 1.3 and plaintext HTTP/2', async () => {
    const tryConnect = (url: string, options: object): Promise<string> =>
      new Promise((resolve) => {
        const session = connectHttp2(url, options);
        session.once('remoteSettings', () => resolve('connected'));
        session.once('error', (error) => resolve(`${error}`));
        session.once('close', () => resolve('closed'));
      });
    expect(
      await tryConnect(`https://127.0.0.1:${listener.port}`, { ca: testCertificate.cert, maxVersion: 'TLSv1.2' }),
    ).not.toBe('connected');
    expect(await tryConnect(`http://127.0.0.1:${listener.port}`, {})).not.toBe('connected');
    handler = reply({ keys: ['a'] });
    expect(await call(kv, 'List', {})).toEqual({ keys: ['a'] });
  });

  test('completes hundreds of concurrent calls on one connection', async () => {
    handler = reply({ keys: ['a'] });
    const all = await Promise.all(Array.from({ length: grpcStreamsMax * 3 }, () => call(kv, 'List', {})));
    expect(all).toHaveLength(grpcStreamsMax * 3);
  });
});
