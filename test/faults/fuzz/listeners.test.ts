import { createSecureContext } from 'node:tls';
import { startGrpcListener } from '@lockstep/server/listeners/grpc/grpc-server';
import { startHttpListener } from '@lockstep/server/listeners/http/http-server';
import { testCertificate } from '@lockstep/server/listeners/test-certificate.fixture';
import { expect, test } from 'vitest';
import { FuzzGenerator } from './fuzz-generator.ts';
import { generateHttp2Exchange } from './http2-exchange.ts';
import { generateHttpExchange } from './http-exchange.ts';
import { sendFuzzExchange } from './send-exchange.ts';

// An uncaught error would crash a node. Here it fails the test run.
test('handles malformed HTTP and gRPC requests without internal errors', async () => {
  const faults: unknown[] = [];
  const common: Parameters<typeof startHttpListener>[0] = {
    host: '127.0.0.1',
    port: 0,
    tls: testCertificate,
    callers: { isAlive: () => true, catchUp: () => Promise.resolve() },
    onFault: (fault) => faults.push(fault),
    onRefused: async ({ refusal }) => refusal,
    handle: async ({ path, requestId }) => ({ kind: 'reply', requestId, reply: { data: { path } } }),
  };
  await using closing = new AsyncDisposableStack();
  const http = closing.adopt(await startHttpListener(common), (listener) => listener.close());
  const grpcOptions = { ...common, isServing: () => true, nowMs: () => Date.now() };
  const grpc = closing.adopt(await startGrpcListener(grpcOptions), (listener) => listener.close());
  const node = { http: `https://127.0.0.1:${http.port}`, grpc: `127.0.0.1:${grpc.port}`, peer: '' };
  let turn = 0;
  const sendSome = async (): Promise<void> => {
    while (turn < 200) {
      const generator = new FuzzGenerator(5, (turn += 1));
      const exchange = generator.chance(0.5)
        ? generateHttpExchange(generator, 'hvs.a')
        : generateHttp2Exchange(generator, 'grpc', 'hvs.a');
      await sendFuzzExchange(node, exchange, createSecureContext());
    }
  };
  await Promise.all(Array.from({ length: 16 }, sendSome));
  expect(faults).toEqual([]);
});
