import { once } from 'node:events';
import { connect } from 'node:tls';
import { expect, test } from 'vitest';
import { testCertificate } from '../test-certificate.fixture.ts';
import { openHttpDoor } from './http-door.ts';

test('returns no client certificate after a disconnect, without throwing', async () => {
  const faults: unknown[] = [];
  const shown = Promise.withResolvers<Uint8Array | undefined>();
  await using closing = new AsyncDisposableStack();
  const opened = await openHttpDoor({
    host: '127.0.0.1',
    port: 0,
    tls: testCertificate,
    callers: { isAlive: () => true, catchUp: () => Promise.resolve() },
    onFault: (fault) => faults.push(fault),
    onRefused: async ({ refusal }) => refusal,
    handle: async ({ signal, clientCertificate, requestId }) => {
      socket.destroy();
      if (!signal.aborted) await once(signal, 'abort');
      shown.resolve(clientCertificate?.());
      return { kind: 'reply', requestId, reply: {} };
    },
  });
  const door = closing.adopt(opened, (one) => one.close());
  const socket = connect({ host: '127.0.0.1', port: door.port, rejectUnauthorized: false });
  socket.write('GET /v1/sys/health HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await shown.promise).toBeUndefined();
  expect(faults).toEqual([]);
});
