import { ChannelCredentials, Client, type ServiceError, status } from '@grpc/grpc-js';
import { type ErrorCode, errorTable } from '@lockstep/contract/errors';
import protobuf from 'protobufjs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ApiResponse, RejectedRequest } from '../request/api-request.ts';
import { startGrpcListener } from './grpc/grpc-server.ts';
import { loadProtos, getServiceDefinition } from './grpc/protos.ts';
import { startHttpListener } from './http/http-server.ts';
import type { Listener } from './listener.ts';

// Checks that the HTTP and gRPC listeners report each handler error equivalently.
let http: Listener;
let grpc: Listener;
let client: Client;
let nextResponse: ApiResponse;

beforeAll(async () => {
  const common = {
    host: '127.0.0.1',
    port: 0,
    handle: async () => nextResponse,
    onRefused: async ({ refusal: rejection }: RejectedRequest) => rejection,
    newRequestId: () => 'r-1',
    onFault: (error: unknown) => {
      throw error;
    },
  };
  http = await startHttpListener(common);
  grpc = await startGrpcListener({ ...common, isServing: () => true, nowMs: Date.now });
  client = new Client(`127.0.0.1:${grpc.port}`, ChannelCredentials.createInsecure());
});
afterAll(async () => {
  client.close();
  await Promise.all([http.close(), grpc.close()]);
});

// The google.rpc message definitions, for decoding with an independent implementation.
const google = protobuf.parse(
  `
  syntax = "proto3"; package google.rpc;
  message Any { string type_url = 1; bytes value = 2; }
  message Status { int32 code = 1; string message = 2; repeated Any details = 3; }
  message ErrorInfo { string reason = 1; string domain = 2; map<string, string> metadata = 3; }
  message Duration { int64 seconds = 1; int32 nanos = 2; }
  message RetryInfo { Duration retry_delay = 1; }
  message BadRequest { message FieldViolation { string field = 1; string description = 2; } repeated FieldViolation field_violations = 1; }
`,
  { keepCase: true },
).root;
const decodeRpcMessage = (type: string, bytes: Uint8Array): Record<string, unknown> => {
  const message = google.lookupType(`google.rpc.${type}`);
  return message.toObject(message.decode(bytes), { longs: Number });
};

async function callGrpc(): Promise<ServiceError> {
  const definition = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.SysService')['Call'];
  if (definition === undefined) throw new Error('no Call');
  return await new Promise((resolve, reject) => {
    client.makeUnaryRequest(
      definition.path,
      definition.requestSerialize,
      definition.responseDeserialize,
      { operation: 'OPERATION_READ', path: 'x' },
      (error) => (error === null ? reject(new Error('expected the call to fail')) : resolve(error)),
    );
  });
}

interface Detail {
  readonly type: string;
  readonly fields: Record<string, unknown>;
}
function decodeStatusDetails(error: ServiceError): {
  readonly code: unknown;
  readonly message: unknown;
  readonly details: readonly Detail[];
} {
  const [bytes] = error.metadata.get('grpc-status-details-bin');
  if (!Buffer.isBuffer(bytes)) throw new Error('no details');
  const { code, message, details } = decodeRpcMessage('Status', bytes);
  return {
    code,
    message,
    details: (details as { type_url: string; value: Uint8Array }[]).map(({ type_url, value }) => {
      const type = type_url.replace('type.googleapis.com/google.rpc.', '');
      return { type, fields: decodeRpcMessage(type, value) };
    }),
  };
}

const codes = Object.keys(errorTable) as readonly ErrorCode[];

describe('maps each error code consistently on both transports', () => {
  test.each(codes)('%s', async (code) => {
    nextResponse = { kind: 'error', code, messages: [`it is ${code}`] };
    const received = await fetch(`http://127.0.0.1:${http.port}/v1/x`);
    expect(received.status).toBe(errorTable[code].http);
    expect(await received.json()).toEqual({ errors: [`it is ${code}`] });
    expect(received.headers.get('content-type')).toBe('application/json');
    expect(received.headers.get('x-lockstep-error')).toBe(code);

    const error = await callGrpc();
    expect(error).toMatchObject({ code: status[errorTable[code].grpc], details: `it is ${code}` });
    expect(decodeStatusDetails(error)).toEqual({
      code: status[errorTable[code].grpc],
      message: `it is ${code}`,
      details: [
        {
          type: 'ErrorInfo',
          fields: {
            reason: code.toUpperCase().replaceAll('-', '_'),
            domain: 'lockstep',
            metadata: { request_id: 'r-1' },
          },
        },
      ],
    });
  });
});

test('reports the retry delay and the invalid field', async () => {
  nextResponse = { kind: 'error', code: 'rate-limited', messages: ['slow down'], retryAfterSeconds: 1.5, field: 'ttl' };
  const { headers } = await fetch(`http://127.0.0.1:${http.port}/v1/x`);
  expect([headers.get('retry-after'), headers.get('x-lockstep-field')]).toEqual(['2', 'ttl']);
  expect(decodeStatusDetails(await callGrpc()).details.slice(1)).toEqual([
    { type: 'RetryInfo', fields: { retry_delay: { seconds: 1, nanos: 500_000_000 } } },
    { type: 'BadRequest', fields: { field_violations: [{ field: 'ttl', description: 'slow down' }] } },
  ]);
});

test('tells gRPC libraries when to retry a shed request', async () => {
  nextResponse = { kind: 'error', code: 'unavailable', subcode: 'overloaded', messages: ['no'], retryAfterSeconds: 1 };
  expect((await callGrpc()).metadata.get('grpc-retry-pushback-ms')).toEqual(['1000']);
});

test('reports a field name that is invalid in a header over gRPC only', async () => {
  nextResponse = { kind: 'error', code: 'invalid-input', messages: ['no'], field: 'meta.é\r\nX-Evil: 1' };
  const { status: received, headers } = await fetch(`http://127.0.0.1:${http.port}/v1/x`);
  expect([received, headers.get('x-lockstep-field'), headers.get('x-evil')]).toEqual([400, null, null]);
  expect(decodeStatusDetails(await callGrpc()).details[1]?.fields).toMatchObject({
    field_violations: [{ field: 'meta.é\r\nX-Evil: 1' }],
  });
});

test('truncates a message that is too long for the trailers', async () => {
  nextResponse = { kind: 'error', code: 'invalid-input', messages: ['é'.repeat(5000)] };
  const { details } = await callGrpc();
  expect(details).toMatch(/^é+…$/);
  expect(Buffer.byteLength(details)).toBeLessThan(1100);
});
