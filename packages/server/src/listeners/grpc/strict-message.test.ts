import { connect as connectHttp2 } from 'node:http2';
import { ChannelCredentials, Client, type ServiceError, setLogger, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ApiRequest } from '../../request/api-request.ts';
import type { Listener } from '../listener.ts';
import { startGrpcListener } from './grpc-server.ts';

let listener: Listener;
let client: Client;
const handled: ApiRequest[] = [];
const refused: string[] = [];

beforeAll(async () => {
  listener = await startGrpcListener({
    host: '127.0.0.1',
    port: 0,
    isServing: () => true,
    nowMs: () => Date.now(),
    onFault: (error) => expect.unreachable(String(error)),
    onRefused: async ({ refusal: rejection }) => {
      refused.push(rejection.code);
      return rejection;
    },
    handle: async (request) => {
      handled.push(request);
      return { kind: 'error', code: 'invalid-input', messages: Object.keys(request.data) };
    },
  });
  client = new Client(`127.0.0.1:${listener.port}`, ChannelCredentials.createInsecure());
});
afterAll(async () => {
  client.close();
  await listener.close();
});

/** Sends raw message bytes and resolves with the call's error. */
function call(path: string, bytes: Buffer): Promise<ServiceError> {
  return new Promise((resolve) => {
    const identity = (value: Buffer): Buffer => value;
    client.makeUnaryRequest(path, identity, identity, bytes, (error) => resolve(error ?? expect.unreachable()));
  });
}
const text = (field: number, bytes: Buffer): Buffer =>
  Buffer.concat([Buffer.from([(field << 3) | 2, bytes.length]), bytes]);
const put = '/lockstep.kv.v1.KvService/Put';

test.each([
  ['invalid UTF-8', put, text(2, Buffer.from([0x61, 0xff])), /must be UTF-8/],
  [
    'an unsafe integer',
    '/lockstep.kv.v1.KvService/Get',
    Buffer.from('1201611880808080808080ff01', 'hex'),
    /below 2\^53/,
  ],
  ['a truncated message', put, Buffer.from([0x12, 9, 0x61]), /can not be decoded/],
  ['deeply nested groups', put, Buffer.alloc(60_000, 0x7b), /can not be decoded/],
])('rejects and audits %s without calling the handler', async (_name, path, bytes, details) => {
  handled.length = 0;
  refused.length = 0;
  const error = await call(path, bytes);
  expect(error.code).toBe(status.INVALID_ARGUMENT);
  expect(error.details).toMatch(details);
  expect([handled, refused]).toEqual([[], ['invalid-input']]);
});

test('sends an error message that contains a lone surrogate', async () => {
  const json = Buffer.from(String.raw`{"\ud800":1}`);
  const bytes = Buffer.concat([Buffer.from([8, 1]), text(2, Buffer.from('a')), text(3, json)]);
  const error = await call('/lockstep.sys.v1.SysService/Call', bytes);
  expect(error).toMatchObject({ code: status.INVALID_ARGUMENT, details: '\ufffd' });
});

test('does not log unparsable headers, which may contain a token', async () => {
  const printed: unknown[] = [];
  const print = (...args: unknown[]): void => void printed.push(args);
  setLogger({ error: print, info: print, debug: print });
  const session = connectHttp2(`http://127.0.0.1:${listener.port}`);
  const headers = { ':method': 'POST', ':path': put, 'content-type': 'application/grpc', 'x-vault-token': 'hvs.\x80' };
  await new Promise((resolve) => session.request(headers, { endStream: true }).on('response', resolve));
  session.destroy();
  expect(printed).toEqual([]);
});
