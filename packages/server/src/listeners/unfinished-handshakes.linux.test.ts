import { once } from 'node:events';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { connect as connectTls, createSecureContext, createServer, type SecureContext } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { TurnScheduler } from '../request/overload/turn-scheduler.ts';
import { ConnectionTracker, rejectAllTokens } from './connection-tracker.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { bindServer } from './port-sharing.ts';
import { testCertificate } from './test-certificate.fixture.ts';

const clientCount = 128;

/** Stops a handshake before the client's second flight. The result sends that flight, and waits for an echo. */
function startHandshake(port: number, at: number, secureContext: SecureContext): Promise<() => Promise<unknown>> {
  return new Promise((resolve, reject) => {
    // Several addresses stay below the rate limit on handshakes.
    const tcp = connect({ port, host: '127.0.0.1', localAddress: `127.0.0.${1 + (at % 4)}` }).on('error', reject);
    let flightCount = 0;
    const write = (flight: Buffer, _encoding: string, done: () => void): void => {
      if (++flightCount !== 2) return void tcp.write(flight, done);
      resolve(() => {
        tcp.write(flight, done);
        return once(client, 'data');
      });
    };
    const socket = new Duplex({ read: () => undefined, write });
    tcp.on('data', (bytes) => socket.push(bytes));
    const client = connectTls({ socket, secureContext, rejectUnauthorized: false }, () => client.write('echo'));
    client.on('error', reject);
  });
}

test.for([
  ['the ClientHellos that follow HelloRetryRequests', 'SERVER_HANDSHAKE', { ecdhCurve: 'P-256:X25519' }],
  ['the key exchanges of TLS 1.2', 'CLIENT_RANDOM', { maxVersion: 'TLSv1.2' }],
] as const)('spreads %s over several turns if they arrive at once', async ([, label, options]) => {
  const tracker = new ConnectionTracker(rejectAllTokens, { connectionsMax: 8, unauthenticatedMax: 1_024 });
  const server = createServer(
    { ...testCertificate, ecdhCurve: label === 'CLIENT_RANDOM' ? 'auto' : 'X25519' },
    (socket) => socket.on('error', () => undefined).pipe(socket),
  );
  let exchangeCount = 0;
  server.on('keylog', (line: Buffer) => {
    exchangeCount += Number(line.toString().startsWith(label));
  });
  tracker.watch(server, new HandshakeQueue({ scheduler: new TurnScheduler(), nowMs: () => 0, onShed: () => {} }));
  const port = await bindServer(server, { host: '127.0.0.1', port: 0 });
  onTestFinished(() => {
    tracker.closeAll();
    server.close();
  });
  const context = createSecureContext(options);
  const stopped = await Promise.all(Array.from({ length: clientCount }, (_, at) => startHandshake(port, at, context)));
  expect(exchangeCount).toBe(0);
  const echoes = Promise.all(stopped.map((resume) => resume()));
  for (let before = 0; before < clientCount; before = exchangeCount) {
    await setImmediate();
    expect(exchangeCount - before).toBeLessThanOrEqual(clientCount / 2);
  }
  await echoes;
});
