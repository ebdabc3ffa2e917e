import { once } from 'node:events';
import { connect } from 'node:tls';
import { expect, test } from 'vitest';
import { testCertificate } from '../test-certificate.fixture.ts';
import { startHttpListener } from './http-server.ts';

test('returns no client certificate after a disconnect, without throwing', async () => {
  const errors: unknown[] = [];
  const certificate = Promise.withResolvers<Uint8Array | undefined>();
  await using closing = new AsyncDisposableStack();
  const opened = await startHttpListener({
    host: '127.0.0.1',
    port: 0,
    tls: testCertificate,
    callers: { isAlive: () => true, catchUp: () => Promise.resolve() },
    onFault: (error) => errors.push(error),
    onRefused: async ({ refusal: rejection }) => rejection,
    handle: async ({ signal, clientCertificate, requestId }) => {
      socket.destroy();
      if (!signal.aborted) await once(signal, 'abort');
      certificate.resolve(clientCertificate?.());
      return { kind: 'reply', requestId, reply: {} };
    },
  });
  const listener = closing.adopt(opened, (one) => one.close());
  const socket = connect({ host: '127.0.0.1', port: listener.port, rejectUnauthorized: false });
  socket.write('GET /v1/sys/health HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await certificate.promise).toBeUndefined();
  expect(errors).toEqual([]);
});
